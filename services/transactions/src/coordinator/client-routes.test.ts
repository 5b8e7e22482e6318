import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import * as v from "valibot";

import { type Manager, startManager } from "../services.fixture.ts";

let manager: Manager;

before(async () => {
  manager = await startManager();
});

after(() => manager.stop());

async function commit(participants: readonly unknown[]): Promise<number> {
  const response = await fetch(`http://${manager.endpoint}/transactions/commit`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ tx: manager.newTx(), participants }),
  });
  await response.text();
  return response.status;
}

test("the check of a body ends at its first issue", async (t) => {
  let issues = 0;
  v.setSchemaMessage(() => `issue ${++issues}`);
  t.after(() => v.deleteSchemaMessage());
  assert.equal(await commit([1, 2, 3]), 400);
  assert.equal(issues, 1);
});

test("a commit cannot name participants at which recovery would never end it", async () => {
  assert.equal(await commit(["keyspace:none"]), 400);
  assert.equal(await commit(Array<string>(1001).fill("orders")), 400);
  assert.equal(manager.ledger.unfinished.size, 0);
});
