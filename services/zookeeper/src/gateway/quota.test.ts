import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { defaultsOf } from "@quorate/service/settings";

import { settings } from "../settings.ts";
import { Code } from "../state/errors.ts";
import { create, type Operation, setData } from "../state/requests.fixture.ts";
import { RawClient, serve } from "./server.fixture.ts";
import { serverSettings, TREE_MEMORY_BYTES } from "./server-settings.ts";

const data = "x".repeat(1_000_000);

/** Sends each operation on a connection of its own. Returns the codes. */
async function atOnce(t: TestContext, port: number, operations: readonly Operation[]) {
  const clients = await Promise.all(operations.map(() => RawClient.connect(t, port)));
  const replies = operations.map(({ op, record }, i) => clients[i]!.request(op, record));
  return (await Promise.all(replies)).map(({ code }) => code);
}

test("concurrent writes exceed the limit of the tree by at most one of them", async (t) => {
  const { port } = await serve(t, { treeBytes: 1 << 20 });
  const creations = Array.from({ length: 50 }, (_, i) => create(`/${i}`, { data }));
  const codes = await atOnce(t, port, creations);
  assert.equal(codes.filter((code) => code === Code.ok).length, 2);
  assert.deepEqual(new Set(codes), new Set([Code.ok, Code.quotaExceeded]));
});

test("finished writes release their quota reservations, so repeated overwrites do not fill the tree", async (t) => {
  const { port } = await serve(t, { treeBytes: 12_000_000 });
  await atOnce(t, port, [create("/a")]);
  const writes = Array.from({ length: 10 }, () => setData("/a", data));
  for (let round = 0; round < 3; round++) {
    assert.deepEqual(new Set(await atOnce(t, port, writes)), new Set([Code.ok]));
  }
});

test("access control lists count towards the limit of the tree", async (t) => {
  const { port } = await serve(t, { treeBytes: 1 << 20 });
  const codes: number[] = [];
  for (let i = 0; i < 5; i++) {
    const acl = [{ permissions: 31, scheme: "digest", id: `${i}:${"x".repeat(200_000)}` }];
    codes.push(...(await atOnce(t, port, [create(`/${i}`, { acl })])));
  }
  assert.equal(codes.at(-1), Code.quotaExceeded);
});

test("the tree's memory quota can be set, up to half of the heap", () => {
  const quotaWith = (zookeeperMemoryBytes: number): number =>
    serverSettings("n1", { ...defaultsOf(settings), zookeeperMemoryBytes }).treeMemoryBytes;
  assert.deepEqual([0, 3000, 2 ** 36].map(quotaWith), [TREE_MEMORY_BYTES, 3000, TREE_MEMORY_BYTES]);
});
