/** Decisions, recovery and keys in real databases. `plain` and `plain2` are on a PostgreSQL with default settings. */

import assert from "node:assert/strict";
import { after, before, beforeEach, test, type TestContext } from "node:test";

import { branchId, nameAt, parseTxId, type RecoveryEvent } from "@quorate/commit/ledger";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import { Administration } from "../administration.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer, created, urlOf } from "../participants/databases.fixture.ts";
import { candidatesOf, Directory } from "../participants/directory.ts";
import { withPassword } from "../participants/participant.ts";
import { collecting } from "../services.fixture.ts";
import { type DistributedTransaction, Transactions, type TransactionsOptions } from "./index.ts";
import { newTxId } from "./transaction.ts";

const OFF = ["max_prepared_transactions=0"];
const server = new PostgresServer();
const [plain, plain2] = ["bank", "postgres"].map((database) => {
  return withPassword(urlOf("postgres", database, server.url), server.password);
}) as [string, string];
const { a, b, m } = addresses;

async function sql(url: string, text: string): Promise<readonly Record<string, unknown>[]> {
  if (url === m) return administer("mariadb", "m", text);
  const client = new pg.Client(url);
  await client.connect();
  try {
    return (await client.query(text)).rows;
  } finally {
    await client.end();
  }
}

function counts(...urls: readonly string[]): Promise<readonly number[]> {
  return Promise.all(urls.map(async (url) => (await sql(url, "SELECT id FROM items")).length));
}

function open(
  t: TestContext,
  participants: Record<string, string>,
  options: Partial<TransactionsOptions> = {},
): PooledClient {
  const transactions = new PooledClient(participants, { retry: true, ...options });
  t.after(() => transactions.close());
  return transactions;
}

let lastId = 0;

/** Work that inserts a row into each database, and counts its runs. */
function insertInto(...names: readonly string[]): ((tx: DistributedTransaction) => Promise<void>) & { runs: number } {
  const work = async (tx: DistributedTransaction): Promise<void> => {
    work.runs++;
    for (const name of names) await query(tx, name, `INSERT INTO items VALUES (${++lastId}, 1)`);
  };
  work.runs = 0;
  return work;
}

/**
 * Creates the state that a killed application leaves behind: prepared branches in `b` and `m`, with or without a commit
 * decision in `a`.
 */
async function leave(isDecided: boolean, timeoutMs: number): Promise<string> {
  const directory = new Directory(candidatesOf(addresses));
  const participants = directory.connect(1, true);
  const id = newTxId((await directory.check("a")).ledger, Date.now() + timeoutMs);
  for (const name of ["b", "m", "a"]) {
    const participant = (await participants.get(name))!;
    assert.ok(participant.type === "postgres" || participant.type === "mariadb");
    const branch = await participant.begin(nameAt(name, id, "a"), { lockMs: 5000, idleMs: 10_000 });
    await branch.write(`INSERT INTO items VALUES (${++lastId}, 1)`);
    if (name !== "a") await branch.prepare();
    else if (isDecided) await branch.commit(["b", "m"].map((other) => `${id}.${other}.a`));
    branch.abandon();
  }
  await participants.close();
  // MariaDB may lose a commit that arrives while the session closes.
  const sessions = "SELECT 1 FROM information_schema.innodb_trx WHERE trx_mysql_thread_id <> 0";
  await until("the session has closed", async () => (await sql(m, sessions)).length === 0);
  return branchId(id, "a");
}

before(async () => {
  await server.start(OFF);
  for (const url of [plain, plain2]) await sql(url, "CREATE TABLE items (id int PRIMARY KEY, amount int)");
});
after(() => server.remove());
beforeEach(async () => {
  await created;
  await Promise.all([a, b, m, plain, plain2].map((url) => sql(url, "DELETE FROM items")));
});

