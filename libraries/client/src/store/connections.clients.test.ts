/** The client on PostgreSQL when its connections fail, and beside the application's own use of `pg`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { inspect } from "node:util";

import { serversAt } from "@quorate/postgres";
import { Database } from "@quorate/postgres/database";
import { Authority } from "@quorate/testkit/authority";
import { atEnd } from "@quorate/testkit/cleanup";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import { connect } from "../index.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";
import { CLIENT_TABLES } from "./postgres-tables.ts";
import {
  behindProxy,
  fence,
  hold,
  isFree,
  session,
  sharedPostgres,
  untilWaiting,
  withHost,
} from "./postgres.fixture.ts";
import { hexOf } from "./store.ts";

const start = sharedPostgres();
/** With this lease, an entry that stays behind does not expire during a test. */
const LONG = { ttlMs: 3_600_000, timeoutMs: 25_000 };
const OWN = "FROM pg_stat_activity WHERE application_name = 'quorate' AND datname = current_database()";

test("a request for a lock that is unanswered, or arrives late, leaves no entry", async (t) => {
  const { client, proxy } = await behindProxy(t, (await start(t)).address);
  const q = client({ timeoutMs: 3000 });
  await q.get("ready");
  proxy.loseReplies('"join":[{');
  await q.lock("job", () => {}, LONG);
  const delayed = proxy.delayRequest('"join":[{');
  await q.lock("job", () => {}, LONG);
  await (
    await delayed
  )();
  assert.deepEqual(await q.locks({ prefix: "" }), []);
});

test("a release that is lost or unanswered is repeated, and its call succeeds", async (t) => {
  const { client, proxy } = await behindProxy(t, (await start(t)).address);
  const q = client({ timeoutMs: 3000 });
  await q.lock("job", () => proxy.loseRequest('"leave":["'), LONG);
  await q.lock("job", () => proxy.loseReplies('"leave":["'), LONG);
  assert.ok(await isFree(q, "job"));
});

test("a write without an answer is not repeated, and a late one is fenced", async (t) => {
  const { client, proxy } = await behindProxy(t, (await start(t)).address);
  const q = client({ timeoutMs: 3000 });
  const first = await q.put("a", "1");
  proxy.loseReplies("'commit'");
  await assert.rejects(q.put("a", "2"), { code: "unavailable", outcome: "unknown" });
  const delayed = proxy.delayRequest("'commit'");
  await assert.rejects(
    q.lock("job", (lock) => lock.put("a", "late")),
    { outcome: "unknown" },
  );
  await (
    await delayed
  )();
  assert.deepEqual(
    (await q.list("a")).map(({ value, revision }) => [value, revision]),
    [["2", first + 1]],
  );
});

test("concurrent writes share transactions, but each keeps its own revision, signal and outcome", async (t) => {
  const { address, sql } = await start(t);
  const { client, proxy } = await behindProxy(t, address);
  const q = client();
  const revisions = await Promise.all(Array.from({ length: 500 }, (_, n) => q.put(`k${n}`, "")));
  assert.equal(new Set(revisions).size, 500);
  assert.equal(await sql("SELECT count(DISTINCT xmin::text) FROM quorate_client.keys"), "5");

  const [early, late] = [new AbortController(), new AbortController()];
  const delayed = proxy.delayRequest(hexOf("unanswered"));
  const calls = [
    assert.rejects(q.put("cancelled", "", { signal: early.signal }), { code: "cancelled", outcome: "never" }),
    assert.rejects(q.put("sent", "", { signal: late.signal }), { code: "cancelled", outcome: "unknown" }),
    assert.rejects(q.put("unanswered", ""), { code: "unavailable", outcome: "unknown" }),
  ];
  early.abort();
  const deliver = await delayed;
  late.abort();
  await Promise.all(calls);
  assert.equal(await q.get("unanswered"), undefined);
  await deliver();
  assert.deepEqual([await q.get("cancelled"), await q.get("sent")], [undefined, ""]);
});

for (const fault of ["half-open", "killed"]) {
  test(`a holder keeps its lock, and hints return, after all connections are ${fault}`, async (t) => {
    const { address, client, name, server, sql } = await start(t);
    await sql(`ALTER DATABASE ${name} SET log_statement = 'all'`);
    const listens = () => server.log.split("statement: LISTEN").length;
    const before = listens();
    const remote = await behindProxy(t, address);
    const q = remote.client();
    const lock = await hold(t, q, "job");
    const [flags] = await Promise.all([q.live("flags/"), q.get("a"), q.get("b")]);
    await until(() => listens() > before);
    if (fault === "killed") await sql(`SELECT pg_terminate_backend(pid) ${OWN}`);
    else remote.proxy.hang();
    await client().put("flags/new", "on");
    await until(async () => flags.has("new") && listens() > before + 1);
    await Promise.all(["a", "b", "c"].map((key) => lock.put(key, "held")));
    await lock.release();
  });
}

