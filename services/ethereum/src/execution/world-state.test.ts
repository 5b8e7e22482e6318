import assert from "node:assert/strict";
import { test } from "node:test";

import type { StateManagerInterface } from "@ethereumjs/common";
import { MerkleStateManager } from "@ethereumjs/statemanager";
import { Account, bytesToHex, createAddressFromBigInt, KECCAK256_RLP } from "@ethereumjs/util";
import { Random } from "@quorate/kernel";

import { MemoryStore } from "../storage/memory-store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { slotKey } from "./system-contracts.ts";
import { WorldState } from "./world-state.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 2);
const ADDRESSES = [1n, 2n, 3n, 4n].map((number) => createAddressFromBigInt(number));
const SLOTS = [0n, 1n, 2n, 3n, 4n, 5n].map(slotKey);

/** What an account should contain. The slots are listed in the order of `SLOTS`. */
interface Expected {
  readonly balance: bigint;
  readonly code: Uint8Array;
  readonly slots: readonly number[];
}
type Model = readonly (Expected | undefined)[];

const EMPTY: Expected = { balance: 0n, code: new Uint8Array(0), slots: SLOTS.map(() => 0) };

/** Makes one random write, and returns the model after it. */
async function write(state: WorldState, model: Model, random: Random): Promise<Model> {
  const [index, kind, value] = [random.below(ADDRESSES.length), random.below(12), random.below(3)];
  const [address, old] = [ADDRESSES[index]!, model[index]];
  if (old === undefined || kind < 2) {
    await state.modifyAccountFields(address, { balance: BigInt(value) });
    return model.with(index, { ...(old ?? EMPTY), balance: BigInt(value) });
  }
  if (kind === 2) {
    await state.deleteAccount(address);
    return model.with(index, undefined);
  }
  if (kind === 3) {
    await state.clearStorage(address);
    return model.with(index, { ...old, slots: EMPTY.slots });
  }
  if (kind === 4) {
    const code = new Uint8Array(value).fill(index);
    await state.putCode(address, code);
    return model.with(index, { ...old, code });
  }
  const slot = random.below(SLOTS.length);
  await state.putStorage(address, SLOTS[slot]!, Uint8Array.of(0, value));
  return model.with(index, { ...old, slots: old.slots.with(slot, value) });
}

async function read(state: StateManagerInterface): Promise<Model> {
  const model = [];
  for (const address of ADDRESSES) {
    const account = await state.getAccount(address);
    const slots = [];
    for (const key of SLOTS) slots.push((await state.getStorage(address, key))[0] ?? 0);
    model.push(account && { balance: account.balance, code: await state.getCode(address), slots });
  }
  return model;
}

/** Builds the model's state from nothing with the library, and returns its root. */
async function rootOf(model: Model): Promise<string> {
  const state = new MerkleStateManager();
  for (const [index, expected] of model.entries()) {
    if (expected === undefined) continue;
    const address = ADDRESSES[index]!;
    await state.putAccount(address, new Account(0n, expected.balance));
    await state.putCode(address, expected.code);
    for (const [slot, value] of expected.slots.entries()) {
      if (value > 0) await state.putStorage(address, SLOTS[slot]!, Uint8Array.of(value));
    }
  }
  return bytesToHex(await state.getStateRoot());
}

/** Makes random writes in nested checkpoints, some of which are reverted. */
async function frame(state: WorldState, before: Model, random: Random, depth: number): Promise<Model> {
  let model = before;
  await state.checkpoint();
  for (let left = random.below(8); left > 0; left--) {
    const isCall = depth > 0 && random.below(4) === 0;
    model = await (isCall ? frame(state, model, random, depth - 1) : write(state, model, random));
  }
  const isReverted = random.below(4) === 0;
  await (isReverted ? state.revert() : state.commit());
  return isReverted ? before : model;
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`random writes, reverts and changes of root give the library's state root (seed ${seed})`, async () => {
    const random = new Random(seed);
    const nodes = new TrieNodes(new MemoryStore());
    const state = new WorldState(nodes);
    const blocks: (readonly [Uint8Array, Model])[] = [[KECCAK256_RLP, ADDRESSES.map(() => undefined)]];
    for (let i = 0; i < 80; i++) {
      const [parent, before] = random.below(5) === 0 ? blocks[random.below(blocks.length)]! : blocks.at(-1)!;
      await state.setStateRoot(parent);
      const model = await frame(state, before, random, 3);
      // Read only sometimes, because reading fills the cache, and writes must work without it too.
      if (random.below(2) === 0) assert.deepEqual(await read(state), model);
      // Some work is a call, whose writes are discarded.
      if (random.below(4) === 0) continue;
      const root = await state.getStateRoot();
      assert.equal(bytesToHex(root), await rootOf(model));
      assert.deepEqual(await read(state.shallowCopy()), model);
      blocks.push([root, model]);
    }
  });
}
