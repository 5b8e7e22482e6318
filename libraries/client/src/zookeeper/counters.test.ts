/** Tests the client when one of ZooKeeper's 32-bit counters overflows, which a busy ensemble reaches within months. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { ClientConnection } from "@quorate/zookeeper/client";
import { zookeeper } from "@quorate/zookeeper/service";

import { startZooKeeperNode } from "../suites/servers.fixture.ts";

/** The part of the server's state that holds the counters of nodes. */
interface Store {
  applyInSlices(): unknown;
  readonly tree: {
    find(path: string): number;
    nodes: { setInt(row: number, column: number, value: number): void; remove(row: number): void };
  };
}

/** The column of the server's table of nodes that counts the children that were ever created. */
const CREATED = 2;

/**
 * Returns a client of a server whose `directory` has had `created` children.
 * @param isStuck - Whether the counter stays there until the directory is deleted, as Apache's does at its maximum.
 */
async function withCreated(t: TestContext, created: number, directory = "/jobs", isStuck = false) {
  // The casts are safe because ZooKeeper's state machine is such a store.
  const prototype = Object.getPrototypeOf((await zookeeper.load()).machine!(0)) as Store;
  const apply = t.mock.method(prototype, "applyInSlices");
  const q = (await startZooKeeperNode(t)).client();
  await q.put("jobs/count", "0");
  await q.lock("jobs", () => {});
  const { tree } = apply.mock.calls.at(-1)!.this as Store;
  const row = tree.find(directory);
  const setInt = tree.nodes.setInt.bind(tree.nodes);
  setInt(row, CREATED, created);
  if (isStuck) {
    const stuck = t.mock.method(tree.nodes, "setInt", (at: number, column: number, value: number) =>
      setInt(at, column, at === row && column === CREATED ? created : value),
    );
    const remove = tree.nodes.remove.bind(tree.nodes);
    t.mock.method(tree.nodes, "remove", (at: number) => (at === row && stuck.mock.restore(), remove(at)));
  }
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

test("a lock has one holder when its sequence numbers stay at their maximum", async (t) => {
  const q = await withCreated(t, 2 ** 31 - 1, "/__quorate/locks/v1/jobs", true);
  let [inside, most] = [0, 0];
  const work = async (): Promise<void> => {
    most = Math.max(most, ++inside);
    const [entry] = await q.list({ prefix: "__quorate/locks/v1/jobs/" });
    assert.doesNotMatch(entry!.key, /2147483647$/);
    inside--;
  };
  await Promise.all(Array.from({ length: 20 }, (_, n) => q.lock("jobs", work, { value: String(n % 2) })));
  assert.equal(most, 1);
});

test("a transaction is refused in a directory whose counter stays at its maximum", async (t) => {
  const q = await withCreated(t, 2 ** 31 - 1, "/jobs", true);
  const count = q.txn(async (tx) => tx.put("jobs/count", `${await tx.get("jobs/count")}0`));
  await assert.rejects(count, { code: "refused", message: /counter for \/jobs is used up/ });
  assert.equal(await q.get("jobs/count"), "0");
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