test("instances that start at once write atomically to MariaDB and a PostgreSQL with default settings", async (t) => {
  const work = insertInto("m", "plain");
  const copies = Array.from({ length: 4 }, () => open(t, { m, plain }));
  const results = await Promise.all(copies.map((copy) => copy.commit(work)));
  assert.deepEqual(await counts(m, plain), [4, 4]);
  assert.equal(await copies[1]!.outcome(results[0]!.tx), "committed");
  const failing = copies[0]!.run(async (tx) => {
    await work(tx);
    throw new RangeError("out of stock");
  });
  await assert.rejects(failing, new RangeError("out of stock"));
  assert.deepEqual(await counts(m, plain), [4, 4]);
  await assert.rejects(open(t, { m: b, plain: a }).outcome(results[0]!.tx), /none of these databases/);
});

test("the last of a run's databases decides, whatever their settings, and whichever have written", async (t) => {
  const decider = async (participants: Record<string, string>, work: ReturnType<typeof insertInto>) => {
    const transactions = open(t, participants);
    const { tx } = await transactions.commit(work, {
      using: Object.keys(participants).filter((name) => !["absent", "unused"].includes(name)),
    });
    assert.equal(await transactions.outcome(tx), "committed");
    return parseTxId(tx)!.decider;
  };
  const absent = "postgres://app@127.0.0.1:1/shop";
  assert.equal(await decider({ a, plain }, insertInto("a", "plain")), "plain");
  assert.equal(await decider({ a, m }, insertInto("m", "a")), "m");
  assert.equal(await decider({ m, a }, insertInto("m", "a")), "a");
  assert.equal(await decider({ a, m, unused: plain }, insertInto("a", "m")), "m");
  assert.equal(await decider({ m, b, absent }, insertInto("m", "b")), "b");
  assert.equal(await decider({ a, m, plain }, insertInto("a", "m")), "plain");
  assert.equal(await decider({ m, plain }, insertInto("m")), "plain");
  assert.equal(await decider({ plain, unused: m }, insertInto("plain")), "plain");
  await assert.rejects(decider({ plain, m }, insertInto("plain")), /plain: prepared transactions are off/);
});

test("only the last database can use NOTIFY or a temporary table, and the others' error names both remedies", async (t) => {
  const transactions = open(t, { a, m, b });
  for (const text of ["NOTIFY jobs", "CREATE TEMPORARY TABLE notes (id int) ON COMMIT DROP"]) {
    const work = insertInto("a", "b", "m");
    const runAt = (name: string) => transactions.run((tx) => work(tx).then(() => query(tx, name, text)));
    await runAt("b");
    await assert.rejects(
      runAt("a"),
      /nothing was committed: a: .*(NOTIFY|temporary).*list it last.* or move that work/,
    );
    assert.equal(work.runs, 2);
  }
  assert.deepEqual(await counts(a, b, m), [2, 2, 2]);
});

test("a PostgreSQL without prepared transactions causes one warning, unless it is listed last", async (t) => {
  for (const [participants, expected] of [
    [{ m, plain }, 0],
    [{ plain, m }, 1],
  ] as const) {
    const warnings: object[] = [];
    const transactions = open(t, participants, { logger: collecting(warnings) });
    for (const name of ["plain", "m"]) await transactions.run(insertInto(name), { using: [name] });
    assert.deepEqual(
      warnings,
      Array.from({ length: expected }, () => ({ participant: "plain" })),
    );
  }
});

for (const order of [
  ["a", "m"],
  ["m", "a"],
  ["a", "m", "b"],
  ["m", "b", "a"],
] as const) {
  test(`a row lock in the first of ${order.join(", ")} guards a counter in each later database`, async (t) => {
    const urls = order.map((name) => addresses[name]);
    for (const url of urls) await sql(url, "INSERT INTO items VALUES (0, 0)");
    const transactions = open(t, Object.fromEntries(order.map((name) => [name, addresses[name]])), { retry: false });
    const increment = async (tx: DistributedTransaction): Promise<void> => {
      await query(tx, order[0], "SELECT id FROM items FOR UPDATE");
      for (const name of order.slice(1)) {
        const [row] = await query(tx, name, "SELECT amount FROM items");
        await query(tx, name, `UPDATE items SET amount = ${Number(row!["amount"]) + 1}`);
      }
    };
    const callers = Array.from({ length: 10 }, async () => {
      for (let run = 0; run < 15; run++) await transactions.run(increment, { timeoutMs: 60_000 });
    });
    await Promise.all(callers);
    for (const url of urls.slice(1)) assert.deepEqual(await sql(url, "SELECT amount FROM items"), [{ amount: 150 }]);
  });
}

