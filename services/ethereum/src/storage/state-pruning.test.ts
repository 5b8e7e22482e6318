import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import { createTx } from "@ethereumjs/tx";
import { type Address, bytesToUnprefixedHex, setLengthLeft } from "@ethereumjs/util";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { addresses, extend, keys, rules, settings, transfer } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { LevelStore } from "./level-store.ts";
import { pruneStates } from "./state-pruning.ts";
import { MemoryStore } from "./memory-store.ts";
import { nodeKeys, TrieNodes } from "./trie-nodes.ts";

/** A contract that stores the block's number in slot 0, and toggles one of seven other slots between 0 and 1. */
const CODE = "435f5560074306600101805415905500";
const DEPLOY = `0x6f${CODE}5f5260106010f3` as const;
const KEPT = 5;

const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };

/**
 * Mines a block that changes accounts and the contract's storage. Some values go back to earlier ones, so old trie
 * nodes are used again.
 */
async function mine(client: ExecutionClient, contract: Address, parent: ExecutedBlock) {
  const index = numberOf(parent) - 1;
  const data = { type: 2, nonce: BigInt(index + 1), to: contract, gasLimit: 100_000n, ...fees };
  const call = createTx(data, { common: rules }).sign(keys[0]!);
  const payment = transfer(1 + (index % 5), Math.floor(index / 5), addresses[9]!);
  const block = await extend(client, parent, call, payment);
  assert.equal(block.receipts.length, 2);
  await client.chain.adopt(block.hash, { safe: block.hash, finalized: block.hash });
  return block;
}

async function valuesAfter(client: ExecutionClient, number: number, contract: Address) {
  const state = client.stateAfter((await client.chain.at(number))!);
  const accounts = await Promise.all(addresses.map((address) => state.account(address)));
  const slots = Array.from({ length: 8 }, (_, i) => setLengthLeft(Uint8Array.of(i), 32));
  const storage = await Promise.all(slots.map((slot) => state.storage(contract, slot)));
  const balances = accounts.map((each) => `${each.nonce} ${each.balance}`);
  return { balances, storage, code: await state.code(contract) };
}

test("old states are deleted while blocks are executed, and all others stay complete", async () => {
  const store = new MemoryStore();
  const history = { blocks: KEPT, onError: (error: unknown) => assert.fail(String(error)) };
  const client = await ExecutionClient.open(store, { ...settings, history });
  const complete = await ExecutionClient.open(new MemoryStore(), settings);
  const deployment = createTx({ type: 2, data: DEPLOY, gasLimit: 1_000_000n, ...fees }, { common: rules }).sign(
    keys[0]!,
  );
  const { chain } = client;
  let head = await extend(client, chain.genesis, deployment);
  await extend(complete, complete.chain.genesis, deployment);
  const contract = head.receipts[0]!.contract!;
  for (let i = 0; i < 5 * KEPT; i++) {
    await mine(complete, contract, head);
    head = await mine(client, contract, head);
  }
  assert.ok(chain.oldestState > 2, `the oldest state is ${chain.oldestState}`);
  await client.close();
  // Open the store with a new client, so that the first one's caches cannot hide deleted nodes.
  const again = await ExecutionClient.open(store, settings);
  assert.equal(again.chain.oldestState, chain.oldestState);
  for (let number = chain.oldestState; number <= numberOf(head); number++) {
    const expected = await valuesAfter(complete, number, contract);
    assert.deepEqual(await valuesAfter(again, number, contract), expected);
  }
  const deleted = (await again.chain.at(2))!;
  const key = bytesToUnprefixedHex(deleted.stateRoot);
  for await (const stored of nodeKeys(store, 100)) assert.ok(!stored.includes(key));
  await mine(again, contract, head);
});

test("pruning returns the space of the deleted states to the file system", async (t) => {
  const directory = temporaryDirectory(t);
  const bytesOnDisk = (): number => {
    const files = fs.readdirSync(directory).filter((name) => /\.(ldb|log)$/.test(name));
    return files.reduce((sum, name) => sum + fs.statSync(path.join(directory, name)).size, 0);
  };
  const store = await LevelStore.open(directory);
  const client = await ExecutionClient.open(store, settings);
  // Nothing refers to these 2 MB of nodes, just as nothing refers to those of an old state.
  for (let i = 0; i < 4000; i++) await client.nodes.put(randomBytes(32).toString("hex"), randomBytes(500));
  await client.nodes.write([]);
  await client.close();
  const reopened = await LevelStore.open(directory);
  const before = bytesOnDisk();
  await pruneStates(reopened, new TrieNodes(reopened), [client.chain.head.stateRoot]);
  await reopened.close();
  assert.ok(bytesOnDisk() < before / 10, `${bytesOnDisk()} of ${before} bytes are left`);
});

test("a node that restarts after every block prunes, and keeps the state of a fork that may still win", async () => {
  const store = new MemoryStore();
  const history = { blocks: KEPT, onError: (error: unknown) => assert.fail(String(error)) };
  const has = async ({ stateRoot }: ExecutedBlock) => {
    return (await new TrieNodes(store).peek(bytesToUnprefixedHex(stateRoot))) !== undefined;
  };
  const blocks: ExecutedBlock[] = [];
  let fork: ExecutedBlock | undefined;
  // The head is two blocks ahead of the finalized one, so the last round makes the first pruning due.
  for (let nonce = 0; nonce < 2 * KEPT + 2; nonce++) {
    const client = await ExecutionClient.open(store, { ...settings, history });
    const { chain } = client;
    if (nonce === 2 * KEPT) fork = await extend(client, chain.head, transfer(1, 0, addresses[9]!));
    blocks.push(await extend(client, chain.head, transfer(0, nonce, addresses[9]!)));
    const final = (blocks.at(-3) ?? chain.genesis).hash;
    await chain.adopt(blocks.at(-1)!.hash, { safe: final, finalized: final });
    if (nonce === 2 * KEPT + 1) await until(async () => !(await has(blocks[0]!)));
    await client.close();
  }
  for (const kept of [fork!, ...blocks.slice(KEPT - 1)]) assert.ok(await has(kept), `block ${numberOf(kept)}`);
});

test("after a run without pruning, a node waits before it prunes, because it does not know that run's forks", async (t) => {
  const store = new MemoryStore();
  const pruning = { ...settings, history: { blocks: KEPT, onError: (error: unknown) => assert.fail(String(error)) } };
  const prunesWithin = async (blocks: number, chosen: typeof settings) => {
    const client = await ExecutionClient.open(store, chosen);
    const forget = t.mock.method(client.chain, "forgetStates");
    for (let i = 0; i < blocks; i++) {
      const { hash } = await extend(client, client.chain.head);
      await client.chain.adopt(hash, { safe: hash, finalized: hash });
    }
    await client.close();
    return forget.mock.callCount() > 0;
  };
  await prunesWithin(1, pruning);
  await prunesWithin(2 * KEPT, settings);
  assert.equal(await prunesWithin(1, pruning), false);
  assert.equal(await prunesWithin(KEPT, pruning), true);
});