test("a cut-off instance's keys expire for a watch, and its live map logs the outage", async (t) => {
  const { address, client } = await start(t);
  const remote = await behindProxy(t, address);
  const logger = new RecordingLogger();
  const q = remote.client({ timeoutMs: 2000, logger });
  await q.live("flags/", undefined, { timeoutMs: 20_000 });
  await (await q.lease({ ttlMs: 3000 })).put("alive", "yes");
  const changes = await client().watch("alive");
  remote.proxy.cut();
  assert.equal((await changes.next()).value.value, undefined);
  await until(() => logger.lines.join().includes("cannot reach"));
  remote.proxy.repair("lost");
  await until(() => logger.lines.join().includes("has reached"));
});

test("a write of keys that hangs holds up no lock", async (t) => {
  const { address, client } = await start(t);
  const [q, db] = [client({ timeoutMs: 60_000 }), await session(t, address)];
  const lock = await hold(t, q, "leader", { ttlMs: 3000 });
  await db.query("BEGIN; SELECT FROM quorate_client.head FOR UPDATE");
  const writes = Promise.all(Array.from({ length: 10 }, () => lock.put("a", "1")));
  await q.lock("other", () => pause(4000));
  await db.query("COMMIT");
  assert.equal(new Set(await writes).size, 10);
});

test("a client on a full pg.Pool copies its settings, but is not affected by its connections, parsers or listeners", async (t) => {
  const { address, name, sql } = await start(t);
  const types = { getTypeParser: () => () => "parsed" };
  const pool = new pg.Pool({
    host: new URL(address).hostname,
    user: "bank",
    password: async () => "secret",
    database: name,
    max: 1,
    types,
    onConnect: (connection): unknown => connection.query("SET ROLE app"),
  });
  const listener = t.mock.fn((db: pg.PoolClient) => void db.query("SET default_transaction_read_only = on"));
  pool.on("connect", listener);
  const busy = await pool.connect();
  atEnd(t, () => (busy.release(), pool.end()));
  const q = connect(pool);
  await q.lock("job", (lock) => lock.put("a", "1"));
  assert.equal(await q.get("a"), "1");
  await q.close();
  assert.equal(await sql("SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'quorate_client'"), "app");
  // The listener has run for the pool's connection, and for the check of its search path.
  assert.equal(listener.mock.callCount(), 2);
  assert.deepEqual((await busy.query("SELECT 1 AS one")).rows, [{ one: "parsed" }]);
  await until(async () => (await sql(`SELECT count(*) ${OWN}`)) === "0");
});

test("a wrong login is refused, the options replace it, and no error shows a password", async (t) => {
  const wrong = (await start(t)).address.replace("secret", "hunter2");
  for (const [address, code] of [
    [wrong, "refused"],
    [withHost(wrong, "localhost:1"), "unavailable"],
  ] as const) {
    await using q = connect(address, { timeoutMs: code === "refused" ? 20_000 : 1500 });
    for (const call of [() => q.put("a", "1"), () => q.lock("a", () => {})]) {
      const failed = call();
      await assert.rejects(failed, { code, outcome: "never", message: /authentication failed|ECONNREFUSED/ });
      assert.doesNotMatch(inspect([failed, q], { depth: 20 }), /hunter2/);
    }
  }
  await using q = connect(wrong, { user: "app", password: "secret" });
  assert.doesNotMatch(JSON.stringify(await q.members()), /secret|hunter2/);
  await using secure = connect(wrong, { tls: {}, timeoutMs: 2000 });
  await assert.rejects(secure.get("a"), /does not support SSL/);
});

test("a login over TLS verifies both sides, and a wrong certificate is not retried", async (t) => {
  const server = new PostgresServer();
  atEnd(t, () => server.remove());
  await server.start();
  const address = await server.addDatabase("app");
  const authority = new Authority("database");
  // For an IP address, some releases of `pg` check the certificate against the name localhost.
  await server.requireTls(authority.credentials(new URL(address).hostname, "localhost"));
  const tls = authority.credentials("app");
  const use = async (...args: Parameters<typeof connect>): Promise<void> => {
    await using q = connect(...args);
    await q.put("a", "1", { timeoutMs: Infinity });
    await q.lock("job", () => {});
  };
  await use(address, { tls });
  await use(`${address.replace(":secret", "")}?sslmode=require`, { tls, password: "secret" });
  await use(new pg.Pool({ connectionString: address, ssl: { ...tls } }));
  await assert.rejects(use(address), { code: "refused", message: /pg_hba/ });
  await assert.rejects(use(address, { tls: { ca: tls.ca } }), { code: "refused", message: /client certificate/ });
  await assert.rejects(use(`${address}?sslrootcert=missing.pem`), { code: "refused", message: /missing\.pem/ });
  const stranger = { ...tls, ca: new Authority("other").pem };
  await assert.rejects(use(`${address}?sslmode=require`, { tls: stranger }), {
    outcome: "never",
    message: /certificate/,
  });
});

