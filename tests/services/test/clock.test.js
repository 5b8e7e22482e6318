/** Tests the virtual clock of the real PostgreSQL behind the host `postgres`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import pg from "pg";
import { simulate } from "quorate/testing";

const url = process.env.DATABASE_URL;
const ORIGIN = new Date("2030-01-01T00:00:00Z");
const CLOCKS = "SELECT now(), transaction_timestamp(), statement_timestamp(), clock_timestamp()";
const run = (body, setup, options) => simulate({ seeds: 2, faults: [], postgres: { url, setup }, ...options }, body);

async function connect(options) {
  const client = new pg.Client({ host: "postgres", ...options }).on("error", () => {});
  await client.connect();
  return client;
}

/** Runs SQL on the real server. */
async function real(sql, connectionString = url) {
  const client = await connect({ connectionString });
  return (await client.query(sql).finally(() => client.end())).rows;
}

/** Returns the times in the last statement's first row, as whole minutes since the start of the run. */
async function minutes(client, sql = CLOCKS) {
  const [row] = [await client.query(sql)].flat().at(-1).rows;
  return Object.values(row).map((date) => Math.floor((date - ORIGIN) / 60_000));
}

test("the database's time is the test's, to the millisecond", () =>
  run(async ({ postgres }) => {
    for (const ms of [0, 1, 999, 123_457]) {
      if (ms > 0) await sleep(ms);
      const [row] = await postgres.query(`${CLOCKS}, timeofday()::timestamptz, now() = $1 AS exact`, [new Date()]);
      assert.deepEqual(Object.values(row), [...Array(5).fill(new Date()), true]);
    }
  }));

for (const level of ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE READ ONLY"]) {
  test(`now() is the start of a transaction that is ${level}, while the other clocks go on`, () =>
    run(async () => {
      const client = await connect({ options: "-c role=pg_monitor" });
      await sleep(60_000);
      await sleep(60_000, await client.query(`BEGIN ISOLATION LEVEL ${level}`));
      assert.deepEqual(await minutes(client), [1, 1, 2, 2]);
      await sleep(60_000, await client.query("SAVEPOINT a"));
      assert.deepEqual(await minutes(client, `ROLLBACK TO a; RESET ALL; ${CLOCKS}`), [1, 1, 3, 3]);
      await sleep(60_000, await assert.rejects(client.query("SELECT 1 / 0")));
      assert.deepEqual(await minutes(client, `ROLLBACK; SET search_path = ''; ${CLOCKS}`), [4, 4, 4, 4]);
    }));
}

test("only clock_timestamp() moves while a statement waits for a lock", () =>
  run(async () => {
    const [holder, waiter] = [await connect(), await connect()];
    await sleep(60_000, await holder.query("SELECT pg_advisory_lock(1)"));
    setTimeout(() => holder.end(), 60_000);
    assert.deepEqual(await minutes(waiter, `${CLOCKS} FROM pg_advisory_lock(1)`), [1, 1, 1, 2]);
  }));

test("now() works in views, functions and parallel plans, and age() counts from the virtual date", () =>
  run(
    async ({ postgres }) => {
      await sleep(2 * 86_400_000);
      const [row] = await postgres.query(`
        SELECT set_config(name, 'on', true) FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
        SELECT (TABLE present) AS view, in_sql(), in_plpgsql(), pg_catalog.now()`);
      assert.deepEqual(Object.values(row), Array(4).fill(new Date()));
      const ages =
        "SET TIME ZONE UTC; SELECT age(timestamp '2030-01-01') || ', ' || age(timestamptz '2029-01-03') AS text";
      assert.deepEqual(await postgres.query(ages), [{ text: "2 days, 1 year" }]);
    },
    `CREATE VIEW present AS SELECT now();
     CREATE FUNCTION in_sql() RETURNS timestamptz PARALLEL SAFE RETURN now();
     CREATE FUNCTION in_plpgsql() RETURNS timestamptz PARALLEL SAFE LANGUAGE plpgsql AS 'BEGIN RETURN now(); END'`,
    { timeLimitMs: 3 * 86_400_000 },
  ));

