/** The idempotency keys, decisions and prepared branches that each release leaves in PostgreSQL and MariaDB. */

import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { Program } from "@quorate/testkit/programs";
import { CURRENT, FIRST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import mysql, { type RowDataPacket } from "mysql2/promise";
import type { Transactions } from "quorate/transactions";

import { addressOf } from "../transactions/sql.ts";
import type { KilledRun } from "./killed-run.fixture.ts";
import {
  checkLaterVersion,
  checkRefusals,
  sharedPostgres,
  SILENT,
  statementsOf,
  testVersionRises,
} from "./tables.fixture.ts";
import { insertInto, openTransactions } from "./transactions.fixture.ts";

type Urls = Readonly<Record<string, string>>;

const newPostgres = sharedPostgres();
const mariadb = new MariaDbServer();
const PATIENT = { timeoutMs: 60_000 };
const ITEMS = "CREATE TABLE items (item varchar(60))";
let count = 0;

before(() => mariadb.start());
after(() => mariadb.remove());

/** Runs statements in MariaDB as its administrator, and returns the rows of the last one. */
async function inMariaDb(...statements: readonly string[]): Promise<readonly RowDataPacket[]> {
  const session = await mysql.createConnection({ uri: mariadb.adminUrl, password: mariadb.password });
  try {
    let rows: RowDataPacket[] = [];
    for (const statement of statements) [rows] = await session.query<RowDataPacket[]>(statement);
    return rows;
  } finally {
    await session.end();
  }
}

/** Creates the databases `a` and `b` in PostgreSQL, and `m` in MariaDB. */
async function newDatabases() {
  const [a, b, name] = [await newPostgres(), await newPostgres(), `shop${++count}`];
  for (const { sql } of [a, b]) await sql(`SET ROLE app; ${ITEMS}`);
  await inMariaDb(`CREATE DATABASE ${name}`, `GRANT ALL ON ${name}.* TO bank`, `USE ${name}`, ITEMS);
  const all: Urls = {
    a: a.url,
    b: b.url,
    m: addressOf(mariadb)
      .replace("/bank?", `/${name}?`)
      .replace(/\/bank$/, `/${name}`),
  };
  return {
    a,
    schema: `quorate_${name}`,
    /** Returns the addresses in an order such as `"mab"`. The participants' names end with `suffix`. */
    inOrder: (order: string, suffix = ""): Urls =>
      Object.fromEntries(Array.from(order, (db) => [db + suffix, all[db]!])),
    /** Returns how often an item is in `a`, `b` and `m`. */
    counts: async (item: string): Promise<readonly number[]> => {
      const text = (table: string) => `SELECT count(*) AS n FROM ${table} WHERE item = '${item}'`;
      const [row] = await inMariaDb(text(`${name}.items`));
      return [await a.sql(text("items")), await b.sql(text("items")), row!["n"]].map(Number);
    },
    /** Returns the number of prepared branches in both servers. */
    prepared: async () =>
      Number(await a.sql("SELECT count(*) FROM pg_prepared_xacts")) + (await inMariaDb("XA RECOVER")).length,
  };
}

function open(t: TestContext, release: Release, urls: Urls, options?: object): Transactions {
  const { transactions, close } = openTransactions(release, urls, options);
  atEnd(t, close);
  return transactions;
}

/** Runs transactions in programs of their own, which die during the commit. */
async function kill(t: TestContext, runs: readonly KilledRun[]): Promise<void> {
  const file = fileURLToPath(new URL("killed-run.fixture.js", import.meta.url));
  const programs = runs.map((run) => new Program(process.execPath, [file, JSON.stringify(run)]));
  atEnd(t, () => Promise.all(programs.map((program) => program.killed())));
  for (const program of programs) {
    await program.ended(120_000);
    assert.equal(program.child.signalCode, "SIGKILL", program.stderr);
  }
  // MariaDB may lose a commit that arrives while the branch's session closes.
  const sessions = "SELECT 1 FROM information_schema.processlist WHERE user = 'bank'";
  await until("the sessions have closed", async () => (await inMariaDb(sessions)).length === 0);
}

testOnReleases("a key commits once, whichever release and order of databases repeats it", async (release, t) => {
  const { inOrder, counts } = await newDatabases();
  const orders = ["abm", "mab", "bma"];
  const [olds, currents] = [release, CURRENT].map((each) => orders.map((order) => open(t, each, inOrder(order))));
  const names = ["a", "b", "m"];
  for (const [at, old] of olds!.entries()) {
    const key = `old ${at}`;
    await old.run(insertInto(names, key), { ...PATIENT, key });
    for (const current of currents!)
      assert.equal(await current.run(async () => assert.fail("the key is unknown"), { ...PATIENT, key }), undefined);
    assert.deepEqual(await counts(key), [1, 1, 1]);
  }
  for (const [at, current] of currents!.entries()) {
    const key = `current ${at}`;
    await current.run(insertInto(names, key), { ...PATIENT, key });
    for (const old of olds!)
      assert.equal(await old.run(async () => assert.fail("the key is unknown"), { ...PATIENT, key }), undefined);
    assert.deepEqual(await counts(key), [1, 1, 1]);
  }
  for (const [at, old] of olds!.entries()) {
    const [key, together] = [`together ${at}`, Promise.withResolvers<void>()];
    const clients = [old, ...currents!];
    let working = clients.length;
    const work = async (tx: { readonly id: string }): Promise<string> => {
      await insertInto(names, key)(tx);
      if (--working === 0) together.resolve();
      return together.promise.then(() => tx.id);
    };
    const [ofOld, ...others] = clients.map((each) => each.run(work, { ...PATIENT, key }));
    // If a release loses the race, it gives its search for the winner only a second, and then reports the collision.
    const results = await Promise.all([
      ofOld!.catch((error) => assert.match(error.message, /duplicate|deadlock/i)),
      ...others,
    ]);
    assert.deepEqual([results.filter(Boolean).length, await counts(key)], [1, [1, 1, 1]]);
  }
});

testOnReleases("recovery ends a killed instance's branches as decided, and its keys count", async (release, t) => {
  const { inOrder, counts, prepared } = await newDatabases();
  // Each run has its own names for the databases, so that none of them recovers the branches of another.
  const runs = ["mab", "abm"].flatMap((order) =>
    [true, false].map((isDecided) => {
      const item = `${order}-${isDecided}`;
      const urls = inOrder(order, item);
      const decidedBy = release === FIRST_RELEASE ? Object.keys(urls).at(-1) : undefined;
      return { release: release.name, urls, item, isDecided, decidedBy };
    }),
  );
  await kill(t, runs);
  assert.equal(await prepared(), 2 * runs.length);
  const clients = runs.map(({ item }) => open(t, CURRENT, inOrder("bma", item)));
  await until("no branch is prepared", async () => (await prepared()) === 0, 60_000);
  for (const [at, { urls, item, isDecided }] of runs.entries()) {
    assert.deepEqual(await counts(item), isDecided ? [1, 1, 1] : [0, 0, 0], item);
    await clients[at]!.run(insertInto(Object.keys(urls), item), { ...PATIENT, key: item });
    assert.deepEqual(await counts(item), [1, 1, 1], item);
  }
});

testOnReleases("commits and refusals keep their outcomes", async (release, t) => {
  const { inOrder } = await newDatabases();
  for (const [order, last] of [
    ["ma", "a"],
    ["am", "m"],
  ] as const) {
    const urls = inOrder(order);
    const old = open(t, release, urls);
    const id = await old.run(insertInto(["a", "m"], "lamp"), {
      ...PATIENT,
      ...(release === FIRST_RELEASE && { decidedBy: last }),
    });
    const [committed, refused] = [`${id}.${last}`, `${id.replace(/\w+$/, "lost")}.${last}`];
    assert.equal(await old.outcome(refused, PATIENT), "aborted");
    await old.close();
    const flags = Object.entries(urls).flatMap(([name, url]) => ["--participant", `${name}=${url}`]);
    // These commands only read. They find the refusal before its deadline, and the marker row of the other branch.
    const shown = await Promise.all(
      [committed, refused].map((tx) => CURRENT.quorate("tx", "show", tx, "--json", ...flags)),
    );
    const [first, second] = shown.map(({ stdout }) => JSON.parse(stdout));
    assert.deepEqual(
      [first.state, first.branches.map(({ state }: { state: string }) => state), second.state],
      ["committed", ["done", "done"], "aborted"],
    );
    const current = open(t, CURRENT, urls);
    assert.deepEqual(
      [await current.outcome(committed, PATIENT), await current.outcome(refused, PATIENT)],
      ["committed", "aborted"],
    );
  }
});

test("branches that were begun through the first release's cluster stay prepared, and the operator is told how to end them", async (t) => {
  const { a, inOrder, counts, prepared } = await newDatabases();
  const decided = { release: FIRST_RELEASE.name, isDecided: true };
  const runs = [
    { ...decided, dataDir: temporaryDirectory(t), urls: inOrder("am", "1"), item: "by the cluster" },
    { ...decided, dataDir: temporaryDirectory(t), urls: inOrder("amb", "2"), item: "by b", decidedBy: "b2" },
  ];
  await kill(t, runs);
  const errors: string[] = [];
  const logger = { ...SILENT, error: (_: unknown, text: string) => void errors.push(text) };
  const clients = runs.map(({ urls }) => open(t, CURRENT, urls, { logger }));
  await until(() => errors.length === 4);
  for (const [at, { urls }] of runs.entries()) {
    const { participants, oldestInDoubtMs } = clients[at]!.stats();
    assert.deepEqual([participants[`m${at + 1}`]!.undecidable, oldestInDoubtMs > 0], [1, true]);
    const flags = Object.entries(urls).flatMap(([name, url]) => ["--participant", `${name}=${url}`]);
    const { status, stdout } = await CURRENT.quorate("tx", "list", ...flags);
    assert.match(stdout, /undecidable.*run that cluster with its own release/s);
    assert.notEqual(status, 0);
  }
  assert.deepEqual([await prepared(), errors.length], [4, 4]);
  assert.equal(
    errors.filter((text) => /the row 'q\.[\w.]+\.b2' in Quorate's table branches at b2/.test(text)).length,
    2,
  );
  for (const text of errors) {
    const [, statement] = /then run (.*) or /.exec(text) ?? assert.fail(text);
    await (statement!.startsWith("XA") ? inMariaDb(statement!) : a.sql(statement!));
  }
  assert.deepEqual(
    [await counts("by the cluster"), await counts("by b")],
    [
      [1, 0, 1],
      [1, 1, 1],
    ],
  );
  await until(() => clients.every((each) => each.stats().oldestInDoubtMs === 0));
});

test("a MariaDB user whom the first release's migration has granted is told the command that upgrades the tables", async (t) => {
  const { inOrder, counts } = await newDatabases();
  const url = inOrder("m")["m"]!;
  const user = [
    `CREATE USER clerk IDENTIFIED BY 'secret'`,
    `GRANT ALL ON ${new URL(url).pathname.slice(1)}.* TO clerk`,
  ];
  await inMariaDb(...user, ...statementsOf(FIRST_RELEASE, "transactions", url, "clerk"));
  const [old, current] = [FIRST_RELEASE, CURRENT].map((each) => open(t, each, { m: url.replace("bank:", "clerk:") }));
  const sell = (client: Transactions) => client.run(insertInto(["m"], "lamp"), { ...PATIENT, key: "lamp" });
  await sell(old!);
  await assert.rejects(sell(current!), /run quorate schema transactions \S+ --grant clerk --apply/);
  const applied = await CURRENT.quorate(
    "schema",
    "transactions",
    url.replace("bank:", "admin:"),
    "--grant",
    "clerk",
    "--apply",
  );
  assert.equal(applied.status, 0, applied.stderr);
  assert.deepEqual([await sell(current!), await counts("lamp")], [undefined, [0, 0, 1]]);
});

test("transactions refuse tables of a later version, and change nothing", async (t) => {
  const { a, schema, inOrder } = await newDatabases();
  const sell = (name: string) => open(t, CURRENT, inOrder(name)).run(insertInto([name], "lamp"), PATIENT);
  for (const name of ["a", "m"]) await sell(name);
  await checkLaterVersion(a, "transactions", "quorate_tx", () => sell("a"));
  // This imagined version no longer has one of our tables.
  await inMariaDb(`USE ${schema}`, "UPDATE versions SET version = version + 2", "RENAME TABLE `keys` TO claims");
  const state = () =>
    Promise.all([inMariaDb(`SHOW TABLES IN ${schema}`), inMariaDb(`SELECT version FROM ${schema}.versions`)]);
  const earlier = await state();
  await checkRefusals("transactions", inOrder("m")["m"]!, earlier[1][0]!["version"], () => sell("m"));
  assert.deepEqual(await state(), earlier);
});

testVersionRises("transactions", "postgres://db/shop");
testVersionRises("transactions", "mysql://db/shop");
