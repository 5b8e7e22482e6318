/** Idempotency keys in every database. tests/src/upgrade/transactions.clients.test.ts adds the earlier releases. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { beforeEach, test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import mysql from "mysql2";
import pg from "pg";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer, created } from "../participants/databases.fixture.ts";
import { MariaDbParticipant } from "../participants/mariadb.ts";
import { PostgresParticipant } from "../participants/postgres.ts";
import { Account, collecting } from "../services.fixture.ts";
import type { DistributedTransaction, TransactionsOptions } from "./index.ts";
import { newTxId } from "./transaction.ts";

type Name = keyof typeof addresses;

const NAMES = ["a", "b", "m"] as const;
const KEYS = { a: "quorate_tx.keys", b: "quorate_tx.keys", m: "quorate_m.keys" };
const PATIENT = { timeoutMs: 60_000 };
const { a, b, m } = addresses;
let lastId = 0;

function sql(name: Name, text: string): ReturnType<typeof administer> {
  return administer(name === "m" ? "mariadb" : "postgres", name, text);
}

/** Counts the rows of `items`, or of the table of keys, in each database. */
function counts(table: "items" | "keys"): Promise<readonly number[]> {
  return Promise.all(
    NAMES.map(async (name) => (await sql(name, `SELECT 1 FROM ${table === "keys" ? KEYS[name] : table}`)).length),
  );
}

function open(t: TestContext, urls: Record<string, string>, options: Partial<TransactionsOptions> = {}): PooledClient {
  const client = new PooledClient(urls, { logger: collecting([]), ...options });
  t.after(() => client.close());
  return client;
}

function insertInto(name: string): (tx: DistributedTransaction) => Promise<unknown> {
  return (tx) => query(tx, name, `INSERT INTO items VALUES (${++lastId}, 1)`);
}

beforeEach(async () => {
  await created;
  for (const name of NAMES) for (const table of ["items", KEYS[name]]) await sql(name, `DELETE FROM ${table}`);
});

test("a key counts after the databases were reordered, renamed, added or removed", async (t) => {
  await open(t, { a, m }).run(insertInto("a"), { using: ["a"], key: "order" });
  assert.deepEqual(await counts("keys"), [1, 0, 1]);
  for (const urls of [{ m, a }, { orders: a }, { m, b }, { a, m, b }] as Record<string, string>[])
    assert.equal(await open(t, urls).run(async () => assert.fail("the key is unknown"), { key: "order" }), undefined);
});

test("of concurrent runs with one key and any orders and names, one commits and none waits for ever", async (t) => {
  const lists: Record<string, string>[] = [
    { a, b, m },
    { m, b, a },
    { z: a, m, c: b },
  ];
  const clients = lists.map((urls) => open(t, urls));
  for (let round = 1; round <= 10; round++) {
    const together = Promise.withResolvers<void>();
    let working = clients.length;
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await insertInto("m")(tx);
      if (--working === 0) together.resolve();
      await together.promise;
    };
    const results = await Promise.all(clients.map((each) => each.commit(work, { ...PATIENT, key: `order ${round}` })));
    assert.deepEqual([new Set(results.map(({ tx }) => tx)).size, await counts("items")], [1, [0, 0, round]]);
  }
});

test("a run that MariaDB rolls back while it waits for its key reports that nothing was committed", async (t) => {
  const participant = new MariaDbParticipant({ name: "m", url: m, password: undefined, connections: 1 });
  t.after(() => participant.close());
  const holder = await participant.begin(newTxId("ledger001", Date.now()), { lockMs: 60_000, idleMs: 60_000 });
  await holder.write(`INSERT INTO ${KEYS.m} (digest, tx) VALUES (sha2('order', 256), '')`);
  const client = open(t, { m });
  const runs = Promise.allSettled([1, 2].map(() => client.run(insertInto("m"), { ...PATIENT, key: "order" })));
  const inserting = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT INTO %keys%'";
  await until(async () => (await sql("m", inserting)).length === 2);
  // Both waiters now get a shared lock, and each blocks the other's insert.
  await holder.settle("aborted");
  for (const run of await runs)
    if (run.status === "rejected") assert.match(run.reason.message, /^nothing was committed/);
  assert.deepEqual(await counts("items"), [0, 0, 1]);
});

test("two participants that are one database store a key once", async (t) => {
  await open(t, { first: a, second: a }).run(insertInto("first"), { key: "order" });
  assert.deepEqual(
    [await counts("items"), await counts("keys")],
    [
      [1, 0, 0],
      [1, 0, 0],
    ],
  );
});

