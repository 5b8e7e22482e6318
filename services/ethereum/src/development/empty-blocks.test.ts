import assert from "node:assert/strict";
import { test } from "node:test";

import { numberOf } from "../chain/executed-block.ts";
import { call, startNode } from "../clients/node.fixture.ts";
import { beginBlock, HISTORY_CONTRACT } from "../execution/system-contracts.ts";
import { addresses, extend, open, attributes, transfer } from "../execution-client.fixture.ts";
import { addEmptyBlocks } from "./empty-blocks.ts";

test("a single empty block is the one that execution builds", async () => {
  const client = await open();
  const built = await extend(client, client.chain.genesis);
  await addEmptyBlocks(client, 1, attributes);
  assert.equal(client.chain.head.hash, built.hash);
});

test("the last of many empty blocks has the writes of all, and the chain goes on", async () => {
  const client = await open();
  const { chain } = client;
  for (const count of [20, 20]) await addEmptyBlocks(client, count, attributes);
  const last = chain.head;
  const blocks = await Promise.all(Array.from({ length: 40 }, (_, i) => chain.at(i + 1)));
  const next = await extend(client, last, transfer(0, 0, addresses[1]!));
  assert.deepEqual([numberOf(next), next.receipts.length], [41, 1]);
  const other = await open();
  await other.edit(async (vm) => {
    for (const each of blocks) await beginBlock(vm, each!.block.header, []);
  });
  assert.deepEqual(last.block.header.stateRoot, other.chain.head.stateRoot);
});

test("hardhat_mine executes few of many blocks, which have their interval and hashes", async (t) => {
  const { node, url } = await startNode(t);
  const { chain, executor } = node.client;
  const built = t.mock.method(executor, "build");
  await call(url, "hardhat_mine", "0x12c", "0x3c");
  assert.deepEqual([numberOf(chain.head), built.mock.callCount()], [300, 1]);
  const [first, middle] = [(await chain.at(1))!, (await chain.at(150))!];
  assert.equal(chain.head.block.header.timestamp - first.block.header.timestamp, 299n * 60n);
  const data = `0x${"96".padStart(64, "0")}`;
  assert.equal((await call(url, "eth_call", { to: HISTORY_CONTRACT, data })).result, middle.hash);
});