test("a login may take longer than one attempt of a call", async (t) => {
  const pool = new pg.Pool({ connectionString: (await start(t)).address, onConnect: (): unknown => pause(3600) });
  await using locker = connect(pool);
  await using reader = connect(pool);
  await Promise.all([locker.lock("job", () => {}, LONG), reader.get("a")]);
});

for (const [state, setting] of [
  ["is full", "CONNECTION LIMIT 0"],
  ["refuses logins", "ALLOW_CONNECTIONS false"],
]) {
  test(`when the server ${state}, a loop of reads costs the client neither its lock nor a call`, async (t) => {
    const { address, client, name, server } = await start(t);
    const [q, db] = [client(), await session(t, address)];
    const lock = await hold(t, q, "job", { ttlMs: 6000 });
    await server.sql(`ALTER DATABASE ${name} ${setting}`);
    for (const afterTtl = AbortSignal.timeout(7000); !afterTtl.aborted;)
      await Promise.all(["a", "b", "c", "d"].map((key) => q.get(key)));
    await lock.put("still", "held");
    await q.lock("other", () => fence(db, lock));
    await lock.release();
  });
}

test("with several hosts, locks keep their working connection after a write has failed on another", async (t) => {
  const { address, name, server, sql } = await start(t);
  const [{ proxy }, db] = [await behindProxy(t, address), await session(t, address)];
  await using q = connect(withHost(address, proxy.address, new URL(address).host));
  await q.lock("job", async () => {
    await db.query("BEGIN; SELECT FROM quorate_client.head FOR UPDATE");
    const failed = assert.rejects(q.put("a", "1"), { outcome: "unknown" });
    await until(
      async () =>
        (await sql(`SELECT count(*) ${OWN} AND state = 'idle'`)) === "1" &&
        (await sql(`SELECT count(*) ${OWN}`)) === "2",
    );
    await server.sql(`ALTER DATABASE ${name} CONNECTION LIMIT 0`);
    await until(() => sql(`SELECT pg_terminate_backend(pid) ${OWN} AND wait_event_type = 'Lock'`));
    await failed;
    assert.ok(await isFree(q, "other"));
  });
});

test("only one slow statement at a time runs without a time limit", async (t) => {
  const database = new Database(serversAt((await start(t)).address), CLIENT_TABLES, 60_000);
  atEnd(t, () => database.close());
  database.maxUrgentWaitMs = () => 600;
  const isAlone = "CASE WHEN current_setting('statement_timeout') = '0' THEN pg_try_advisory_xact_lock(1) END";
  const slow = () => database.query(`SELECT ${isAlone}, pg_sleep(2)`, { effect: "once" });
  assert.deepEqual(await Promise.all([slow(), slow(), slow()]), ["t", "t", "t"]);
});

test("with several hosts, urgent queries switch to a new connection once another query has failed over", async (t) => {
  const { address } = await start(t);
  const { proxy } = await behindProxy(t, address);
  const servers = serversAt(withHost(address, proxy.address, new URL(address).host));
  const database = new Database(servers, CLIENT_TABLES, 20_000);
  atEnd(t, () => database.close());
  const urgentSession = () => database.query("SELECT pg_backend_pid()::text", { effect: "none", isUrgent: true });
  const first = await urgentSession();
  await database.query("SELECT 'stay'", { effect: "none" });
  assert.equal(await urgentSession(), first);
  proxy.loseRequest("'move'");
  await database.query("SELECT 'move'", { effect: "none" });
  assert.notEqual(await urgentSession(), first);
});

test("with several hosts, an urgent query that meets contention is left to its caller to repeat", async (t) => {
  const { address } = await start(t);
  const database = new Database(
    serversAt(withHost(address, new URL(address).host, "localhost:1")),
    CLIENT_TABLES,
    5000,
  );
  atEnd(t, () => database.close());
  const onSend = t.mock.fn();
  const query = database.query("DO $$ BEGIN RAISE lock_not_available; END $$", {
    effect: "once",
    isUrgent: true,
    onSend,
  });
  await assert.rejects(query, { code: "unavailable", outcome: "never" });
  assert.equal(onSend.mock.callCount(), 1);
});

