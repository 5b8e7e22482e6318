/** How many connections the clients take from the application, and what they do if there are none to spare. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { atEnd } from "@quorate/testkit/cleanup";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";

import type { Quorate } from "../index.ts";
import { serverAt } from "../suites/servers.fixture.ts";
import {
  behindProxy,
  hold,
  isFree,
  sharedPostgres,
  type TestDatabase,
  untilWaiting,
  withHost,
} from "./postgres.fixture.ts";

const start = sharedPostgres();
const OWN =
  "SELECT count(*)::int FROM pg_stat_activity WHERE application_name = 'quorate' AND datname = current_database()";
const SHORT = { ttlMs: 3000 };

/** Returns a client behind a PgBouncer of its own. */
async function pooled(
  t: TestContext,
  { address, server }: TestDatabase,
  size: number,
  ...more: string[]
): Promise<Quorate> {
  const pooler = new PgBouncer(server);
  atEnd(t, () => pooler.remove());
  await pooler.start(size, more);
  return serverAt(t, withHost(address, new URL(pooler.url).host), async () => {}).client();
}

/** Makes each write of the key `slow` take longer than a lock with {@link SHORT} lasts. */
async function slowDown({ client, sql }: TestDatabase): Promise<void> {
  await using q = client();
  await q.get("created");
  await sql(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3.5); RETURN NULL; END';
    CREATE TRIGGER slow AFTER INSERT ON quorate_client.keys FOR EACH ROW WHEN (NEW.key = 'slow') EXECUTE FUNCTION slow()`);
}

test("eighty clients run the README's example at once, on a server with the default of 100 connections", async (t) => {
  const server = new PostgresServer();
  atEnd(t, () => server.remove());
  await server.start(["max_connections=100"]);
  const { client } = serverAt(t, await server.addDatabase("app"), async () => {});
  const calls = Array.from({ length: 80 }, () => {
    const q = client({ timeoutMs: 30_000 });
    return q.lock("invoices", async (lock) => {
      const last = Number((await q.get("last-invoice")) ?? 0);
      await pause(50);
      await lock.put("last-invoice", String(last + 1));
      return last + 1;
    });
  });
  assert.equal(new Set(await Promise.all(calls)).size, 80);
  await until(async () => Number(await server.sql(OWN, "app")) <= 80);
});

test("one connection is enough for a client's locks, leases, watches and keys, and it gets notifications", async (t) => {
  const { address, client, name, server, sql } = await start(t);
  const other = client();
  const first = await hold(t, other, "job");
  await sql(
    `CREATE ROLE ${name} LOGIN PASSWORD 'secret' CONNECTION LIMIT 1 IN ROLE app; ALTER ROLE ${name} SET log_statement = 'all'`,
  );
  const q = serverAt(t, address.replace("app:", `${name}:`), async () => {}).client();
  const [flags] = await Promise.all([q.live("flags/"), q.register("web", "10.0.0.5:80"), hold(t, q, "leader")]);
  const waiting = q.lock("job", (lock) => Promise.all([q.get("a"), lock.put("a", "1"), q.list({ prefix: "" })]));
  await untilWaiting(other, "job", 1);
  await Promise.all([other.put("flags/a", "on"), first.release(), waiting]);
  await until(() => flags.has("a") && server.log.includes("statement: LISTEN"));
});

test("an instance that does not run a job makes about one statement for each due time", async (t) => {
  const { address, client, name, server, sql } = await start(t);
  const dues: number[] = [];
  const job = client().every("job", 1000, ({ due }) => (dues.push(due), pause(700)));
  await until(() => dues.length > 0);
  await sql(`CREATE ROLE ${name} LOGIN PASSWORD 'secret' IN ROLE app; ALTER ROLE ${name} SET log_statement = 'all'`);
  // This instance's slow network keeps it from ever being the first to claim a run.
  const remote = await behindProxy(t, address.replace("app:", `${name}:`), { delayMs: 150 });
  const bystander = remote.client().every("job", 1000, () => {});
  await until(() => dues.length > 4);
  const before = server.loggedStatements();
  await until(() => dues.length > 14);
  const statements = server.loggedStatements() - before;
  assert.ok(statements > 0 && statements <= 14, `${statements} statements for 10 due times`);
  void Promise.all([job, bystander]);
});

test("a loop of locks and a loop of reads take turns on the connection", async (t) => {
  const q = (await start(t)).client();
  const done = { locks: 0, reads: 0 };
  const isOver = (): boolean => done.locks > 100 && done.reads > 100;
  const loop = async (kind: keyof typeof done, call: () => Promise<unknown>): Promise<void> => {
    for (; !isOver(); done[kind]++) await call();
  };
  await Promise.all(
    ["a", "b", "c"].flatMap((name) => [loop("locks", () => q.lock(name, () => {})), loop("reads", () => q.get(name))]),
  );
});

for (const [where, clientOf] of [
  ["directly", async (_t: TestContext, database: TestDatabase) => database.client()],
  ["through PgBouncer", (t: TestContext, database: TestDatabase) => pooled(t, database, 2)],
] as const) {
  test(`a slow write gets a second connection for its duration, ${where}`, async (t) => {
    const database = await start(t);
    await slowDown(database);
    const q = await clientOf(t, database);
    const lock = await hold(t, q, "leader", SHORT);
    const write = lock.put("slow", "1", { timeoutMs: 30_000 });
    await until(
      async () => (await database.sql(`${OWN} AND wait_event = 'PgSleep' AND query NOT LIKE '%timeout%'`)) === 1,
    );
    assert.deepEqual([await q.get("slow"), await isFree(q, "other")], [undefined, true]);
    await write;
    if (where === "directly") await until(async () => (await database.sql(OWN)) === 1);
    await lock.release();
  });
}

for (const [where, clientOf] of [
  [
    "the server allows",
    async (_t: TestContext, { client, name, sql }: TestDatabase) => {
      await until(async () => (await sql(OWN)) === 0);
      await sql(`ALTER DATABASE ${name} CONNECTION LIMIT 1`);
      return client();
    },
  ],
  ["PgBouncer accepts", (t: TestContext, database: TestDatabase) => pooled(t, database, 5, "max_client_conn = 1")],
  ["PgBouncer's pool has", (t: TestContext, database: TestDatabase) => pooled(t, database, 1)],
] as const) {
  test(`if ${where} only one connection, a slow write is cancelled for as long as the client holds a lock`, async (t) => {
    const database = await start(t);
    await slowDown(database);
    const q = await clientOf(t, database);
    const lock = await hold(t, q, "leader", SHORT);
    const message = /allow it a second connection, or raise ttlMs/;
    await assert.rejects(lock.put("slow", "1"), { code: "unavailable", outcome: "never", message });
    await lock.put("still", "held");
    await lock.release();
    await q.put("slow", "2");
  });
}