test("a new instance and a running one end the branches that a killed instance has left", async (t) => {
  const events: RecoveryEvent[] = [];
  const start = () => open(t, addresses, { logger: collecting(events) });
  const ends = (tx: string) =>
    new Set(
      events.flatMap((each) =>
        each.type === "settled" && each.tx === tx ? `${each.participant} ${each.outcome}` : [],
      ),
    );
  const decided = await leave(true, 3_600_000);
  const copies = [start(), start(), start()];
  await until("the branches are committed", async () => (await counts(b, m)).join() === "1,1");
  const undecided = await leave(false, 500);
  await until("the branches are rolled back", () => ends(undecided).size === 2);
  assert.deepEqual(ends(decided), new Set(["b committed", "m committed"]));
  assert.deepEqual(ends(undecided), new Set(["b aborted", "m aborted"]));
  assert.deepEqual([await copies[0]!.outcome(undecided), await counts(a, b, m)], ["aborted", [1, 1, 1]]);
});

test("an administrator lists and resolves transactions, which another application leaves alone", async (t) => {
  const [own, other] = [new Administration(addresses), new Administration({ a: plain, b, m })];
  t.after(() => Promise.all([own.close(), other.close()]));
  const [decided, undecided] = [await leave(true, -1000), await leave(false, 3_600_000)];
  // This client's `a` is another database, which has no decision for the transaction, and the deadline has passed.
  await open(t, { a: plain, b, m }).close();
  await other.list();
  await assert.rejects(other.resolve(decided), /none of these databases decides/);
  const { transactions, problems } = await own.list();
  assert.deepEqual(
    [new Map(transactions.map(({ tx, state, branches }) => [tx, `${state} ${branches.length}`])), problems],
    [
      new Map([
        [decided, "committed 2"],
        [undecided, "undecided 2"],
      ]),
      {},
    ],
  );
  assert.deepEqual(
    (await own.resolve(decided)).branches.map(({ state }) => state),
    ["done", "done", "done"],
  );
  assert.equal((await own.resolve(undecided)).state, "aborted");
  assert.deepEqual([(await own.list()).transactions, await counts(a, b, m)], [[], [1, 1, 1]]);

  await sql(m, `DELETE FROM quorate_m.branches WHERE branch = '${decided}.m'`);
  assert.deepEqual((await own.list()).transactions[0]?.branches, [{ participant: "m", state: "contrary" }]);
  await own.acknowledge(decided);
  assert.deepEqual((await own.list()).transactions, []);
});

test("one of the runs with an idempotency key commits, until the key is a day old", async (t) => {
  const tables = [
    [a, "quorate_tx.keys"],
    [m, "quorate_m.keys"],
  ] as const;
  for (const participants of [
    { m, a },
    { a, m },
  ]) {
    const [before = 0] = await counts(m);
    const clients = Array.from({ length: 5 }, () => open(t, participants));
    const run = (index: number) => clients[index]!.commit(insertInto("m", "a"), { key: "invoice 7" });
    const results = [...(await Promise.all([run(0), run(1), run(2)])), await run(3)];
    // Each client removes old keys in the background. Only the last one may do so, after it has looked the key up.
    await Promise.all(clients.slice(0, 4).map((each) => each.close()));
    assert.equal(new Set(results.map(({ tx }) => tx)).size, 1);
    assert.deepEqual(await counts(m, a), [before + 1, before + 1]);
    for (const [url, keys] of tables) await sql(url, `UPDATE ${keys} SET at = at - INTERVAL '25' HOUR`);
    await run(4);
    for (const [url, keys] of tables) await until(async () => (await sql(url, `SELECT 1 FROM ${keys}`)).length === 0);
  }
});

