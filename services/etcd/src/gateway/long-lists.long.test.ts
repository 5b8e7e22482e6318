import assert from "node:assert/strict";
import { test } from "node:test";

import { bytesOf } from "../wire/index.ts";
import { TestCluster } from "./harness.fixture.ts";

test("a client writes while it lists many megabytes, and a list that is too long ends alone", async () => {
  const cluster = await TestCluster.start(["n1"], { responseBytes: 2 << 20 });
  try {
    const client = cluster.client(await cluster.leader());
    const value = Buffer.alloc(1 << 19);
    for (let i = 0; i < 6; i++) await client.put(`long/${i}`, value);
    const list = () => client.range("long/", { rangeEnd: bytesOf("long0") });
    const lists = Array.from({ length: 20 }, list);
    const over = new AbortController();
    const all = Promise.all(lists).finally(() => over.abort());
    let puts = 0;
    for (; !over.signal.aborted; puts++) await client.put("short", "1");
    for (const { count, kvs } of await all) assert.deepEqual([count, kvs.length], [6, 6]);
    assert.ok(puts > 1, `${puts} puts`);
    for (let i = 6; i < 9; i++) await client.put(`long/${i}`, value);
    await assert.rejects(list(), { code: 8, details: /response is too large/ });
    assert.equal((await client.range("short")).count, 1);
  } finally {
    await cluster.close();
  }
});

test("a member commits a put between the steps of a list", async (t) => {
  const cluster = await TestCluster.start(["n1"]);
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const client = cluster.client(member);
  const { store } = member;
  const rangeInSteps = store.rangeInSteps.bind(store);
  let put: Promise<unknown> | undefined;
  // The list takes steps until the put is applied. The deadline only ends a member that does nothing else meanwhile.
  const deadline = performance.now() + 30_000;
  const { revision } = store;
  store.rangeInSteps = function* (request) {
    put ??= client.put("listed", "1");
    while (store.revision === revision && performance.now() < deadline) yield;
    return yield* rangeInSteps(request);
  };
  assert.equal((await client.range("a", { rangeEnd: bytesOf("z") })).count, 1);
  await put;
});
