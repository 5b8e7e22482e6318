/** Upgrades the client's tables while clients run. The later versions exist only here. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { consoleLog } from "@quorate/net/log";
import { partStatements, serversAt, statementsIn, type Tables } from "@quorate/postgres";
import { atEnd } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { Quorate } from "../quorate.ts";
import { CLIENT_TABLES, SCHEMA } from "./postgres-tables.ts";
import { fence, hold, session, sharedPostgres } from "./postgres.fixture.ts";
import { PostgresStore } from "./postgres.ts";
import { StoreBackend } from "./store-backend.ts";

const start = sharedPostgres();
const VERSION = `SELECT ${SCHEMA}.version()`;

/**
 * The next version adds a column and an index to the busiest table, and a table in which its function notes the
 * versions of its callers.
 */
const NEXT: Tables = {
  ...CLIENT_TABLES,
  version: CLIENT_TABLES.version + 1,
  statements: [
    `CREATE TABLE IF NOT EXISTS ${SCHEMA}.callers (version int)`,
    ...CLIENT_TABLES.statements.map((statement) =>
      statement.replace("SELECT failed_over INTO last_failover", "INSERT INTO callers VALUES (client_version); $&"),
    ),
    `DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = '${SCHEMA}.leases'::regclass AND attname = 'since') THEN
      ALTER TABLE ${SCHEMA}.leases ADD since timestamptz DEFAULT now(); END IF; END $$`,
    statementsIn(SCHEMA).index("leases_by_age", "leases (since)"),
  ],
};
const MUCH_LATER: Tables = { ...NEXT, version: NEXT.version + NEXT.earlierVersions! };

function migration(tables: Tables, role?: string): string {
  return partStatements([tables], "client", "postgres://db", role).join(";");
}

/** Returns a client of the release that is built for these tables. */
function release(t: TestContext, address: string, tables: Tables): Quorate {
  const store = new PostgresStore(serversAt(address), 10_000, true, tables);
  // The declarations hide the parameters of the constructor, which are internal.
  const q: Quorate = Reflect.construct(Quorate, [new StoreBackend(store, 10_000), 10_000, consoleLog]);
  atEnd(t, () => q.close());
  return q;
}

test("clients of two versions share their locks and keys, during an upgrade and after its rollback", async (t) => {
  const { address, client, sql } = await start(t);
  const old = client();
  const leader = await hold(t, old, "leader", { ttlMs: 3000 });
  const seen = await old.live("count");
  let done = 0;
  const count = async (q: Quorate, times: number): Promise<void> => {
    for (let n = 0; n < times; n++, done++)
      await q.lock("count", async (lock) => lock.put("count", String(Number((await q.get("count")) ?? 0) + 1)));
  };
  const running = [count(old, 100), count(client(), 100)];
  await until(() => done > 10);
  await Promise.all([...running, ...Array.from({ length: 5 }, () => count(release(t, address, NEXT), 20))]);
  await sql(migration(CLIENT_TABLES));
  await sql(`TRUNCATE ${SCHEMA}.callers`);
  await Promise.all([count(client(), 1), count(release(t, address, NEXT), 1)]);
  assert.equal(await sql(`SELECT count(DISTINCT version)::int FROM ${SCHEMA}.callers`), 2);
  assert.equal(await sql(VERSION), NEXT.version);
  await until(() => seen.get("") === "302");
  await leader.put("still", "leading");
});

test("an upgrade waits for a long transaction, and costs no holder its lock meanwhile", async (t) => {
  const { address, client, sql } = await start(t);
  const leader = await hold(t, client(), "leader", { ttlMs: 3000 });
  const db = await session(t, address);
  await db.query("BEGIN");
  await fence(db, leader);
  const message = /cannot be upgraded while a long transaction/;
  const next = Array.from({ length: 10 }, () => release(t, address, NEXT));
  await assert.rejects(next[0]!.get("a", { timeoutMs: 2000 }), { code: "unavailable", message });
  await assert.rejects(sql(migration(NEXT)), message);
  const waiting = Promise.all(next.map((q) => q.put("a", "1", { timeoutMs: 30_000 })));
  await pause(4000);
  assert.equal(await sql(VERSION), CLIENT_TABLES.version);
  await db.query("COMMIT");
  await waiting;
  await leader.put("still", "leading");
  // A repeated migration changes nothing, so it needs no table to itself.
  await db.query("BEGIN");
  await fence(db, leader);
  await sql(migration(NEXT));
});

test("a role that does not own the tables is told to migrate, and every writer keeps its access", async (t) => {
  const { address, client, sql } = await start(t);
  const owner = await hold(t, client(), "owner");
  await sql(`CREATE ROLE "Other worker" LOGIN PASSWORD 'secret'; CREATE ROLE reader`);
  await sql(migration(CLIENT_TABLES, "Other worker"));
  await sql(`GRANT USAGE ON SCHEMA ${SCHEMA} TO reader; GRANT SELECT, DELETE ON ${SCHEMA}.keys TO reader`);
  const worker = address.replace("app:", "Other%20worker:");
  const held = await hold(t, release(t, worker, CLIENT_TABLES), "worker");
  const next = release(t, worker, NEXT);
  await assert.rejects(next.get("a"), { code: "refused", message: /need an upgrade.*run quorate schema client/ });
  await sql(migration(NEXT));
  await Promise.all([owner.put("a", "1"), held.put("b", "1"), next.put("c", "1")]);
  assert.equal(await sql(`SELECT has_table_privilege('reader', '${SCHEMA}.callers', 'SELECT')`), false);
});

test("only a migration skips a version, and a release that is too far behind is refused", async (t) => {
  const { address, client, sql } = await start(t);
  const [old, newest] = [client(), release(t, address, MUCH_LATER)];
  await old.put("a", "1");
  const refused = { code: "refused", outcome: "never", message: /only neighbouring versions work together/ };
  await assert.rejects(newest.put("a", "2"), refused);
  assert.equal(await old.get("a"), "1");
  await sql(migration(MUCH_LATER));
  assert.equal(await newest.get("a"), "1");
  await assert.rejects(old.put("a", "2"), refused);
  await assert.rejects(sql(migration(CLIENT_TABLES)), refused.message);
});
