import assert from "node:assert/strict";
import { test } from "node:test";

import { startNode, startZooKeeperNode } from "./suites/servers.fixture.ts";

test("a map that is closed while it reads does not change, and reports nothing more", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  const reported: string[] = [];
  const { promise: closed, resolve: onClosed } = Promise.withResolvers<void>();
  const onChange = (name: string): void => {
    reported.push(name);
    for (const map of maps) void map.close();
    onClosed();
  };
  const maps = [await q.live("", onChange), await q.live("", onChange)];
  await q.txn((tx) => ["a", "b"].forEach((key) => tx.put(key, "1")));
  await closed;
  // The reply to this call arrives after the replies to the reads that are in flight.
  await q.list({ prefix: "" });
  assert.deepEqual(reported, ["a"]);
  assert.equal(Math.min(...maps.map(({ size }) => size)), 0);
});

for (const [server, start] of [
  ["etcd", startNode],
  ["ZooKeeper", startZooKeeperNode],
] as const) {
  test(`${server}: a client that is being closed returns no empty map for existing keys`, async (t) => {
    const q = (await start(t)).client();
    await (await q.lease({ ttlMs: 30_000 })).put("nodes/a", "1");
    await q.put("limits/rate", "10");
    await Promise.all([q.close(), assert.rejects(q.live("limits/"), { code: "closed" })]);
  });
}
