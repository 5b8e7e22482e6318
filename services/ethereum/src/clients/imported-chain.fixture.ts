/**
 * Imports the chain that Ethereum's public JSON-RPC tests use. It starts under the original rules and passes through
 * every hardfork. A node can only run chains that it created, so this fixture writes the blocks directly into its
 * store.
 */

import { readFileSync } from "node:fs";
import path from "node:path";

import { Block, createBlockFromBytesArray, createBlockHeader } from "@ethereumjs/block";
import { type Common, createCommonFromGethGenesis, type GethGenesis } from "@ethereumjs/common";
import { MerklePatriciaTrie } from "@ethereumjs/mpt";
import { RLP } from "@ethereumjs/rlp";
import { MerkleStateManager } from "@ethereumjs/statemanager";
import {
  bytesToHex,
  createAccount,
  createAddressFromString,
  hexToBytes,
  type KZG,
  setLengthLeft,
  unpadBytes,
  ValueEncoding,
} from "@ethereumjs/util";
import { createVM, runBlock, type VM } from "@ethereumjs/vm";

import type { ExecutedBlock, Receipt } from "../chain/executed-block.ts";
import { type Hex, withSender } from "../execution/transactions.ts";
import { ExecutionClient } from "../execution-client.ts";
import type { BlockStore } from "../storage/block-store.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import type { TrieNodes } from "../storage/trie-nodes.ts";

/** A stub for the KZG library. It suffices because the blocks refer to blobs but contain none. */
const NO_BLOBS = {
  blobToKzgCommitment: () => "0x",
  computeBlobProof: () => "0x",
  verifyProof: () => true,
  verifyBlobProofBatch: () => true,
} as unknown as KZG;

/**
 * Imports the test chain, and returns an execution client that serves it.
 * @param directory - The directory with `genesis.json` and `chain.rlp`.
 */
export async function importChain(directory: string): Promise<ExecutionClient> {
  // The genesis file is in go-ethereum's format.
  const genesis = JSON.parse(readFileSync(path.join(directory, "genesis.json"), "utf8")) as GethGenesis;
  const common = createCommonFromGethGenesis(genesis, { chain: "public tests", customCrypto: { kzg: NO_BLOBS } });
  const client = await ExecutionClient.open(new MemoryStore(), {
    chainId: Number(common.chainId()),
    hardfork: "osaka",
    genesis: { accounts: new Map(), timestamp: 0, gasLimit: 30_000_000n, baseFeePerGas: 7n },
  });
  const { chain } = client;
  const nodes = Reflect.get(chain, "nodes") as TrieNodes;
  const blocks = Reflect.get(chain, "blocks") as BlockStore;
  common.setHardforkBy({ blockNumber: 0n, timestamp: 0n });
  const valueEncoding = ValueEncoding.Bytes;
  const trie = new MerklePatriciaTrie({ db: nodes, common, useKeyHashing: true, valueEncoding });
  const state = new MerkleStateManager({ common, trie });
  const all = [await firstBlock(state, genesis, common)];
  const blockchain = {
    getBlock: (number: number) => Promise.resolve(all[number]!.block),
    putBlock: () => Promise.resolve(),
    shallowCopy: () => blockchain,
  };
  const vm = await createVM({ common, stateManager: state, blockchain, setHardfork: true });
  let rest: Uint8Array = readFileSync(path.join(directory, "chain.rlp"));
  while (rest.length > 0) {
    const { data, remainder } = RLP.decode(rest, true);
    rest = remainder;
    all.push(await execute(vm, data as never, common.copy(), all.at(-1)!));
  }
  await nodes.write([...all.flatMap((each) => blocks.adding(each)), ...blocks.replacing([], all)]);
  const head = all.at(-1)!;
  // Calls run under the rules of the head. Ours end with Osaka, and the later forks only change the number of blobs.
  head.block.common.setHardfork("osaka");
  return Object.assign(client, { chain: Object.assign(chain, { genesis: all[0], head, safe: head, finalized: head }) });
}

async function firstBlock(state: MerkleStateManager, genesis: GethGenesis, common: Common): Promise<ExecutedBlock> {
  for (const [key, { balance, nonce, code, storage }] of Object.entries(genesis.alloc)) {
    const address = createAddressFromString(key.startsWith("0x") ? key : `0x${key}`);
    const account = { balance: BigInt(balance), nonce: BigInt(nonce ?? 0) };
    await state.putAccount(address, createAccount(account));
    if (code !== undefined) await state.putCode(address, hexToBytes(code as Hex));
    for (const [slot, value] of Object.entries(storage ?? {})) {
      const word = setLengthLeft(hexToBytes(slot as Hex), 32);
      await state.putStorage(address, word, unpadBytes(hexToBytes(value as Hex)));
    }
  }
  const stateRoot = await state.getStateRoot();
  const { gasLimit, difficulty, extraData, timestamp } = genesis;
  const options = { common: common.copy() };
  const fields = { gasLimit, difficulty, extraData, timestamp, nonce: "0x0000000000000000" };
  const header = createBlockHeader({ ...fields, stateRoot } as never, options);
  const block = new Block(header, [], [], undefined, options);
  return { hash: bytesToHex(block.hash()), block, receipts: [], offenders: [], stateRoot };
}

async function execute(
  vm: VM,
  bytes: Parameters<typeof createBlockFromBytesArray>[0],
  common: Common,
  parent: ExecutedBlock,
): Promise<ExecutedBlock> {
  const decoded = createBlockFromBytesArray(bytes, { common, setHardfork: true, freeze: false });
  const transactions = decoded.transactions.map((tx) => withSender(tx, tx.getSenderAddress()));
  const { header, uncleHeaders, withdrawals } = decoded;
  const options = { common: header.common };
  const block = new Block(header, transactions, uncleHeaders, withdrawals, options);
  const { results } = await runBlock(vm, {
    block,
    root: parent.stateRoot,
    skipHeaderValidation: true,
    skipBlockValidation: true,
    setHardfork: true,
  });
  const receipts = results.map(({ receipt, totalGasSpent, createdAddress }, i): Receipt => ({
    succeeded: "status" in receipt && receipt.status === 1,
    gasUsed: totalGasSpent,
    sender: transactions[i]!.getSenderAddress(),
    contract: transactions[i]!.to === undefined ? createdAddress : undefined,
    logs: receipt.logs,
  }));
  return { hash: bytesToHex(block.hash()), block, receipts, offenders: [], stateRoot: header.stateRoot };
}
