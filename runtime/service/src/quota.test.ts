import assert from "node:assert/strict";
import { test } from "node:test";

import { type ValueFile, Values } from "@quorate/consensus";

import { heapBudget } from "./heap-budget.ts";
import { Quota } from "./quota.ts";

test("a quota is exceeded as soon as the state is too large, and only until it shrinks", () => {
  const state = { memoryBytes: 0 };
  const quota = new Quota(state, { quotaBytes: 1000 }, { quotaBytes: 5000 });
  assert.equal(quota.exceeded, false);
  state.memoryBytes = 1001;
  assert.equal(quota.exceeded, true);
  state.memoryBytes = 1000;
  assert.equal(quota.exceeded, false);
});

test("a pending write counts until it is released", () => {
  const quota = new Quota({ memoryBytes: 400 }, {}, { quotaBytes: 1000 });
  quota.reserve(600);
  assert.equal(quota.exceeded, false);
  quota.reserve(1);
  assert.equal(quota.exceeded, true);
  quota.release(600);
  assert.equal(quota.exceeded, false);
});

test("values count towards the quota on memory only while they have no file", () => {
  const state = { memoryBytes: 100, storedBytes: 800, values: new Values() };
  const quota = new Quota(state, {}, { quotaBytes: 1000, memoryQuotaBytes: 200 });
  assert.equal(quota.exceeded, true);
  // A stub is enough, because the quota only asks for the file's size.
  state.values.file = { sizes: () => ({ diskBytes: 4096 }) } as ValueFile;
  assert.equal(quota.exceeded, false);
  const memory = { memoryBytes: 100, maxMemoryBytes: 200 };
  assert.deepEqual(quota.size(), { bytes: 900, maxBytes: 1000, ...memory, fileBytes: 4096 });
  state.storedBytes = 901;
  assert.equal(quota.exceeded, true);
});

test("a quota counts as exceeded while other services fill the heap", (t) => {
  t.after(heapBudget.add(() => Infinity));
  assert.equal(new Quota({ memoryBytes: 0 }, {}, { quotaBytes: 1000 }).exceeded, true);
});
