import assert from "node:assert/strict";
import { test } from "node:test";

import { PendingMap } from "./pending-map.ts";

test("entries keep their values and their order while thousands of others come and go", () => {
  const pending = new PendingMap<number, string>();
  for (let id = 0; id < 5000; id++) {
    pending.set(id, `call ${id}`);
    if (id > 0 && (id - 1) % 2000 !== 0) assert.equal(pending.delete(id - 1), true);
  }
  assert.deepEqual(pending.keys(), [0, 2000, 4000, 4999]);
  assert.deepEqual(pending.values(), ["call 0", "call 2000", "call 4000", "call 4999"]);
  assert.deepEqual([pending.size, pending.get(2000), pending.has(1)], [4, "call 2000", false]);
});
