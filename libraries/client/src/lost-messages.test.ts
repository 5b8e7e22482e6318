/** Tests what happens when a connection breaks during a call. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { startNode, startProxy, startZooKeeperNode } from "./suites/servers.fixture.ts";

for (const [server, start] of [
  ["etcd", startNode],
  ["ZooKeeper", startZooKeeperNode],
] as const) {
  test(`${server}: a lease ends at once, also if the first request to end it is lost`, async (t) => {
    const { address, client } = await start(t);
    const proxy = await startProxy(t, address);
    const lease = await proxy.client.lease({ ttlMs: 30_000 });
    await lease.put("nodes/a", "1");
    proxy.loseRequest("");
    await lease.close();
    assert.equal(await client().get("nodes/a"), undefined);
  });

  test(`${server}: the outcome of a write is unknown if its lease ends before the reply`, async (t) => {
    const { address, client } = await start(t);
    const [proxy, other] = [await startProxy(t, address), client()];
    const lease = await proxy.client.lease({ ttlMs: 30_000 });
    proxy.loseReplies("10.0.0.1");
    const failed = assert.rejects(lease.put("nodes/a", "10.0.0.1"), { outcome: "unknown" });
    while ((await other.get("nodes/a")) === undefined) await pause(5);
    proxy.disconnect();
    await Promise.all([lease.close(), failed]);
  });
}

test("etcd: late requests do not bring back a lease that has ended", async (t) => {
  const { address, client } = await startNode(t);
  const proxy = await startProxy(t, address);
  // These bytes are the protobuf encoding of the field `TTL` with the value 30.
  const grant = proxy.delayRequest("\u0008\u001E");
  const lease = await proxy.client.lease({ ttlMs: 30_000 });
  const put = proxy.delayRequest("nodes/a");
  await assert.rejects(lease.put("nodes/a", "1"), { outcome: "unknown" });
  await lease.close();
  for (const deliver of await Promise.all([grant, put])) await deliver();
  assert.equal(await client().get("nodes/a"), undefined);
});
