/** A client with two HTTP participants and a database in memory, for one test. */

import type { TestContext } from "node:test";

import { type TransactionRunOptions, Transactions, type TransactionsOptions } from "./client/index.ts";
import type { Committed } from "./client/run.ts";
import { MemoryDatabase } from "./memory-database.fixture.ts";
import { Directory } from "./participants/directory.ts";
import { Participants } from "./participants/participants.ts";
import { Account, collecting } from "./services.fixture.ts";

export interface Accounts {
  readonly memory: MemoryDatabase;
  readonly alice: Account;
  readonly bob: Account;
  readonly transactions: Transactions;
  /** Opens a further client of the same participants. */
  readonly open: (options?: Partial<TransactionsOptions>) => Transactions;
}

/** Starts `alice` and `bob` with a balance of 100 each. All parts are stopped at the end of the test. */
export async function startAccounts(t: TestContext): Promise<Accounts> {
  const [memory, alice, bob] = [new MemoryDatabase(), new Account(100), new Account(100)];
  await Promise.all([alice.start(), bob.start()]);
  replaceDatabase(t.mock, memory);
  const participants = { alice: alice.url, bob: bob.url, memory: "postgres://memory/shop" };
  const clients: Transactions[] = [];
  const open: Accounts["open"] = (options) => {
    clients.push(new Transactions({ participants, retry: true, logger: collecting([]), ...options }));
    return clients.at(-1)!;
  };
  t.after(async () => {
    await Promise.all(clients.map((each) => each.close()));
    await Promise.all([alice.stop(), bob.stop()]);
  });
  return { memory, alice, bob, transactions: open(), open };
}

/** Makes the participant `memory` of all clients lead to `database`. */
function replaceDatabase(mock: TestContext["mock"], database: object): void {
  const [get, checkNow] = [Reflect.get(Participants.prototype, "get"), Reflect.get(Directory.prototype, "checkNow")];
  mock.method(Participants.prototype, "get", function (this: Participants, name: string) {
    return name === "memory" ? Promise.resolve(database) : get.call(this, name);
  });
  // The cast is needed because the method is private.
  mock.method(Directory.prototype as never, "checkNow", async function (this: Directory, candidate: { name: string }) {
    if (candidate.name !== "memory") return checkNow.call(this, candidate);
    const known = { identity: "memory", ledger: "memory000", warnings: [] };
    this["checked"].set("memory", known);
    return known;
  } as never);
}

/** Moves 10 from `alice` to `bob`. */
export function transfer(transactions: Transactions, options: TransactionRunOptions = {}): Promise<Committed<void>> {
  return transactions.commit(async (tx) => {
    await tx.http("alice").add(-10);
    await tx.http("bob").add(10);
  }, options);
}
