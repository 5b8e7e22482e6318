import assert from "node:assert/strict";
import { test } from "node:test";

import { testKeys } from "./suites/keys.fixture.ts";
import { testLiveMaps } from "./suites/live-maps.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { testQueues } from "./suites/queues.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { startZooKeeperNode } from "./suites/servers.fixture.ts";

testKeys("ZooKeeper on Quorate", startZooKeeperNode);
testLiveMaps("ZooKeeper on Quorate", startZooKeeperNode);
testLocks("ZooKeeper on Quorate", startZooKeeperNode);
testQueues("ZooKeeper on Quorate", startZooKeeperNode);
testRecipes("ZooKeeper on Quorate", startZooKeeperNode);

test("a key that is no path is refused with the rule", async (t) => {
  const { client } = await startZooKeeperNode(t);
  const rule = /a path without the leading slash, such as a\/b/;
  await assert.rejects(client().put("/a", "1"), { code: "refused", message: rule });
});
