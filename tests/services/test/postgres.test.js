/** Tests the real PostgreSQL behind the host `postgres`. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import pg from "pg";
import QueryStream from "pg-query-stream";
import postgresJs from "postgres";
import { simulate } from "quorate/testing";

const url = process.env.DATABASE_URL;
const ACCOUNTS =
  "CREATE TABLE accounts (id serial PRIMARY KEY, cents int); INSERT INTO accounts (cents) VALUES (100), (100)";
const add = (id, cents) => `UPDATE accounts SET cents = cents + ${cents} WHERE id = ${id}`;
const total = async (postgres) => (await postgres.query("SELECT sum(cents)::int FROM accounts"))[0].sum;
const run = (body, options) => simulate({ seeds: 2, faults: [], postgres: { url, setup: ACCOUNTS }, ...options }, body);

async function connect(options) {
  const client = new pg.Client({ host: "postgres", user: "anybody", ...options }).on("error", () => {});
  await client.connect();
  return client;
}

/** Runs SQL on the real server. */
async function real(sql, connectionString = url) {
  const client = await connect({ connectionString });
  return (await client.query(sql).finally(() => client.end())).rows;
}

/** Returns a client that holds the lock of an account. */
async function holding(id, options) {
  const client = await connect(options);
  await client.query(`BEGIN; ${add(id, 1)}`);
  return client;
}

