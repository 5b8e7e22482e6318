import assert from "node:assert/strict";
import { test } from "node:test";

import { inPostgres } from "./isolation.ts";

test("in PostgreSQL, a weaker unit may come before a transaction with a snapshot, but not after it", () => {
  assert.deepEqual(inPostgres("REPEATABLE READ", "READ COMMITTED", false, false), { type: "run" });
  // Even if that transaction has only read, the unit would get its old snapshot.
  assert.deepEqual(inPostgres("REPEATABLE READ", "READ COMMITTED", true, false), { type: "refuse" });
});
