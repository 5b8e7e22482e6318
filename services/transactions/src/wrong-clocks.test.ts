import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { Transactions } from "./client/index.ts";
import { Account, type Manager, startManager, until } from "./services.fixture.ts";
import { branchId, txIdOf } from "./tx-id.ts";

const DAY_MS = 86_400_000;

/** A manager that has registered an account while its clock was a year ahead. The clock is correct again. */
async function afterWrongClock(t: TestContext): Promise<{ manager: Manager; account: Account }> {
  const [manager, account] = [await startManager(), new Account(0)];
  t.after(() => manager.stop().then(() => account.stop()));
  await account.start();
  const { now } = Date;
  const wrong = t.mock.method(Date, "now", () => now() + 365 * DAY_MS);
  await manager.server.register({ name: "alice", type: "http", url: account.url, secret: "" });
  wrong.mock.restore();
  return { manager, account };
}

test("recovery ends prepared branches after a clock was ahead", async (t) => {
  const { manager, account } = await afterWrongClock(t);
  const { ledger } = manager;
  const committed = txIdOf({ ledger: ledger.name, deadlineMs: ledger.timeMs + 60_000 }, "1");
  const undecided = txIdOf({ ledger: ledger.name, deadlineMs: ledger.timeMs + 100 }, "2");
  account.prepared.set(committed, 1).set(undecided, 2);
  await manager.commit(committed, "alice");
  await until("nothing is in doubt", () => account.prepared.size + ledger.unfinished.size === 0);
  assert.equal(account.balance, 1);
});

test("the time of an idle ledger continues after a clock was ahead", async (t) => {
  const { ledger } = (await afterWrongClock(t)).manager;
  const { timeMs } = ledger;
  await until("the log has a later time", () => ledger.timeMs > timeMs + 50);
});

test("a client measures the age of a transaction by the clock of the nodes", async (t) => {
  const { ledger, endpoint } = (await afterWrongClock(t)).manager;
  const transactions = new Transactions({ endpoints: [endpoint] });
  t.after(() => transactions.close());
  const tx = txIdOf({ ledger: ledger.name, deadlineMs: ledger.timeMs - 2 * DAY_MS }, "1");
  assert.equal(await transactions.outcome(branchId(tx, "orders"), 2000), "forgotten");
});