test("after one half-open connection has failed a write, the next write uses none of the others", async (t) => {
  const { client, proxy } = await behindProxy(t, (await start(t)).address);
  const q = client({ timeoutMs: 3000 });
  await Promise.all(["a", "b", "c"].map((key) => q.get(key, { timeoutMs: 20_000 })));
  proxy.hang();
  await assert.rejects(q.put("a", "1"), { outcome: "unknown" });
  await q.put("a", "2", { timeoutMs: 10_000 });
});

test("a large batch of cancelled calls leaves its queue in several requests", async (t) => {
  const q = (await start(t)).client();
  await hold(t, q, "job", LONG);
  const batch = Array.from({ length: 2500 }, () => new AbortController());
  const calls = batch.map(({ signal }) => assert.rejects(q.lock("job", () => {}, { ttlMs: LONG.ttlMs, signal })));
  await untilWaiting(q, "job", batch.length);
  const queries = t.mock.method(pg.Client.prototype, "query");
  for (const call of batch) call.abort();
  await Promise.all([...calls, untilWaiting(q, "job", 0)]);
  const lists = JSON.stringify(queries.mock.calls.map((call) => call.arguments)).match(/leave[^\]]*/g)!;
  assert.equal(Math.max(...lists.map((list) => list.split(",").length)), 1000);
});

test("a watch finds its change even if more keys have changed than the store can list", async (t) => {
  const q = (await start(t)).client();
  await Promise.all(Array.from({ length: 600 }, (_, n) => q.put(`k/a${n}`, "")));
  const last = await q.live("k/z");
  // Once this change has arrived, the map's watch is waiting for the next one.
  await q.put("k/z", "seen");
  await until(() => last.get("") === "seen");
  await q.delete({ prefix: "k/" });
  await until(() => last.size === 0);
});

test("a release notifies only the next waiter, and a write makes only the watches of its key read", async (t) => {
  const { address, client } = await start(t);
  const [q, db] = [client(), await session(t, address)];
  const first = await hold(t, q, "job");
  const second = hold(t, client(), "job");
  await untilWaiting(q, "job", 1);
  client()
    .lock("job", () => {})
    .catch(() => {});
  await untilWaiting(q, "job", 2);
  const hints: unknown[] = [];
  await db.on("notification", ({ payload }) => hints.push(payload)).query("LISTEN quorate_client");
  await Promise.all([first.release(), second]);
  const maps = await Promise.all(Array.from({ length: 50 }, (_, n) => q.live(`tenant-${n}/`)));
  await q.put("tenant-49/a", "1");
  await until(() => maps[49]!.has("a") && hints.includes("keys"));
  assert.deepEqual(hints, [(await q.locks("job"))[0]!.holders[0]!.id, "keys"]);
  const queries = t.mock.method(pg.Client.prototype, "query");
  await q.put("tenant-7/a", "1");
  await until(() => maps[7]!.has("a"));
  assert.ok(!JSON.stringify(queries.mock.calls.map((call) => call.arguments)).includes(hexOf("tenant-0/")));
});

test("clients that take many locks in different orders neither deadlock nor overlap", async (t) => {
  const { client, server } = await start(t);
  const held = new Set<string>();
  const work = async ({ name }: { name: string }): Promise<void> => {
    assert.ok(!held.has(name));
    held.add(name);
    await pause(1);
    held.delete(name);
  };
  const calls = [1, 7, 11, 13, 299].flatMap((step) => {
    const q = client();
    return Array.from({ length: 300 }, (_, n) => q.lock(`order-${(n * step) % 300}`, work));
  });
  await Promise.all(calls);
  assert.doesNotMatch(server.log, /deadlock detected/);
});

test("a monitoring role cannot read the id by which a waiter is granted its lock", async (t) => {
  const database = await start(t);
  const [holder, waiter, observer] = [database.client(), database.client(), database.client()];
  const held = await hold(t, holder, "lock");
  const sent = t.mock.method(pg.Client.prototype, "query");
  const waiting = waiter.lock("lock", () => {});
  await untilWaiting(observer, "lock", 1);
  const id = String(await database.sql("SELECT id FROM quorate_client.leases ORDER BY token DESC LIMIT 1"));
  const queries = sent.mock.calls.map((call) => call.arguments[0] as unknown as pg.QueryConfig);
  assert.ok(queries.some(({ values }) => values?.join().includes(id)));
  assert.ok(!queries.some(({ text }) => text.includes(id)));
  await Promise.all([held.release(), waiting]);
});
