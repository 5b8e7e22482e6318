import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { branchId, STEP_MS, txIdOf } from "@quorate/commit/ledger";
import { until } from "@quorate/testkit/wait";

import { Transactions } from "./client/index.ts";
import { Account, type Manager, startManager } from "./services.fixture.ts";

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

/** A payment that has committed with the key `invoice`, and a function that moves the clock forward. */
async function afterPayment(
  t: TestContext,
): Promise<{
  manager: Manager;
  account: Account;
  first: string;
  pay: () => Promise<string>;
  step: (ms: number) => void;
}> {
  const [manager, account] = [await startManager(), new Account(0)];
  t.after(() => manager.stop().then(() => account.stop()));
  await account.start();
  await manager.register({ name: "alice", type: "http", url: account.url }, "");
  const pay = async (): Promise<string> => {
    const transactions = new Transactions({ endpoints: [manager.endpoint], retry: true });
    t.after(() => transactions.close());
    return (await transactions.commit((tx) => tx.http("alice").add(1), { key: "invoice" })).tx;
  };
  const first = await pay();
  await until("the commit is confirmed", () => manager.ledger.unfinished.size === 0);
  const { now } = Date;
  const step = (ms: number): void => void t.mock.method(Date, "now", () => now() + ms);
  return { manager, account, first, pay, step };
}

test("a key does not commit again after a clock has stepped forward", async (t) => {
  const { manager, account, first, pay, step } = await afterPayment(t);
  step(2 * DAY_MS);
  await manager.server.abort(manager.newTx());
  assert.equal(manager.ledger.state(first), "forgotten");
  assert.deepEqual([await pay(), account.balance], [first, 1]);
});

test("the leader records the time of an idle ledger with keys", async (t) => {
  const { manager, step } = await afterPayment(t);
  const { timeMs } = manager.ledger;
  step(STEP_MS * 0.6);
  await until("the log has a later time", () => manager.ledger.timeMs > timeMs + STEP_MS / 2);
});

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
  const transactions = new Transactions({ endpoints: [endpoint], retry: true });
  t.after(() => transactions.close());
  const tx = txIdOf({ ledger: ledger.name, deadlineMs: ledger.timeMs - 2 * DAY_MS }, "1");
  assert.equal(await transactions.outcome(branchId(tx, "orders"), { timeoutMs: 2000 }), "forgotten");
});
