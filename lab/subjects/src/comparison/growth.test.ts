import assert from "node:assert/strict";
import { test } from "node:test";

import { growthOf } from "./growth.ts";

test("a polynomial that fits all measurements predicts the messages for other cluster sizes", () => {
  const linear = growthOf([3, 5, 10, 100].map((n) => [n, 4 * n - 4]))!;
  assert.deepEqual([linear.text, linear.at!(10_000)], ["4n - 4", 39_996]);
  const square = growthOf([3, 5, 10, 100].map((n) => [n, 2 * n * n - n - 1]))!;
  assert.deepEqual([square.text, square.at!(1_000)], ["2n^2 - n - 1", 1_998_999]);
});

test("measurements that fit no polynomial get only an estimated exponent", () => {
  const points = [3, 5, 10, 100, 1_000].map((n) => [n, Math.round(n * Math.log(n))] as const);
  assert.deepEqual(growthOf(points), { text: "n^1.2", at: undefined });
  assert.equal(growthOf(points.slice(0, 1)), undefined);
});