for (const [reader, order] of [
  ["a", "amb"],
  ["m", "mab"],
  ["a", "mba"],
  ["m", "abm"],
] as const) {
  test(`a read-only branch in ${reader} of ${order} stores the key in a second one`, async (t) => {
    const client = open(t, Object.fromEntries(Array.from(order, (name) => [name, addresses[name as Name]])), {
      connections: 1,
    });
    const options = { with: { [reader]: { accessMode: "read only" } }, key: "order" } as const;
    await assert.rejects(client.run(insertInto(reader), options), /read.only/i);
    await client.run((tx) => query(tx, reader, "SELECT id FROM items").then(() => insertInto("b")(tx)), options);
    assert.deepEqual(
      [await counts("items"), await counts("keys")],
      [
        [0, 1, 0],
        [1, 1, 1],
      ],
    );
  });
}

test("read-only branches keep their locks while a run with a key prepares", async (t) => {
  const billing = new Account(0);
  await billing.start();
  const client = open(t, { a, m, b }, { participants: { billing: billing.url } });
  t.after(() => billing.stop());
  await sql("m", "INSERT INTO items VALUES (0, 0)");
  let locks: unknown[] = [];
  // The cast reaches the service's handler, which is private.
  t.mock.method(billing as unknown as { prepare(): Promise<object> }, "prepare", async () => {
    const [row] = await sql("a", "SELECT pg_try_advisory_xact_lock(7) AS free");
    locks = [row!["free"], (await sql("m", "SELECT id FROM items WHERE id = 0 FOR UPDATE SKIP LOCKED")).length];
    return {};
  });
  const work = async (tx: DistributedTransaction): Promise<void> => {
    await query(tx, "a", "SELECT pg_advisory_xact_lock(7)");
    await query(tx, "m", "SELECT id FROM items WHERE id = 0 LOCK IN SHARE MODE");
    await tx.http("billing").add(1);
  };
  const readOnly = { accessMode: "read only" } as const;
  await client.run(work, { ...PATIENT, with: { a: readOnly, m: readOnly }, key: "order" });
  assert.deepEqual(
    [locks, await counts("keys")],
    [
      [false, 0],
      [1, 1, 1],
    ],
  );
});

test("a database that is down refuses a new key, but not one that another database has", async (t) => {
  await open(t, { a }).run(insertInto("a"), { key: "old" });
  const client = open(t, { absent: "postgres://app@127.0.0.1:1/shop", a });
  assert.equal(
    await client.run(async () => assert.fail("the key is unknown"), { using: ["a"], key: "old" }),
    undefined,
  );
  await assert.rejects(
    client.run(async () => assert.fail("the key is unknown"), { using: ["a"], key: "new", timeoutMs: 500 }),
    /nothing was committed/,
  );
});

test("a sweep spares a key that was used anew after the sweep had listed it", async (t) => {
  await open(t, { a, m }).run(insertInto("a"), { key: "order" });
  for (const name of ["a", "m"] as const) await sql(name, `UPDATE ${KEYS[name]} SET at = at - INTERVAL '25' HOUR`);
  const swept = new Set<string>();
  for (const [name, { prototype }] of [
    ["a", PostgresParticipant],
    ["m", MariaDbParticipant],
  ] as const) {
    // oxlint-disable-next-line typescript/unbound-method -- It is called with its participant below.
    const { remove } = prototype;
    t.mock.method(prototype, "remove", async function (this: typeof prototype, ...args: Parameters<typeof remove>) {
      await sql(name, `UPDATE ${KEYS[name]} SET at = current_timestamp`);
      await remove.apply(this, args);
      swept.add(name);
    });
  }
  const client = open(t, { a, m });
  await until(async () => (await client.run(async () => {}, { key: "other" }), swept.size === 2));
  assert.deepEqual(await counts("keys"), [2, 0, 2]);
});

test("neither a key nor its digest is in the text of a statement, when it is stored, looked up or swept", async (t) => {
  // These are the calls that tracers wrap. `mysql2` shows them the values of `query` as part of the text.
  const [ofPg, ofMysql] = [
    t.mock.method(pg.Client.prototype, "query"),
    t.mock.method(Object(mysql).Connection.prototype, "query"),
  ];
  const key = "ada@example.com";
  const client = open(t, { a, m });
  for (let count = 0; count < 2; count++) await client.run(insertInto("a"), { ...PATIENT, key });
  for (const name of ["a", "m"] as const) await sql(name, `UPDATE ${KEYS[name]} SET at = at - INTERVAL '25' HOUR`);
  await open(t, { a, m }).run(async () => {}, { ...PATIENT, key: "other" });
  await until("the key is swept", async () => (await counts("keys")).join() === "1,0,1");
  const texts = [...ofPg.mock.calls, ...ofMysql.mock.calls].map(({ arguments: [first, values] }) =>
    JSON.stringify([Object(first).text ?? Object(first).sql ?? first, values]),
  );
  assert.match(texts.join(), /INSERT INTO quorate_tx.keys.*XA COMMIT|INSERT INTO quorate_tx.keys.*NO CHAIN/);
  const digest = createHash("sha256").update(key).digest("hex");
  assert.deepEqual(
    texts.filter((text) => text.includes(key) || text.includes(digest)),
    [],
  );
});
