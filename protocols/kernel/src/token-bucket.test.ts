import assert from "node:assert/strict";
import { test } from "node:test";

import { copy } from "./structure.ts";
import { TokenBucket } from "./token-bucket.ts";

test("a bucket allows a burst and then its rate, and saves no more than a burst", () => {
  const bucket = new TokenBucket(2, 0.5);
  const taken = [0, 0, 1, 2, 99, 99, 99].map((now) => Number(bucket.take(now)));
  assert.deepEqual(taken, [1, 1, 0, 1, 1, 1, 0]);
});

test("a bucket pays off its debt at its rate, and so does a copy of it", () => {
  const bucket = new TokenBucket(2, 0.5);
  bucket.spend(100, 7);
  for (const each of [bucket, copy(bucket)]) {
    assert.deepEqual([each.left(100), each.left(110), each.left(200)], [-5, 0, 2]);
  }
});
