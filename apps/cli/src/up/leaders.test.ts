import assert from "node:assert/strict";
import { test } from "node:test";

import { Leaders } from "./leaders.ts";

test("the leaders are elected only when every group has one, and late reports change nothing", () => {
  const leaders = new Leaders();
  assert.equal(leaders.note("documents", null, 0), false);
  assert.equal(leaders.note("etcd", "n1", 2), true);
  assert.equal(leaders.areElected, false);
  assert.equal(leaders.note("documents", "n2", 1), true);
  assert.equal(leaders.note("etcd", null, 3), false);
  assert.equal(leaders.note("etcd", "n3", 1), false);
  assert.equal(leaders.areElected, true);
  assert.deepEqual(Object.fromEntries(leaders.byGroup()), { documents: "n2", etcd: "n1" });
});
