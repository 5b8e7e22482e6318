import assert from "node:assert/strict";
import { test } from "node:test";

import { simulate, TIMEOUT_MS } from "./time-limit.fixture.ts";

test("if the deciding database is silent, run ends within 5 s after its time limit", async () => {
  const { outcome, lateMs } = await simulate({});
  assert.equal(outcome, "unknown");
  assert.ok(lateMs <= 5000, `${lateMs} ms`);
});

test("if the database decides late and branches are silent, run ends within 5 s after its time limit", async () => {
  const { outcome, pending, lateMs } = await simulate({ outcomeMs: TIMEOUT_MS + 3900 });
  assert.deepEqual([outcome, pending], ["committed", ["b", "c"]]);
  assert.ok(lateMs <= 5000, `${lateMs} ms`);
});

test("if the database decides late, the client still has time to commit the branches", async () => {
  const answers = { outcomeMs: TIMEOUT_MS + 3900, settledMs: TIMEOUT_MS + 4900 };
  const { outcome, pending } = await simulate({ ...answers });
  assert.deepEqual([outcome, pending], ["committed", []]);
});
