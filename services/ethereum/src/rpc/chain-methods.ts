/** The RPC methods that read blocks, transactions and receipts. */

import { bytesToHex } from "@ethereumjs/util";
import { keccak_256 } from "@noble/hashes/sha3.js";

import type { Chain } from "../chain/chain.ts";
import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { findBlock } from "./block-parameter.ts";
import { formatBlock, formatReceipt, formatTransaction, hex } from "./format.ts";
import type { Methods, RpcNode } from "./method.ts";
import { address, bytes, hash, quantity, required } from "./parameters.ts";
import { sentTransaction } from "./sent-transaction.ts";

export function chainMethods({ client, version, peers, catchUp }: RpcNode): Methods {
  const { chain, rules } = client;
  const byHash = (params: readonly unknown[]) => chain.get(hash(required(params, 0), "block hash"));
  const byNumber = (params: readonly unknown[]) => findBlock(client, required(params, 0));
  return {
    web3_clientVersion: () => version,
    web3_sha3: (params) => bytesToHex(keccak_256(bytes(required(params, 0), "data"))),
    net_version: () => rules.chainId().toString(),
    net_listening: () => true,
    net_peerCount: () => hex(peers()),
    eth_chainId: () => hex(rules.chainId()),
    eth_protocolVersion: () => "0x44",
    eth_blockNumber: () => hex(numberOf(chain.head)),
    eth_syncing: () => {
      const [range, current] = [catchUp?.(), numberOf(chain.head)];
      if (range === undefined || current >= range.to) return false;
      const startingBlock = hex(Math.min(range.from, current));
      return { startingBlock, currentBlock: hex(current), highestBlock: hex(range.to) };
    },
    eth_capabilities: () => capabilities(chain),
    eth_getBlockByHash: async (params) => show(await byHash(params), params[1] === true),
    eth_getBlockByNumber: async (params) => {
      return show(await byNumber(params), params[1] === true, params[0] === "pending");
    },
    eth_getBlockTransactionCountByHash: async (params) => count(await byHash(params)),
    eth_getBlockTransactionCountByNumber: async (params) => count(await byNumber(params)),
    eth_getUncleCountByBlockHash: async (params) => ((await byHash(params)) ? "0x0" : null),
    eth_getUncleCountByBlockNumber: async (params) => ((await byNumber(params)) ? "0x0" : null),
    eth_getUncleByBlockHashAndIndex: () => null,
    eth_getUncleByBlockNumberAndIndex: () => null,
    eth_getTransactionByHash: async (params) => {
      const found = await client.findTransaction(hash(required(params, 0), "transaction hash"));
      return found === undefined ? null : formatTransaction(found.tx, found.place);
    },
    eth_getTransactionBySenderAndNonce: ([sender, nonce]) => {
      return sentTransaction(client, address(sender, "address"), quantity(nonce, "nonce"));
    },
    eth_getTransactionByBlockHashAndIndex: async (params) => {
      return at(await byHash(params), Number(quantity(required(params, 1), "index")));
    },
    eth_getTransactionByBlockNumberAndIndex: async (params) => {
      return at(await byNumber(params), Number(quantity(required(params, 1), "index")));
    },
    eth_getTransactionReceipt: async (params) => {
      const found = await chain.find(hash(required(params, 0), "transaction hash"));
      return found === undefined ? null : formatReceipt(found.block, found.index);
    },
    eth_getBlockReceipts: async (params) => {
      const executed = await byNumber(params);
      return executed?.receipts.map((_receipt, index) => formatReceipt(executed, index)) ?? null;
    },
  };
}

function show(block: ExecutedBlock | undefined, full: boolean, pending: boolean = false): unknown {
  return block === undefined ? null : formatBlock(block, { full, pending });
}

function count(executed: ExecutedBlock | undefined): unknown {
  return executed === undefined ? null : hex(executed.block.transactions.length);
}

function at(executed: ExecutedBlock | undefined, index: number): unknown {
  const tx = executed?.block.transactions[index];
  return executed === undefined || tx === undefined ? null : formatTransaction(tx, { executed, index });
}

/**
 * Reports how far back each kind of data is available. Only states are ever pruned, so everything else goes back to
 * block 0, unless this node has skipped blocks.
 */
function capabilities({ head, oldestState, historyFrom }: Chain): unknown {
  const all = { disabled: false, oldestBlock: hex(historyFrom) };
  const states = { disabled: false, oldestBlock: hex(Math.max(oldestState, historyFrom)) };
  return {
    head: { number: hex(numberOf(head)), hash: head.hash },
    state: states,
    tx: all,
    logs: all,
    receipts: all,
    blocks: all,
    stateproofs: states,
  };
}
