/** Tests the client when one of ZooKeeper's 32-bit counters overflows, which a busy ensemble reaches within months. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { ClientConnection } from "@quorate/zookeeper/client";
import { zookeeper } from "@quorate/zookeeper/service";

import { startZooKeeperNode } from "../suites/servers.fixture.ts";

/** The part of the server's state that holds the counters of nodes. */
interface Store {
  applyInSlices(): unknown;
  readonly tree: { find(path: string): number; nodes: { setInt(row: number, column: number, value: number): void } };
}

/** The column of the server's table of nodes that counts the children that were ever created. */
const CREATED = 2;

/** Returns a client of a server whose `directory` has had `created` children. */
async function withCreated(t: TestContext, created: number, directory = "/jobs") {
  // The casts are safe because ZooKeeper's state machine is such a store.
  const prototype = Object.getPrototypeOf((await zookeeper.load()).machine!(0)) as Store;
  const apply = t.mock.method(prototype, "applyInSlices");
  const q = (await startZooKeeperNode(t)).client();
  await q.put("jobs/count", "0");
  await q.lock("jobs", () => {});
  const { tree } = apply.mock.calls.at(-1)!.this as Store;
  tree.nodes.setInt(tree.find(directory), CREATED, created);
  return q;
}

for (const bits of [30, 31, 32]) {
  test(`transactions commit in a directory that has had 2^${bits} children`, async (t) => {
    const q = await withCreated(t, 2 ** bits - 2);
    for (let i = 0; i < 4; i++) {
      await q.txn(async (tx) => tx.put("jobs/count", String(Number(await tx.get("jobs/count")) + 1)));
    }
    assert.equal(await q.get("jobs/count"), "4");
  });
}

test("a lock has one holder while its sequence numbers start again", async (t) => {
  const q = await withCreated(t, 2 ** 31 - 1, "/__quorate/locks/v1/jobs");
  await q.lock("jobs", async () => {
    assert.equal((await q.tryLock("jobs", () => {}, { timeoutMs: 5000 })).isAcquired, false);
    await assert.rejects(
      q.lock("jobs", () => {}, { timeoutMs: 200 }),
      { code: "busy" },
    );
  });
  await q.lock("jobs", () => {}, { timeoutMs: 5000 });
});

test("a connection serves more than 2^31 requests", async (t) => {
  const request = t.mock.method(ClientConnection.prototype, "request");
  const q = (await startZooKeeperNode(t)).client();
  await q.put("a", "1");
  const connection = request.mock.calls.at(-1)!.this;
  assert.ok(connection instanceof ClientConnection);
  Reflect.set(connection, "xid", 2 ** 31 - 2);
  for (let i = 0; i < 3; i++) assert.equal(await q.get("a"), "1");
  assert.equal(request.mock.calls.at(-1)!.this, connection);
});
