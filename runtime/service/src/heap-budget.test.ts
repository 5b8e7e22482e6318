import assert from "node:assert/strict";
import { test } from "node:test";

import { HeapBudget } from "./heap-budget.ts";

test("states that fit one by one exceed the budget together, until one is removed", () => {
  const budget = new HeapBudget(100);
  budget.add(() => 60);
  assert.equal(budget.isExceeded, false);
  const remove = budget.add(() => 60);
  assert.equal(budget.isExceeded, true);
  remove();
  assert.equal(budget.isExceeded, false);
});
