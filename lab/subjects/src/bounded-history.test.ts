import assert from "node:assert/strict";
import { test } from "node:test";

import { BoundedHistory } from "./bounded-history.ts";

test("a bounded history keeps the last items under their numbers", () => {
  const tail = new BoundedHistory<string>(3);
  for (let i = 1; i <= 100; i++) {
    assert.equal(tail.push(`${i}`), i);
    assert.ok(tail.last - tail.first < 6, "it forgets");
    for (let number = Math.max(1, i - 2); number <= i; number++) {
      assert.equal(tail.at(number), `${number}`);
      assert.equal(tail.hasForgotten(number), false);
    }
  }
  assert.equal(tail.hasForgotten(1), true);
  assert.deepEqual([tail.at(1), tail.at(101), tail.hasForgotten(101)], [undefined, undefined, false]);
});
