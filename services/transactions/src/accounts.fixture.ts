/** A manager with two HTTP participants and a client, for one test. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { type TransactionRunOptions, Transactions } from "./client/index.ts";
import type { Committed } from "./client/run.ts";
import { Account, type Manager, startManager } from "./services.fixture.ts";

export interface Accounts {
  readonly manager: Manager;
  readonly alice: Account;
  readonly bob: Account;
  readonly transactions: Transactions;
}

/** Registers `alice` and `bob` with a balance of 100 each. All parts are stopped at the end of the test. */
export async function startAccounts(t: TestContext): Promise<Accounts> {
  const manager = await startManager();
  const [alice, bob] = [new Account(100), new Account(100)];
  const transactions = new Transactions({ endpoints: [manager.endpoint], retry: true });
  t.after(async () => {
    await transactions.close();
    await manager.stop();
    await Promise.all([alice.stop(), bob.stop()]);
  });
  for (const [name, account] of Object.entries({ alice, bob })) {
    await account.start();
    assert.equal(await manager.register({ name, type: "http", url: account.url }, ""), "");
  }
  return { manager, alice, bob, transactions };
}

/** Moves 10 from `alice` to `bob`. */
export function transfer(transactions: Transactions, options: TransactionRunOptions = {}): Promise<Committed<void>> {
  return transactions.commit(async (tx) => {
    await tx.http("alice").add(-10);
    await tx.http("bob").add(10);
  }, options);
}

/** Makes an account fail whenever recovery polls it for in-doubt transactions. Requests from clients still succeed. */
export function failPolls(account: Account): void {
  account.onInDoubt = () => Promise.reject(new Error("out of order"));
}
