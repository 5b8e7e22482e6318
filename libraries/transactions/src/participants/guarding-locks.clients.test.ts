/**
 * The last database in `participants` commits first, and frees its locks before the others have committed. These tests
 * check that the next holder of such a lock still sees what the previous holder has written in the other databases.
 */

import assert from "node:assert/strict";
import { beforeEach, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { atEnd } from "@quorate/testkit/cleanup";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";

import type { DistributedTransaction } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { DatabaseBranch } from "./database-branch.ts";
import { addresses, created, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";
import { PostgresParticipant } from "./postgres.ts";

type Name = keyof typeof addresses;
type Count = (tx: DistributedTransaction, name: Name, sql: string) => Promise<number>;

const PATIENT = { timeoutMs: 60_000 };
let lastId = 0;

beforeEach(() => created);

function open(t: TestContext, names: readonly Name[], all = addresses): PooledClient {
  const urls = Object.fromEntries(names.map((name) => [name, all[name]]));
  const client = new PooledClient(urls, { logger: collecting([]) });
  atEnd(t, () => client.close());
  return client;
}

/** Returns the address of `a` behind a pool that two runs fill. */
async function throughPgBouncer(t: TestContext): Promise<string> {
  const bouncer = new PgBouncer(SERVERS.postgres);
  atEnd(t, () => bouncer.remove());
  await bouncer.start(2);
  return withPassword(urlOf("postgres", "a", bouncer.url), SERVERS.postgres.password);
}

const COUNTS = {
  query: async (tx, name, sql) => (await query(tx, name, sql)).length,
  "first query of a snapshot": async (tx, name, sql) => {
    await query(tx, name, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
    return (await query(tx, name, sql)).length;
  },
  "stream of mysql2": async (tx, name, sql) =>
    (await Reflect.get(tx, name).connection.query(sql).stream().toArray()).length,
  "query object of pg": (tx, name, sql) => {
    const handle = Reflect.get(tx, name);
    return new Promise((resolve, reject) => {
      const query = handle.query(new handle.constructor.Query(sql));
      query.on("end", ({ rowCount }: { rowCount: number }) => resolve(rowCount)).on("error", reject);
    });
  },
} satisfies Record<string, Count>;

for (const [orders, stock, lock, way, isPooled = false] of [
  ["a", "m", "LOCK IN SHARE MODE", "query"],
  ["a", "m", "FOR UPDATE", "first query of a snapshot"],
  ["a", "b", "FOR SHARE", "query object of pg"],
  ["m", "a", "FOR UPDATE", "query"],
  ["m", "a", "FOR UPDATE", "stream of mysql2"],
  ["a", "m", "FOR UPDATE", "first query of a snapshot", true],
  ["m", "a", "FOR UPDATE", "query", true],
] as const) {
  const pooler = isPooled ? ", with only PgBouncer's address" : "";
  test(`after ${lock} in ${stock}, the next holder's ${way} finds the order in ${orders}${pooler}`, async (t) => {
    const urls = isPooled ? { ...addresses, a: await throughPgBouncer(t) } : addresses;
    const [seller, cleaner, id] = [open(t, [orders, stock], urls), open(t, [orders, stock], urls), ++lastId];
    // The first run of a client checks its databases, which takes a connection of the pooler.
    await cleaner.run(async () => {}, PATIENT);
    await seller.run((tx) => query(tx, stock, `INSERT INTO items VALUES (${id}, 1)`), PATIENT);
    const product = `SELECT * FROM items WHERE id = ${id}`;
    const [locked, counted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const settle = Reflect.get(DatabaseBranch.prototype, "settle");
    t.mock.method(DatabaseBranch.prototype, "settle", async function (this: DatabaseBranch, outcome: "committed") {
      // The order's commit is late. A count that does not wait for it has all the time that it needs to miss it.
      if (this["isPrepared"]) await Promise.race([counted.promise, sleep(500)]);
      return settle.call(this, outcome);
    });
    const selling = seller.run(async (tx) => {
      await query(tx, stock, `${product} ${lock}`);
      locked.resolve();
      await query(tx, orders, `INSERT INTO items VALUES (${id}, 1)`);
    }, PATIENT);
    await locked.promise;
    const cleaning = cleaner.run(async (tx) => {
      await query(tx, stock, `${product} FOR UPDATE`);
      return COUNTS[way](tx, orders, product).finally(counted.resolve);
    }, PATIENT);
    assert.equal((await Promise.all([cleaning, selling]))[0], 1);
  });
}

test("a statement that is held back is never sent if its run ends meanwhile, or if the question fails", async (t) => {
  const [client, id] = [open(t, ["a", "m"]), ++lastId];
  await client.run(async () => {}, PATIENT);
  for (const isCancelled of [true, false]) {
    const [stopping, answer] = [new AbortController(), Promise.withResolvers<[]>()];
    const inDoubt = t.mock.method(PostgresParticipant.prototype, "inDoubt", () => answer.promise);
    let inserting: Promise<unknown> | undefined;
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await query(tx, "m", "SELECT 1");
      inserting = query(tx, "a", `INSERT INTO items VALUES (${id}, 1)`);
      if (isCancelled) stopping.abort();
      else answer.reject(new Error("no answer"));
      await inserting.catch(() => {});
    };
    await assert.rejects(client.run(work, { ...PATIENT, signal: stopping.signal }), { outcome: "never" });
    answer.resolve([]);
    await assert.rejects(inserting!);
    inDoubt.mock.restore();
  }
  assert.deepEqual(await client.run((tx) => query(tx, "a", `SELECT * FROM items WHERE id = ${id}`), PATIENT), []);
});

test("a run that uses its databases in their order waits for no question", async (t) => {
  const client = open(t, ["a", "m"]);
  await client.run(async () => {}, PATIENT);
  t.mock.method(PostgresParticipant.prototype, "inDoubt", () => Promise.reject(new Error("asked")));
  await client.run(async (tx) => {
    for (const name of ["a", "a", "m", "m"]) await query(tx, name, "SELECT 1");
  }, PATIENT);
});
