import assert from "node:assert/strict";
import { test } from "node:test";

import { FleetChecker } from "./checker.ts";

function lossesOf(reportsEachVersion: boolean, ...versions: number[]): readonly string[] {
  const checker = new FleetChecker(1, reportsEachVersion);
  for (const version of versions) checker.onVersion(0, "/shared", version);
  return checker.losses;
}

test("a watcher of etcd must get each version once, and one of ZooKeeper no older one", () => {
  assert.deepEqual(lossesOf(true, 1, 2, 3), []);
  assert.deepEqual(lossesOf(true, 1, 3), ["client 0: version 3 of /shared follows version 1"]);
  assert.equal(lossesOf(true, 1, 1).length, 1);
  assert.deepEqual(lossesOf(false, 0, 1, 3), []);
  assert.equal(lossesOf(false, 3, 2).length, 1);
});

test("a client lags until it has the last change of each of its keys", () => {
  const checker = new FleetChecker(2, false);
  checker.onWritten("/shared", 1);
  checker.onVersion(0, "/shared", 1);
  assert.equal(checker.lagging, "client 1: lacks version 1 of /shared");
  checker.onVersion(1, "/shared", 1);
  assert.equal(checker.lagging, undefined);
});
