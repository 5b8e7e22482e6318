import assert from "node:assert/strict";
import { test } from "node:test";

import { extend, open } from "../execution-client.fixture.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { Schedule } from "./schedule.ts";

test("validators and hardforks may be scheduled only for the blocks that a node does not have yet", async () => {
  const client = await open();
  const head = await extend(client, client.chain.genesis);
  const time = Number(head.block.header.timestamp);
  const store = new MemoryStore();
  const first = { block: 1, validators: ["b"] };
  await new Schedule({ transitions: [first] }).adopt(store, client.chain.genesis);
  await new Schedule({ transitions: [first, { block: 2, validators: ["a"] }], osakaTime: time + 1 }).adopt(store, head);
  await new Schedule({ transitions: [{ ...first, blockPeriodSeconds: 2 }] }).adopt(store, head);
  const rewritten = [
    { transitions: [] },
    { transitions: [{ ...first, validators: ["a"] }] },
    { transitions: [first], osakaTime: time },
  ];
  for (const changes of rewritten) await assert.rejects(new Schedule(changes).adopt(store, head), /changes the past/);
});

test("a restart or a gas limit cannot be added for a block that a node already has", async () => {
  const client = await open();
  const head = await extend(client, client.chain.genesis);
  const store = new MemoryStore();
  await new Schedule({ transitions: [] }).adopt(store, client.chain.genesis);
  for (const change of [{ restart: "x" }, { gasLimit: 100_000 }]) {
    await assert.rejects(
      new Schedule({ transitions: [{ block: 1, ...change }] }).adopt(store, head),
      /changes the past/,
    );
  }
});