const stamps = (
  table,
) => `CREATE TABLE ${table} (a timestamptz DEFAULT now(), "B b" timestamptz DEFAULT CURRENT_TIMESTAMP,
  c timestamp DEFAULT current_timestamp(0) + '1 day', d timestamp DEFAULT LOCALTIMESTAMP, e date DEFAULT CURRENT_DATE,
  f timetz DEFAULT CURRENT_TIME(1), g time DEFAULT LOCALTIME, h text DEFAULT 'it''s CURRENT_DATE: ' || CURRENT_DATE,
  i text DEFAULT nullif(CURRENT_USER, CURRENT_USER))`;

test("defaults follow the clock, also with CURRENT_TIMESTAMP, and in tables that a host creates", () =>
  run(
    async ({ postgres }) => {
      const expected = (seconds, rounded, tenths) =>
        `("2030-01-01 00:00:${seconds}+00","2030-01-01 00:00:${seconds}+00","2030-01-02 00:00:${rounded}","2030-01-01 00:00:${seconds}",2030-01-01,00:00:${tenths}+00,00:00:${seconds},"it's CURRENT_DATE: 2030-01-01",)`;
      await (await connect({ options: "-c role=pg_monitor" })).query(stamps("owned.late"));
      await sleep(5678 - (Date.now() - ORIGIN));
      const rows = await postgres.query(`SET TIME ZONE UTC;
        INSERT INTO early DEFAULT VALUES; INSERT INTO owned.late DEFAULT VALUES;
        SELECT early::text AS row FROM early UNION ALL SELECT late::text FROM owned.late`);
      const later = expected("05.678", "06", "05.7");
      assert.deepEqual(
        rows.map(({ row }) => row),
        [expected("00", "00", "00"), later, later],
      );
    },
    // A function's statements reach the server as they are, like those of a migration tool.
    (own) =>
      real(
        `SET TIME ZONE UTC; CREATE SCHEMA owned AUTHORIZATION pg_monitor; ${stamps("early")}; INSERT INTO early DEFAULT VALUES`,
        own,
      ),
  ));

test("the clock causes no serialization failure in a database whose transactions are all serializable", () =>
  run(
    async () => {
      const [reader, writer] = [await connect(), await connect()];
      await reader.query("BEGIN; TABLE events");
      for (const sql of ["BEGIN", "SELECT now()", "INSERT INTO events VALUES (now())", "COMMIT"])
        await writer.query(sql);
      await reader.query("INSERT INTO others VALUES (1); COMMIT");
    },
    `CREATE TABLE events (at timestamptz); CREATE TABLE others (n int);
     DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_isolation = serializable', current_database()); END $$`,
  ));

test("a clock that cannot be set fails the run", () =>
  assert.rejects(
    run(async ({ postgres }) => {
      await sleep(1, await postgres.query("DROP TABLE quorate_ticks"));
      await (await connect()).query("SELECT 1");
    }),
    /cannot set the database's clock/,
  ));

test("each replay of a seed reads the same times, whatever the hosts' clocks do", async () => {
  const histories = [];
  const body = async ({ seed, hosts }) => {
    const history = [];
    await hosts(2, async () => {
      const client = await connect();
      for (const sql of ["BEGIN", CLOCKS, "COMMIT", CLOCKS]) history.push((await client.query(sql)).rows);
    });
    assert.deepEqual(history, (histories[seed] ??= history));
  };
  for (let pass = 0; pass < 2; pass++) await run(body, "", { seeds: 20, faults: ["crash", "pause", "clock"] });
});

test("a run that ends at its first millisecond, or after very many, leaves the clock right for the next", () =>
  run(
    async ({ seed, postgres }) => {
      const [{ now, count }] = await postgres.query("SELECT now(), count(*)::int FROM quorate_ticks");
      assert.deepEqual([now, count < 100], [ORIGIN, true]);
      if (seed === 3) for (let i = 0; i < 10_000; i++) await sleep(1, await postgres.query(""));
    },
    "",
    { seeds: 4 },
  ));