test("a client goes on after the tables or the whole database were dropped", async (t) => {
  const transactions = open(t, { m, plain2 });
  await transactions.run(insertInto("plain2", "m"));
  await sql(plain2, "DROP SCHEMA quorate_tx CASCADE");
  await transactions.run(insertInto("plain2", "m"));
  await sql(plain, "DROP DATABASE postgres WITH (FORCE)");
  await sql(plain, "CREATE DATABASE postgres");
  await sql(plain2, "CREATE TABLE items (id int PRIMARY KEY, amount int)");
  await transactions.run(insertInto("plain2", "m"));
  assert.deepEqual(await counts(plain2, m), [1, 3]);
});

test("the errors for a lock timeout and for an abort by recovery name the participant", async (t) => {
  const transactions = open(t, { a, m });
  await transactions.run(insertInto("a", "m"));
  const update = (tx: DistributedTransaction) => query(tx, "a", "UPDATE items SET amount = amount + 1");
  await transactions.run(
    async (holder) => {
      await update(holder);
      const waiter = transactions.outside(() =>
        transactions.run(async (tx) => [await insertInto("m")(tx), await update(tx)], { timeoutMs: 1000 }),
      );
      await assert.rejects(waiter, /nothing was committed: (a: |.* at (a|m|a, m|m, a): ).*locks.* raise timeoutMs/);
    },
    { timeoutMs: 60_000 },
  );
  for (const [last, participants] of Object.entries({ a: { m, a }, m: { a, m } })) {
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await insertInto("a", "m")(tx);
      await transactions.outcome(`${tx.id}.${last}`);
    };
    // The driver's code for a duplicate key would make an application answer "already exists".
    await assert.rejects(open(t, participants).run(work), {
      code: "participant",
      message: new RegExp(`nothing was committed: ${last}: .*has aborted it`),
    });
  }
  assert.deepEqual(await counts(a, m), [1, 1]);
});

test("recovery finds the old marker rows of all deciding databases", async (t) => {
  const participants = new Directory(candidatesOf(addresses)).connect(1, true);
  t.after(() => participants.close());
  for (const [last, follower] of [
    ["a", "m"],
    ["b", "m"],
    ["m", "b"],
  ] as const) {
    const { tx } = await open(t, { [follower]: addresses[follower], [last]: addresses[last] }).commit(
      insertInto(last, follower),
    );
    const database = (await participants.get(follower))!;
    assert.ok((await database.markers(-60_000)).includes(tx));
  }
});

test("errors name the participant, the outcome and a remedy that needs no restart of the application", async (t) => {
  assert.throws(() => new Transactions({ participants: {} }), /participants must include a database/);
  assert.throws(() => new Transactions({ participants: { a: undefined } }), /a: its address must begin with/);
  const transactions = open(t, { plain2, m, plain }, { logger: collecting([]) });
  const work = insertInto("plain", "plain2", "m");
  const { message } = await transactions.run(work).then(
    () => assert.fail(),
    (error: Error) => error,
  );
  const [, statement] =
    /^nothing was committed: plain2: prepared transactions are off.* list it last .* run (ALTER .*;) there and restart/.exec(
      message,
    ) ?? assert.fail(message);
  assert.deepEqual(await counts(plain, plain2, m), [0, 0, 0]);
  await sql(plain2, statement!);
  await server.stop();
  await assert.rejects(transactions.run(work, { timeoutMs: 1000 }), /nothing was committed: .*plain.*raise timeoutMs/);
  // The test's server is started with flags that override the `ALTER SYSTEM` statement.
  await server.start();
  await transactions.run(work);
  assert.deepEqual(await counts(plain, plain2, m), [1, 1, 1]);
});
