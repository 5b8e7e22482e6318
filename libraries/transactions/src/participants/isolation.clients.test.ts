/**
 * Isolation across databases, as docs/guides/transactions-run.md describes it. In each case a second transaction runs
 * in the middle of a first one, so that no serial order explains the result if both commit.
 */

import assert from "node:assert/strict";
import { afterEach, beforeEach, test, type TestContext } from "node:test";

import { judgeIsolation } from "@quorate/lab/judge";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import type { TransactionRunOptions, DistributedTransaction } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer } from "./databases.fixture.ts";
import { appendToLists, createLists } from "./lists.fixture.ts";
import { codeOf } from "./participant.ts";

const SELECT = "SELECT amount FROM items";
const CHANGE = "UPDATE items SET amount = amount - 1";
const INSERT = "INSERT INTO items VALUES (2, -1)";
const PATIENT = { timeoutMs: 60_000 };

/** The statements with which a transaction reads in PostgreSQL, for each way of requesting isolation. */
const READS = {
  "the option serializable": [SELECT],
  SERIALIZABLE: ["SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", SELECT],
  "FOR SHARE": [`${SELECT} FOR SHARE`],
  "LOCK TABLE": ["LOCK TABLE items IN SHARE MODE", SELECT],
};
type Mode = keyof typeof READS;
const OPTION = "the option serializable";
const SERIALIZABLE = { ...PATIENT, isolation: "serializable" } as const;

let transactions: PooledClient;

afterEach(() => transactions.close());
beforeEach(async () => {
  transactions = new PooledClient(addresses, { retry: true });
  await transactions.run(async (tx) => {
    for (const name of ["a", "b", "m"]) {
      await query(tx, name, "DELETE FROM items");
      await query(tx, name, "INSERT INTO items VALUES (1, 1)");
    }
  }, PATIENT);
});

/**
 * Sums the amounts in the databases. Unless the test uses the `isolation` option, MariaDB is read with locks, as its
 * SERIALIZABLE level would do.
 */
async function sum(tx: DistributedTransaction, mode: Mode, ...names: readonly string[]): Promise<number> {
  let total = 0;
  for (const name of names) {
    const isLocking = name === "m" && mode !== OPTION;
    for (const text of isLocking ? [`${SELECT} LOCK IN SHARE MODE`] : READS[mode]) {
      for (const row of await query(tx, name, text)) total += Number(row["amount"]);
    }
  }
  return total;
}

/** Runs the second transaction. It gives up if it has to wait for a lock in the database `name`. */
async function interfere(name: string, work: (tx: DistributedTransaction) => Promise<unknown>): Promise<void> {
  const second = async (tx: DistributedTransaction): Promise<void> => {
    await query(tx, name, name === "m" ? "SET innodb_lock_wait_timeout = 1" : "SET LOCAL lock_timeout = 200");
    await work(tx);
  };
  const run = transactions.outside(() => transactions.run(second, PATIENT));
  await run.catch((error: unknown) => assert.match(codeOf(error), /^(55P03|ER_LOCK_WAIT_TIMEOUT)$/));
}

async function resultOf<T>(
  work: (tx: DistributedTransaction) => Promise<T>,
  options: TransactionRunOptions = PATIENT,
): Promise<T> {
  return (await transactions.run(work, options))!;
}

for (const [mode, other, write, isSerializable] of [
  ["SERIALIZABLE", "b", CHANGE, false],
  ["FOR SHARE", "b", CHANGE, true],
  ["FOR SHARE", "b", INSERT, false],
  ["LOCK TABLE", "b", INSERT, true],
  ["FOR SHARE", "m", CHANGE, true],
  ["LOCK TABLE", "m", INSERT, true],
] as const) {
  const reads = other === "m" ? "LOCK IN SHARE MODE in MariaDB" : `${mode} in PostgreSQL`;
  const fact = `${reads} ${isSerializable ? "prevents" : "allows"}`;
  const rows = write === INSERT ? "new rows" : "existing rows";

  test(`${fact} write skew across databases, with ${rows}`, async () => {
    // Each transaction subtracts 1 if it sees a sum of 2.
    await transactions.run(async (first) => {
      const seen = await sum(first, mode, "a", other);
      await interfere(other, async (second) => {
        if ((await sum(second, mode, "a", other)) === 2) await query(second, other, write);
      });
      if (seen === 2) await query(first, "a", write);
    }, PATIENT);
    assert.equal(await resultOf((tx) => sum(tx, mode, "a", other)), isSerializable ? 1 : 0);
  });

  test(`${fact} a read of half a transfer, with ${rows}`, async () => {
    const to = other === "m" ? "a" : "m";
    const seen = await resultOf(async (first) => {
      const before = await sum(first, mode, other);
      await interfere(other, async (second) => {
        await sum(second, mode, other, to);
        await query(second, other, write);
        await query(second, to, "UPDATE items SET amount = amount + 1");
      });
      return before + (await sum(first, mode, to));
    });
    assert.equal(seen, isSerializable ? 2 : 3);
  });
}