test("by default a lease expires, whether its SQL says now() or CURRENT_TIMESTAMP", () =>
  run(async ({ postgres }) => {
    const client = await connect();
    await client.query("INSERT INTO leases VALUES (now() + '30 s'), (CURRENT_TIMESTAMP(0) + $1)", ["30 s"]);
    const expired = async () => [
      (await client.query("SELECT FROM leases WHERE until < CURRENT_TIMESTAMP")).rowCount,
      (await postgres.query("SELECT FROM leases WHERE until < LOCALTIMESTAMP")).length,
      (await postgres.query("TABLE expired")).length,
    ];
    assert.deepEqual(await expired(), [0, 0, 0]);
    await sleep(60_000);
    assert.deepEqual(await expired(), [2, 2, 2]);
    const all = "SELECT CURRENT_TIMESTAMP(3), LOCALTIMESTAMP, CURRENT_DATE, CURRENT_TIME(0), LOCALTIME";
    const columns = async (sql) => (await client.query(sql)).fields.map(({ name, dataTypeID }) => [name, dataTypeID]);
    assert.deepEqual(await columns(all), [
      ["current_timestamp", 1184],
      ["localtimestamp", 1114],
      ["current_date", 1082],
      ["current_time", 1266],
      ["localtime", 1083],
    ]);
  }, "CREATE TABLE leases (until timestamptz); CREATE VIEW expired AS SELECT FROM leases WHERE until < CURRENT_TIMESTAMP"));

const LEASES = `CREATE TABLE leases (until timestamptz CHECK (until < CURRENT_TIMESTAMP + '1 hour'), seen timestamptz);
  CREATE FUNCTION in_plpgsql() RETURNS bigint LANGUAGE plpgsql AS $$
    BEGIN RETURN (SELECT count(*) FROM leases WHERE until > CURRENT_TIMESTAMP); END $$;
  CREATE FUNCTION in_sql() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM leases WHERE until > LOCALTIMESTAMP';
  CREATE FUNCTION in_argument(at timestamptz = CURRENT_TIMESTAMP) RETURNS bigint
    RETURN (SELECT count(*) FROM leases WHERE until > at);
  CREATE VIEW live WITH (security_barrier) AS SELECT FROM leases WHERE until > CURRENT_TIMESTAMP(0);
  CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.seen = CURRENT_TIMESTAMP; RETURN NEW; END $$;
  CREATE TRIGGER stamp BEFORE UPDATE ON leases FOR EACH ROW WHEN (OLD.until < CURRENT_TIMESTAMP) EXECUTE FUNCTION stamp();
  CREATE DOMAIN recent timestamptz DEFAULT CURRENT_TIMESTAMP CHECK (VALUE BETWEEN CURRENT_DATE - 1 AND CURRENT_DATE + 1);
  CREATE TABLE visits (at recent, expired bool);
  CREATE RULE visit AS ON UPDATE TO leases DO ALSO INSERT INTO visits (expired) VALUES (OLD.until < CURRENT_TIMESTAMP);
  ALTER TABLE leases ENABLE ROW LEVEL SECURITY;
  CREATE POLICY live ON leases USING (until > CURRENT_TIMESTAMP);
  GRANT SELECT ON leases TO pg_monitor`;

for (const [source, setup] of [
  ["a setup text", LEASES],
  ["a setup function", (own) => real(LEASES, own)],
  ["a host", ""],
]) {
  test(`CURRENT_TIMESTAMP is virtual in the functions, views and other objects of ${source}`, () =>
    run(async ({ postgres }) => {
      const [client, reader] = [await connect(), await connect({ options: "-c role=pg_monitor" })];
      if (setup === "") await client.query(LEASES);
      await client.query("INSERT INTO leases VALUES (now() + '30 s')");
      const counts = `SELECT in_plpgsql(), in_sql(), in_argument(), (SELECT count(*) FROM live)`;
      const live = async () => [
        ...Object.values((await client.query(counts)).rows[0]).map(Number),
        (await reader.query("TABLE leases")).rowCount,
      ];
      assert.deepEqual(await live(), [1, 1, 1, 1, 1]);
      await sleep(60_000);
      assert.deepEqual(await live(), [0, 0, 0, 0, 0]);
      await client.query("UPDATE leases SET seen = NULL");
      assert.deepEqual(await postgres.query("SELECT expired, seen = at AS same FROM leases, visits"), [
        { expired: true, same: true },
      ]);
      assert.deepEqual(await postgres.query("SELECT reloptions FROM pg_class WHERE relname = 'live'"), [
        { reloptions: ["security_barrier=true"] },
      ]);
    }, setup));
}

