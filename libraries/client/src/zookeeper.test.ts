import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";
import { ClientConnection, multi, read } from "@quorate/zookeeper/client";

import { testAcls } from "./suites/acls.fixture.ts";
import { testKeys } from "./suites/keys.fixture.ts";
import { testLiveMaps } from "./suites/live-maps.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { testQueues } from "./suites/queues.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { startZooKeeperNode } from "./suites/servers.fixture.ts";
import { testSharing } from "./suites/sharing.fixture.ts";

testAcls("ZooKeeper on Quorate", startZooKeeperNode);
testKeys("ZooKeeper on Quorate", startZooKeeperNode);
testLiveMaps("ZooKeeper on Quorate", startZooKeeperNode);
testLocks("ZooKeeper on Quorate", startZooKeeperNode);
testQueues("ZooKeeper on Quorate", startZooKeeperNode);
testRecipes("ZooKeeper on Quorate", startZooKeeperNode);
testSharing("ZooKeeper on Quorate", startZooKeeperNode);

test("a key that is not a valid znode path is refused, and the error states the rule", async (t) => {
  const { client } = await startZooKeeperNode(t);
  const rule = /a path without the leading slash, such as a\/b/;
  await assert.rejects(client().put("/a", "1"), { code: "refused", message: rule });
});

test("many calls of one client share their reads of a queue", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  const listing = read("getChildren2", "/").op;
  const { mock } = t.mock.method(ClientConnection.prototype, "request");
  const lists = (): number => mock.calls.filter((call) => call.arguments[0].op === listing).length;
  const { promise: gate, resolve: open } = Promise.withResolvers<void>();
  const calls = Array.from({ length: 300 }, () => q.lock("jobs", () => gate));
  await until(() => mock.calls.filter((call) => call.arguments[0].op === read("exists", "/").op).length === 300);
  assert.ok(lists() < 150, `${lists()} reads for 300 joins`);
  open();
  await Promise.all(calls);
  assert.ok(lists() < 450, `${lists()} reads in all`);
});

test("shared calls of tryLock do not make each other try again", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  await q.lock(
    "catalogue",
    async () => {
      const { mock } = t.mock.method(ClientConnection.prototype, "request");
      const tries = await Promise.all(
        Array.from({ length: 30 }, () => q.tryLock("catalogue", () => {}, { shared: true })),
      );
      assert.ok(tries.every(({ isAcquired }) => isAcquired));
      assert.equal(mock.calls.filter((call) => call.arguments[0].op === multi().op).length, 30);
    },
    { shared: true },
  );
});

test("a waiter whose node is deleted learns that it has lost its place", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  const { waiter } = await q.lock("jobs", async () => {
    const refusal = assert.rejects(
      q.lock("jobs", () => assert.fail("it has no place")),
      { code: "lost" },
    );
    const { key } = await until(
      async () => (await q.list({ prefix: "__quorate/locks/v1/jobs/" })).toSorted((a, b) => a.revision - b.revision)[1],
    );
    await q.delete(key);
    return { waiter: refusal };
  });
  await waiter;
});