for (const [other, write] of [
  ["b", CHANGE],
  ["b", INSERT],
  ["m", CHANGE],
  ["m", INSERT],
] as const) {
  test(`the option serializable prevents write skew across a and ${other}, with ${write}`, async () => {
    // Each transaction subtracts 1 if it sees a sum of 2. Both read before either writes, unless one is blocked by the
    // other.
    const take = (from: string, ...order: readonly string[]) =>
      transactions.run(async (tx) => {
        const seen = await sum(tx, OPTION, ...order);
        await query(tx, "a", "SELECT pg_sleep(0.1)");
        if (seen === 2) await query(tx, from, write);
      }, SERIALIZABLE);
    await Promise.all([take("a", "a", other), take(other, other, "a")]);
    assert.equal(await resultOf((tx) => sum(tx, OPTION, "a", other), SERIALIZABLE), 1);
  });
}

test("the option serializable keeps its level in MariaDB, and no other value is accepted", async () => {
  const work = async (tx: DistributedTransaction): Promise<void> => {
    await query(tx, "m", SELECT);
    await assert.rejects(administer("mariadb", "m", `${SELECT} FOR UPDATE NOWAIT`), /lock/i);
  };
  await transactions.run(work, {
    ...SERIALIZABLE,
    with: { m: { isolationLevel: "read committed", accessMode: "read only" } },
  });
  await assert.rejects(
    transactions.run(async () => {}, { isolation: "snapshot" as never }),
    /isolation is "snapshot"/,
  );
});

for (const [isolationLevel, lock, isKept] of [
  ["repeatable read", "FOR UPDATE", true],
  ["repeatable read", "LOCK IN SHARE MODE", false],
  ["serializable", "LOCK IN SHARE MODE", true],
] as const) {
  const fact = `at ${isolationLevel}, a MariaDB that is not last ${isKept ? "keeps" : "frees"} a lock from ${lock}`;

  test(`${fact} before the last database has committed`, async (t) => {
    const nested = new PooledClient({ m: addresses.m, a: addresses.a });
    t.after(() => nested.close());
    const blocker = new pg.Client(addresses.a);
    await blocker.connect();
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await query(tx, "m", `${SELECT} WHERE id = 1 ${lock}`);
      await query(tx, "m", INSERT);
      await query(tx, "a", CHANGE);
      // The run stops between its prepare and its commit, because it cannot insert its marker row.
      await transactions.outside(() => blocker.query("BEGIN; LOCK TABLE quorate_tx.branches IN SHARE MODE"));
    };
    const run = nested.run(work, { ...PATIENT, with: { m: { isolationLevel } } });
    try {
      await until("MariaDB has prepared", async () => (await administer("mariadb", "m", "XA RECOVER")).length > 0);
      // This suite also runs on MySQL, which keeps every lock.
      const [server] = await administer("mariadb", "m", "SELECT version() LIKE '%MariaDB%' AS isMariaDb");
      const other = administer("mariadb", "m", `${SELECT} WHERE id = 1 FOR UPDATE NOWAIT`);
      await (isKept || !server!["isMariaDb"] ? assert.rejects(other, /lock/i) : other);
    } finally {
      await blocker.end();
    }
    await run;
  });
}

/** Two clients, which share nothing. */
function clientsOf(t: TestContext): readonly PooledClient[] {
  return Array.from({ length: 2 }, () => {
    const client = new PooledClient(addresses, { retry: true });
    t.after(() => client.close());
    return client;
  });
}

test("the checker finds anomalies with the default isolation", async (t) => {
  await createLists();
  const history = await appendToLists(clientsOf(t), ["a", "b", "m"], PATIENT);
  assert.match(
    judgeIsolation(history)
      .anomalies.map(({ type }) => type)
      .join(),
    /G-single|G2/,
  );
});

test("with isolation: serializable, the checker finds the history strictly serializable", async (t) => {
  await createLists();
  const { verdict, anomalies } = judgeIsolation(await appendToLists(clientsOf(t), ["a", "b", "m"], SERIALIZABLE));
  assert.deepEqual([verdict, anomalies], ["strict-serializable", []]);
});
