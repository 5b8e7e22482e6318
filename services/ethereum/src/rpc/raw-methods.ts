/** The RPC methods that return blocks, receipts and transactions in Ethereum's binary encoding (RLP). */

import { RLP } from "@ethereumjs/rlp";
import { bytesToHex } from "@ethereumjs/util";
import { encodeReceipt } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { findBlock } from "./block-parameter.ts";
import { refused } from "./errors.ts";
import { bloomOf } from "./format.ts";
import type { Methods, RpcNode } from "./method.ts";
import { hash, quantity, required } from "./parameters.ts";

export function rawMethods({ client }: RpcNode): Methods {
  const { chain } = client;
  const known = async (params: readonly unknown[]): Promise<ExecutedBlock> => {
    const block = await findBlock(client, required(params, 0));
    if (block === undefined) throw refused(`block ${String(params[0])} not found`);
    return block;
  };
  const rawTransaction = async (params: readonly unknown[]) => {
    const found = await client.findTransaction(hash(required(params, 0), "transaction hash"));
    return found === undefined ? null : bytesToHex(found.tx.serialize());
  };
  return {
    debug_getRawBlock: async (params) => bytesToHex((await known(params)).block.serialize()),
    debug_getRawHeader: async (params) => {
      return bytesToHex(RLP.encode((await known(params)).block.header.raw()));
    },
    debug_getRawReceipts: async (params) => rawReceipts(await known(params)).map((each) => bytesToHex(each)),
    debug_getRawTransaction: rawTransaction,
    eth_getRawTransactionByHash: rawTransaction,
    eth_getRawTransactionByBlockHashAndIndex: async (params) => {
      return rawAt(await chain.get(hash(required(params, 0), "block hash")), params);
    },
    eth_getRawTransactionByBlockNumberAndIndex: async (params) => {
      return rawAt(await findBlock(client, required(params, 0)), params);
    },
  };
}

/** Returns the encoded transaction at the index that the call's second parameter gives, or null if there is none. */
function rawAt(executed: ExecutedBlock | undefined, params: readonly unknown[]): string | null {
  const index = Number(quantity(required(params, 1), "index"));
  const tx = executed?.block.transactions[index];
  return tx === undefined ? null : bytesToHex(tx.serialize());
}

/** Returns a block's receipts in the encoding that its header's root covers. */
export function rawReceipts({ block, receipts }: ExecutedBlock): readonly Uint8Array[] {
  let cumulativeBlockGasUsed = 0n;
  return receipts.map(({ succeeded, gasUsed, logs }, i) => {
    cumulativeBlockGasUsed += gasUsed;
    const { bitvector } = bloomOf(logs);
    const status: 0 | 1 = succeeded ? 1 : 0;
    const receipt = { status, cumulativeBlockGasUsed, bitvector, logs: [...logs] };
    return encodeReceipt(receipt, block.transactions[i]!.type);
  });
}
