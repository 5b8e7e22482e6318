import assert from "node:assert/strict";
import { test } from "node:test";

import { Quota } from "./quota.ts";

test("a full state is detected at once, and so is free room", () => {
  let size = 0;
  const quota = new Quota(
    () => size,
    () => 1000,
  );
  assert.equal(quota.exceeded, false);
  size = 1001;
  assert.equal(quota.exceeded, true);
  size = 1000;
  assert.equal(quota.exceeded, false);
});

test("a pending write counts until it is released", () => {
  const quota = new Quota(
    () => 400,
    () => 1000,
  );
  quota.reserve(600);
  assert.equal(quota.exceeded, false);
  quota.reserve(1);
  assert.equal(quota.exceeded, true);
  quota.release(600);
  assert.equal(quota.exceeded, false);
});
