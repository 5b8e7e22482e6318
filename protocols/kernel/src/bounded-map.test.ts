import assert from "node:assert/strict";
import { test } from "node:test";

import { BoundedMap } from "./bounded-map.ts";

test("the oldest key is removed first, and setting an existing key removes none", () => {
  const latest = new BoundedMap<string, number>(2);
  latest.set("a", 1);
  latest.set("b", 2);
  latest.set("b", 3);
  assert.deepEqual([latest.get("a"), latest.get("b")], [1, 3]);
  latest.set("c", 4);
  assert.deepEqual([latest.has("a"), latest.get("b"), latest.get("c"), latest.size], [false, 3, 4, 2]);
});
