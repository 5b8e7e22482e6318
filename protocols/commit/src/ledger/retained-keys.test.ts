import assert from "node:assert/strict";
import { test } from "node:test";

import { RetainedKeys } from "./retained-keys.ts";

test("the oldest retained keys are removed first, also after all were", () => {
  const retained = new RetainedKeys(1);
  for (const limit of [2, -1, 1]) {
    for (const key of ["a", "b", "c", "a"]) retained.add({ key, tx: key });
    retained.trim(limit);
    assert.deepEqual(
      retained.list().map(({ key }) => key),
      limit < 0 ? [] : ["c", "a"].slice(-limit),
    );
  }
});