// TypeORM writes these defaults for CURRENT_TIMESTAMP(6), LOCALTIMESTAMP and CURRENT_DATE.
const TYPEORM = `CREATE TABLE jobs (a timestamptz DEFAULT ('now'::text)::timestamp(6) with time zone,
  b timestamp DEFAULT ('now'::text)::timestamp without time zone, c date DEFAULT ('now'::text)::date, d text DEFAULT 'now')`;

for (const [source, setup] of [
  ["a setup text", TYPEORM],
  ["a setup function", (own) => real(TYPEORM, own)],
]) {
  test(`the column defaults that TypeORM writes are virtual in ${source}`, () =>
    run(async ({ postgres }) => {
      const insert = "INSERT INTO jobs DEFAULT VALUES RETURNING a = now() AND b = now() AND c = now()::date AS ok, d";
      assert.deepEqual(await postgres.query(insert), [{ ok: true, d: "now" }]);
    }, setup));
}

test("an object that cannot be made to follow the clock is refused by name", async () => {
  const setup = (own) => real("CREATE MATERIALIZED VIEW due AS SELECT CURRENT_DATE AS day", own);
  await assert.rejects(
    run(() => {}, setup),
    { code: "refused", message: /materialized view public\.due.*now\(\).*clock: "real"/ },
  );
});

test("what the guide lists keeps the real time, and so does every other database", async () => {
  const isReal = (date) => Math.abs(date - Date.now()) < 3_600_000;
  let [inside, outside] = [];
  const setup = async () => ([outside] = await real("SELECT now(), clock_timestamp()"));
  await run(async ({ postgres }) => {
    [inside] = await postgres.query("SELECT 'now'::timestamptz");
  }, setup);
  assert.deepEqual([...Object.values(inside), ...Object.values(outside)].map(isReal), [true, true, true]);
});

test("a missing right or a wrong value gets a clear error", async (t) => {
  await real("CREATE ROLE timeless LOGIN PASSWORD 'secret' CREATEDB");
  // This fails if the role still owns a database.
  t.after(() => real("DROP ROLE timeless"));
  const login = Object.assign(new URL(url), { username: "timeless", password: "secret" });
  const start = (postgres) => simulate({ postgres }, () => {});
  await assert.rejects(start({ url: login.href }), { code: "refused", message: /SUPERUSER.*timeless.*clock: "real"/ });
  await assert.rejects(start({ url, clock: true }), /must be "real" or "virtual"/);
});

test("the replaced functions keep their volatility, on which query plans depend", () =>
  run(async ({ postgres }) => {
    const pairs = "pg_proc ours JOIN pg_proc theirs ON theirs.proname = 'quorate_real_' || ours.proname";
    const differing = `SELECT ours.proname FROM ${pairs} WHERE ours.provolatile <> theirs.provolatile`;
    assert.deepEqual(await postgres.query(differing), []);
  }));

test("a child table keeps its own default", () => {
  const setup = `CREATE TABLE parent (at timestamptz);
    CREATE TABLE child (at timestamptz DEFAULT 'epoch') INHERITS (parent);
    ALTER TABLE ONLY parent ALTER at SET DEFAULT CURRENT_TIMESTAMP`;
  return run(async ({ postgres }) => {
    assert.deepEqual(await postgres.query("INSERT INTO child DEFAULT VALUES RETURNING at"), [{ at: new Date(0) }]);
  }, setup);
});
