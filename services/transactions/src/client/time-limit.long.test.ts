import assert from "node:assert/strict";
import { test } from "node:test";

import { simulate, TIMEOUT_MS } from "./time-limit.fixture.ts";

for (const [decider, options, others] of [
  ["the ledger", {}, ["a", "b"]],
  ["a database", { decidedBy: "a" }, ["b"]],
] as const) {
  test(`if ${decider} decides and is silent, run ends within 5 s after its time limit`, async () => {
    const { outcome, lateMs } = await simulate({ options });
    assert.equal(outcome, "unknown");
    assert.ok(lateMs <= 5000, `${lateMs} ms`);
  });

  test(`if ${decider} decides late and branches are silent, run ends within 5 s after its time limit`, async () => {
    const { outcome, pending, lateMs } = await simulate({ options, outcomeMs: TIMEOUT_MS + 3900 });
    assert.deepEqual([outcome, pending], ["committed", others]);
    assert.ok(lateMs <= 5000, `${lateMs} ms`);
  });

  test(`if ${decider} decides late, the client still has time to commit the branches`, async () => {
    const answers = { outcomeMs: TIMEOUT_MS + 3900, settledMs: TIMEOUT_MS + 4900 };
    const { outcome, pending } = await simulate({ options, ...answers });
    assert.deepEqual([outcome, pending], ["committed", []]);
  });
}

test("the shared requests of other transactions do not delay the end of run", async () => {
  const { lateMs } = await simulate({ options: {}, ahead: 300 });
  assert.ok(lateMs <= 5000, `${lateMs} ms`);
});
