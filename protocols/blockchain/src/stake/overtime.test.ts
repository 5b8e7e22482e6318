import assert from "node:assert/strict";
import { test } from "node:test";

import { Overtime } from "./overtime.ts";

test("a slow block counts once for each validator, because its proposer could stall them one after the other", () => {
  for (const validators of [4, 10]) {
    const overtime = new Overtime();
    const [dueAt, excessMs] = [3000, 1000];
    const endedAt = dueAt + excessMs;
    overtime.begin("block", "a", dueAt);
    overtime.end(endedAt, "block", validators);
    assert.ok(overtime.isExhausted(endedAt + 9 * validators * excessMs, "a"));
    assert.ok(!overtime.isExhausted(endedAt + 10 * validators * excessMs, "a"));
  }
});
