import assert from "node:assert/strict";
import { test } from "node:test";

import { SharedBudget } from "./shared-budget.ts";

/** Takes one unit after another until the budget is exhausted. */
function exhaust(budget: SharedBudget): number {
  let held = 0;
  while (budget.take(1, held)) held++;
  return held;
}

test("no user of a shared budget can take all that is left", () => {
  const budget = new SharedBudget(1000);
  assert.equal(exhaust(budget), 500);
  assert.equal(exhaust(budget), 250);
  assert.equal(exhaust(budget), 125);
  budget.give(500);
  assert.equal(budget.used, 375);
  assert.equal(exhaust(new SharedBudget(1000, 4)), 800);
});
