import assert from "node:assert/strict";
import { test } from "node:test";

import { budgetBytes } from "./memory.ts";

test("a budget shrinks with the memory of the process, within limits", () => {
  const sizes = [0.25, 1, 4, 64].map((gib) => budgetBytes(256, gib * 2 ** 30));
  assert.deepEqual(sizes, [32, 64, 256, 256]);
});