test("half a transfer is found, and in a transaction a crash rolls it back", async () => {
  const transfers =
    (begin) =>
    async ({ hosts, postgres }) => {
      await hosts(2, async () => {
        const client = await connect();
        for (const sql of [begin, add(1, -5), add(2, 5), "COMMIT"]) await sleep(10, await client.query(sql));
      });
      assert.equal(await total(postgres), 200);
    };
  const options = { seeds: 50, faults: ["crash"] };
  await assert.rejects(run(transfers(""), options), /crashes[^]*host\d#1: UPDATE accounts .* → UPDATE 1/);
  await run(transfers("BEGIN"), options);
});

const SCHEMA = `${ACCOUNTS};
  CREATE TABLE "Cards" (id int GENERATED ALWAYS AS IDENTITY, account int REFERENCES accounts ON DELETE CASCADE,
    twice int GENERATED ALWAYS AS (2 * account) STORED);
  INSERT INTO "Cards" (account) VALUES (1), (2);
  CREATE TABLE events (n int) PARTITION BY LIST (n); CREATE TABLE other_events PARTITION OF events DEFAULT;
  CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO events VALUES (1); RETURN NULL; END';
  CREATE TRIGGER audit AFTER INSERT ON accounts EXECUTE FUNCTION audit()`;
const STATE = `SELECT (SELECT array_agg((ctid, a)::text) FROM accounts a) AS accounts, (SELECT array_agg(c::text) FROM "Cards" c) AS cards,
  (SELECT count(*) FROM events) AS events, (SELECT count(*) FROM pg_largeobject_metadata) AS objects,
  nextval('accounts_id_seq'), current_setting('work_mem'), pg_try_advisory_lock(1)`;
const CHANGES = [
  "INSERT INTO accounts (cents) VALUES (1)",
  "DELETE FROM accounts WHERE id = 1",
  'TRUNCATE "Cards"',
  `SET work_mem = '1MB'; COMMIT; BEGIN; ${add(1, 1)}`,
  `BEGIN; ${add(1, 1)}; PREPARE TRANSACTION 'left behind'`,
  "ALTER TABLE accounts ADD note text",
  "DROP TABLE events",
  "SELECT lo_create(0)",
  "",
];

for (const role of ["SUPERUSER", "CREATEDB"]) {
  test(`with ${role}, each seed starts from the same data, and the user's databases stay as they were`, async (t) => {
    await real(`CREATE ROLE tester LOGIN PASSWORD 'secret' ${role}`);
    // This fails if the role still owns a database, or anything in the user's.
    t.after(() => real("DROP ROLE tester"));
    const login = Object.assign(new URL(url), { username: "tester", password: "secret" });
    let first;
    const body = async ({ seed }) => {
      const client = await connect({ database: login.pathname.slice(1) });
      client.on("notice", ({ code }) => assert.notEqual(code, "QU097"));
      const { rows } = await client.query(STATE);
      assert.deepEqual(rows, (first ??= rows));
      assert.equal(rows[0].events, "0");
      await client.query(CHANGES[seed - 1]);
    };
    await run(body, {
      seeds: CHANGES.length,
      postgres: { url: login.href, clock: "real", setup: (own) => real(SCHEMA, own) },
    });
  });
}

test("a large table and the test's own writes are restored too", () =>
  run(
    async ({ postgres }) => {
      assert.equal(await total(postgres), 200);
      await postgres.query(add(1, 1));
    },
    { postgres: { url, setup: `${ACCOUNTS}; INSERT INTO accounts (cents) SELECT 0 FROM generate_series(1, 70000)` } },
  ));

test("a lock wait lasts in virtual time until the holder commits, also for the test's query", () =>
  run(async ({ postgres }) => {
    const holder = await holding(1);
    setTimeout(() => holder.query("COMMIT"), 60_000);
    await Promise.all([(await connect()).query(add(1, 10)), postgres.query(add(1, 100))]);
    assert.deepEqual([Math.floor(performance.now() / 10_000), await total(postgres)], [6, 311]);
    // The next run must start although this one ends in the middle of a wait.
    await holding(1);
    await sleep(1000, void holding(1));
  }));

test("transactions on a hot row all get their turn", () =>
  run(
    async () => {
      const order = [];
      const holder = await holding(1);
      for (let i = 0; i < 6; i++)
        await sleep(500, void holding(1).then((client) => (order.push(i), client.query("COMMIT"))));
      await holder.query("COMMIT");
      await sleep(2000);
      assert.deepEqual(
        order.toSorted((a, b) => a - b),
        [0, 1, 2, 3, 4, 5],
      );
    },
    { seeds: 5 },
  ));

test("a waiting statement does not keep the same SQL from its holder or from another row", () =>
  run(async () => {
    const [holder, waiter, other] = [await holding(1), await connect(), await connect()];
    await sleep(100, void waiter.query(add("$1", 1), [1]));
    await holder.query(add("$1", 1), [1]);
    const startMs = performance.now();
    await other.query(add("$1", 1), [2]);
    assert.ok(performance.now() - startMs < 100);
  }));

test("a deadlock aborts the transaction that has waited longest", () =>
  run(async () => {
    const [one, two] = [await holding(1), await holding(2)];
    const aborted = assert.rejects(two.query(add(1, 1)), { code: "40P01" });
    await sleep(100);
    await Promise.all([one.query(add(2, 1)), aborted]);
    await assert.rejects(two.query("SELECT 1"), { code: "25P02" });
  }));

test("the timeouts of locks, statements and idle transactions count virtual time", () =>
  run(async () => {
    const holder = await holding(1, { idle_in_transaction_session_timeout: 300_000 });
    const ended = once(holder, "error");
    const client = await connect({ statement_timeout: 120_000 });
    const minutes = () => Math.floor(performance.now() / 60_000);
    await client.query("BEGIN; SET LOCAL lock_timeout = '1min'");
    await assert.rejects(client.query(add(1, 1)), { code: "55P03" });
    assert.equal(minutes(), 1);
    await client.query("ROLLBACK");
    await assert.rejects(client.query(add(1, "$1"), [1]), { code: "57014" });
    assert.equal(minutes(), 3);
    await holding(1);
    assert.deepEqual([minutes(), (await ended)[0].code], [5, "25P03"]);
  }));

test("the statement's timeout ends a lock wait if it is shorter than the lock's", () =>
  run(async () => {
    await holding(1);
    await assert.rejects(holding(1, { statement_timeout: 60_000, lock_timeout: 120_000 }), { code: "57014" });
    assert.equal(Math.floor(performance.now() / 60_000), 1);
  }));

test("the timeout for idle transactions spares a session that has committed", () =>
  run(async () => {
    const client = await holding(1, { idle_in_transaction_session_timeout: 60_000 });
    await sleep(120_000, await client.query("COMMIT"));
    await client.query("SELECT 1");
  }));

test("each seed has the database's settings from setup, and none from the test's queries", () => {
  const setup = `CREATE SCHEMA "my shop"; SET search_path = "my shop", public; ${ACCOUNTS};
    DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET search_path FROM CURRENT', current_database()); END $$`;
  const body = async ({ postgres }) => {
    await holding(1);
    assert.equal(await total(postgres), 200);
    await postgres.query("CREATE TEMP TABLE IF NOT EXISTS accounts (); SET search_path = public; SET ROLE pg_monitor");
    assert.equal(await total(postgres), 200);
  };
  return run(body, { postgres: { url, setup } });
});

test("a login that the server refuses is an error of the client", () =>
  run(() => assert.rejects(connect({ options: "-c work_mem=plenty" }), { code: "22023" })));

test("a connection can ask for a role with fewer rights", () =>
  run(async ({ postgres }) => {
    const connectionString = `${postgres.url}?options=-crole=pg_monitor`;
    await assert.rejects(holding(1, { connectionString }), { code: "42501" });
  }));

test("with a role that has only CREATEDB, a host cannot drop another database", async (t) => {
  await real("CREATE ROLE confined LOGIN PASSWORD 'secret' CREATEDB");
  await real("CREATE DATABASE precious");
  t.after(() => Promise.all([real("DROP ROLE confined"), real("DROP DATABASE precious")]));
  const login = Object.assign(new URL(url), { username: "confined", password: "secret" });
  const body = async () => assert.rejects((await connect()).query("DROP DATABASE precious"), { code: "42501" });
  await run(body, { postgres: { url: login.href, clock: "real" } });
});

test("a waiting statement still commits after its client has crashed", () =>
  run(async ({ host, postgres }) => {
    const holder = await holding(1);
    const waiter = host("waiter", async () => (await connect()).query(add(1, 10)));
    await sleep(1000).then(waiter.crash);
    await sleep(1000).then(() => holder.query("ROLLBACK"));
    assert.equal(await total(postgres), 210);
  }));

test("notifications, cursors, pipelines, COPY and cancellation work", () =>
  run(async ({ postgres }) => {
    const client = await connect();
    await client.query("LISTEN news");
    await Promise.all([once(client, "notification"), postgres.query("NOTIFY news")]);
    const stream = (text) => client.query(new QueryStream(text, [], { batchSize: 1 })).toArray();
    await assert.rejects(stream("TABLE missing"), { code: "42P01" });
    assert.equal((await stream("TABLE accounts")).length, 2);

    const sql = postgresJs(postgres.url, { max: 1, ssl: "prefer" });
    const results = await Promise.allSettled([1, 0, 1].map((n) => sql`SELECT 1 / ${n}::int`));
    assert.deepEqual(
      results.map(({ reason }) => reason?.code),
      [undefined, "22012", undefined],
    );
    await once((await sql`COPY accounts (cents) FROM STDIN`.writable()).end("5\n"), "finish");
    assert.equal(await total(postgres), 205);
    await holding(1);
    const waiting = sql.unsafe(add(1, 1)).execute();
    setTimeout(() => waiting.cancel(), 1000);
    await assert.rejects(waiting, { code: "57014" });
  }));

test("a wrong address or setup gets a clear error", async () => {
  const rejects = (postgres, error) =>
    assert.rejects(
      run(() => {}, { postgres }),
      error,
    );
  await rejects({ url: undefined }, /needs a url/);
  await rejects({ url, setpu: "" }, /did you mean setup/);
  await rejects({ url: "postgres://127.0.0.1:1/a" }, /cannot create a database on PostgreSQL at 127.0.0.1:1/);
  await rejects({ url, setup: "CREATE TABEL a" }, /syntax error/);
});

test("values that the server generates cause no warning", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  await run(async () => (await connect()).query("SELECT now(), gen_random_uuid()"));
  assert.equal(mock.callCount(), 0);
});

test("a seed that passes once and fails later, as with a hot row, is not blamed on the test's state", async () => {
  let runs = 0;
  await assert.rejects(
    run(() => assert.ok(++runs === 1, "boom")),
    ({ message }) => message.includes("boom") && !message.includes("left something behind"),
  );
});
