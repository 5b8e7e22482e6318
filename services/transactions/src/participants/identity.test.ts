import assert from "node:assert/strict";
import { test } from "node:test";

import { startAccounts, transfer } from "../accounts.fixture.ts";
import { Transactions } from "../client/index.ts";

test("clients, registrations and nodes refuse the address of another service", async (t) => {
  const { manager, alice, bob } = await startAccounts(t);
  const other = /alice: its address leads to a different participant/;
  manager.deny("no operator");
  const participants = { alice: { url: bob.url }, bob: { url: bob.url } };
  const transactions = new Transactions({ endpoints: [manager.endpoint], participants });
  t.after(() => transactions.close());
  await assert.rejects(transfer(transactions), other);
  assert.deepEqual([bob.balance, bob.prepared.size], [100, 0]);

  const refusal = await manager.register({ name: "alice", type: "http", url: bob.url }, "");
  assert.match(refusal, /alice is registered for another participant/);

  alice.identity = "replaced";
  assert.match((await manager.server.list()).problems["alice"] ?? "", other);
});
