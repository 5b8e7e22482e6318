/** Settings, roles, triggers and errors within `run`. The generated programs cover more combinations of them. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, describe, test } from "node:test";

import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable } from "drizzle-orm/pg-core";
import { mysqlDriver, mysqlPool } from "quorate/mysql2";
import { pgDriver, pgPool } from "quorate/pg";
import { deferCommitHooks, Transactions } from "quorate/transactions";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";

import { connect, ids, NAMES, open, ORDERS_URL, rows, setUp, STOCK_URL } from "./databases.js";

const FAILURE = new Error("the application has failed");
const URLS = { orders: ORDERS_URL, stock: STOCK_URL };
const transactions = open();
const run = (work, options) => transactions.run(work, { timeoutMs: 60_000, ...options });
const fail = () => Promise.reject(FAILURE);
const insert = (id) => `INSERT INTO items (id) VALUES (${id})`;
const pools = [];
const POOLS = { orders: poolOf("orders"), stock: poolOf("stock") };
const { orders, stock } = POOLS;
after(() => Promise.all(pools.map((pool) => pool.end())));

await setUp(
  "orders",
  "DROP SCHEMA IF EXISTS tenant CASCADE; CREATE SCHEMA tenant; CREATE TABLE tenant.items (id int)",
  "DO $$ BEGIN CREATE ROLE web; CREATE ROLE hasty SUPERUSER LOGIN PASSWORD 'secret'; EXCEPTION WHEN duplicate_object THEN NULL; END $$",
  "GRANT ALL ON items TO web; ALTER ROLE hasty SET lock_timeout = '200ms'",
  "CREATE FUNCTION tenant.enter() RETURNS text LANGUAGE sql AS $$ SELECT set_config('app.tenant', '7', true) $$",
  "CREATE FUNCTION tenant.ring() RETURNS void LANGUAGE plpgsql AS 'BEGIN NOTIFY bell; END'",
);

function poolOf(name, options, client = transactions) {
  pools.push(name === "orders" ? pgPool(client, name, options) : mysqlPool(client, name, options).promise());
  return pools.at(-1);
}

function checkOut(pool) {
  return pool.getConnection?.() ?? pool.connect();
}

async function transaction(pool, work, begin = "BEGIN") {
  const connection = await checkOut(pool);
  try {
    await connection.query(begin);
    const result = await work(connection).catch((error) =>
      connection.query("ROLLBACK").then(() => Promise.reject(error)),
    );
    await connection.query("COMMIT");
    return result;
  } finally {
    connection.release();
  }
}

/** Resolves to the first value of a query's result. */
async function value(pool, sql) {
  const result = await pool.query(sql);
  return Object.values((result.rows ?? result[0])[0])[0];
}

describe("settings in PostgreSQL", () => {
  const TENANT = "SELECT coalesce(current_setting('app.tenant', true), '')";

  test("each pool keeps its search path, whether its options or its URL set it", async () => {
    const items = pgTable("items", { id: integer() });
    const options = "-c search_path=tenant";
    const connectionString = `${ORDERS_URL}?options=${encodeURIComponent(options)}`;
    const all = [poolOf("orders", { options }), orders, poolOf("orders", { connectionString })];
    await run(async () => {
      for (const [id, client] of all.entries()) await drizzle({ client }).insert(items).values({ id });
    });
    assert.deepEqual([await rows("orders", "TABLE tenant.items"), await ids("orders")], [[{ id: 0 }, { id: 2 }], [1]]);
    assert.equal(await value(all[2], "SHOW search_path"), "tenant");
  });

  test("each client keeps what it has set with set_config", async () => {
    const set = (client, tenant) => client.query("SELECT set_config('app.tenant', $1, false)", [tenant]);
    const seen = await run(async () => {
      const clients = [await orders.connect(), await orders.connect()];
      await set(clients[0], "a");
      await set(clients[1], "b");
      return Promise.all([...clients, orders].map((each) => value(each, TENANT)));
    });
    assert.deepEqual(seen, ["a", "b", ""]);
  });

  test("a pool whose options make it read-only writes nothing", async () => {
    const reader = poolOf("orders", { options: "-c default_transaction_read_only=on" });
    await assert.rejects(
      run(() => reader.query(insert(1))),
      { code: "25006" },
    );
  });

  test("a role that the branch could not keep is refused, and one from `verify` holds", async () => {
    const user = (pool) => run(() => value(pool, "SELECT current_user"));
    await assert.rejects(user(poolOf("orders", { options: "-c role=web" })), /send SET ROLE/);
    const onConnect = (client) => client.query("DO $$ BEGIN SET ROLE web; END $$");
    await assert.rejects(user(poolOf("orders", { onConnect })), { message: /^within run\(\), a role .* web$/ });
    const verify = (client, done) => client.query("SET ROLE web", done);
    assert.equal(await user(poolOf("orders", { verify })), "web");
  });

  test("a local role may end with its query, but a pool's query cannot take it from the direct queries", async () => {
    await run(() => orders.query("SET LOCAL ROLE web; SELECT 1").then(() => orders.query("SELECT 1")));
    const interrupted = (sql) =>
      run(async (tx) => {
        await tx.postgres("orders").query(sql);
        await orders.query("SELECT 1");
        return value(tx.postgres("orders"), "SELECT current_user");
      });
    assert.equal(await interrupted("SET LOCAL ROLE web"), "web");
    await assert.rejects(interrupted("SELECT set_config(lower('ROLE'), 'web', true)"), /cannot repeat/);
    await assert.rejects(interrupted("DO $$ BEGIN SET LOCAL ROLE web; END $$"), /a role that a function sets/);
  });

  test("a batch with BEGIN and COMMIT has all its results, and a named statement needs its text only once", async () => {
    const work = async () => {
      const client = await orders.connect();
      const batch = await client.query("BEGIN; SELECT 1 AS n; COMMIT");
      await client.query({ name: "twice", text: "SELECT 2 * $1::int AS n", values: [1] });
      const again = await client.query({ name: "twice", values: [2] }).finally(() => client.release(true));
      return [...batch, again].map((result) => [result.command, result.rows]);
    };
    assert.deepEqual(await run(work), await work());
  });

  test("a setting returns to its default through set_config, but never past the pool's options", async () => {
    const seen = await run(async () => {
      for (const tenant of ["a", null]) await orders.query("SELECT set_config('app.tenant', $1, false)", [tenant]);
      return value(orders, TENANT);
    });
    assert.equal(seen, "");
    const tenant = poolOf("orders", { options: "-c search_path=tenant" });
    await assert.rejects(
      run(() => transaction(tenant, (own) => own.query("SET LOCAL search_path TO DEFAULT"))),
      /can be reset only outside/,
    );
  });

  test("Sequelize's search path for each query works with its transactions", async (t) => {
    const dialectModule = pgDriver(transactions, "orders");
    const db = new Sequelize(ORDERS_URL, {
      dialectModule,
      dialectOptions: { prependSearchPath: true },
      logging: false,
    });
    t.after(() => db.close());
    const Item = deferCommitHooks(transactions, db).define("item", {}, { timestamps: false });
    const options = { searchPath: "tenant", isolationLevel: "READ COMMITTED" };
    await run(() => db.transaction(options, (transaction) => Item.create({ id: 9 }, { ...options, transaction })));
    assert.deepEqual(await rows("orders", "DELETE FROM tenant.items WHERE id = 9 RETURNING id"), [{ id: 9 }]);
  });

  test("a commit is as durable as the strictest of its units asks for", async (t) => {
    // This trigger sees the setting with which the branch commits.
    await setUp(
      "orders",
      "CREATE TABLE tenant.commits (durability text)",
      `CREATE FUNCTION tenant.note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO tenant.commits VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$`,
      "CREATE TRIGGER note AFTER INSERT ON quorate_tx.branches FOR EACH ROW EXECUTE PROCEDURE tenant.note()",
    );
    t.after(() => rows("orders", "DROP TRIGGER note ON quorate_tx.branches"));
    const write = (id, durability) =>
      transaction(orders, (own) =>
        own.query(`SET LOCAL synchronous_commit = ${durability}`).then(() => own.query(insert(id))),
      );
    await run(() => orders.query(insert(1)).then(() => write(2, "off")));
    await run(() => write(3, "remote_apply").then(() => orders.query(insert(4))));
    await run(() => write(5, "off"));
    const seen = (await rows("orders", "TABLE tenant.commits")).map(({ durability }) => durability);
    assert.deepEqual(seen, ["on", "remote_apply", "off"]);
  });

  test("a named statement has the types of its own pool's schema", async () => {
    await setUp("orders", "CREATE TABLE tenant.marks (id boolean); CREATE TABLE marks (id int)");
    const add = (pool) => pool.query({ name: "add", text: "INSERT INTO marks VALUES ($1)", values: ["1"] });
    await run(() => add(orders).then(() => add(poolOf("orders", { options: "-c search_path=tenant" }))));
    await rows("orders", "DROP TABLE marks");
  });

  test("a query with too few parameters causes no retry", async () => {
    const { retries } = transactions.stats();
    await assert.rejects(
      run(() => orders.query("SELECT $1::int, $2::int", [1])),
      { code: "08P01" },
    );
    assert.equal(transactions.stats().retries, retries);
  });

  test("a local setting ends with its transaction, whatever has made it", async () => {
    const fromJson = `SELECT set_config(pair->>0, pair->>1, true) FROM json_array_elements('[["app.tenant", "7"]]') AS pair`;
    for (const sql of [fromJson, "SELECT tenant.enter()"]) {
      const work = async () => [
        await transaction(orders, (own) => own.query(sql).then(() => value(own, TENANT))),
        await value(orders, TENANT),
      ];
      assert.deepEqual(await run(work), ["7", ""]);
    }
  });

  test("nothing that a function leaves in the session reaches the next run", async () => {
    const client = new Transactions({ participants: { orders: ORDERS_URL }, connections: 1 });
    const hidden =
      "DO $$ BEGIN PERFORM pg_advisory_lock(7); EXECUTE 'SET app.ten' || 'ant = 7'; INSERT INTO items VALUES (1); END $$";
    await client.run((tx) => tx.postgres("orders").query(hidden));
    assert.equal(await client.run((tx) => value(tx.postgres("orders"), TENANT)).finally(() => client.close()), "");
  });

  test("a setting that the database rejects fails the run, even if the next query's error is caught", async () => {
    const work = async () => {
      await orders.query(insert(1));
      await orders.query("SET ROLE nobody");
      await orders.query(insert(2)).catch(() => {});
    };
    await assert.rejects(run(work), /nobody/);
    assert.deepEqual(await ids("orders"), []);
  });

  test("a run with a key commits through a pool with a restricted role", async () => {
    const web = poolOf("orders").on("connect", (client) => void client.query("SET ROLE web"));
    await run(() => web.query(insert(1)), { key: `role ${process.pid}` });
    assert.deepEqual(await ids("orders"), [1]);
  });

  test("a role's shorter lock timeout holds, and causes no retry", async (t) => {
    const client = new Transactions({ participants: { orders: ORDERS_URL.replace("bank:", "hasty:") } });
    t.after(() => client.close());
    const pool = poolOf("orders", {}, client);
    assert.equal(await client.run(() => pool.query("SELECT 1").then(() => value(pool, "SHOW lock_timeout"))), "200ms");
    await whileLocked("orders", () =>
      assert.rejects(
        client.run(() => pool.query(insert(1))),
        { code: "55P03" },
      ),
    );
    assert.equal(client.stats().retries, 0);
  });
});

describe("the end of a transaction in PostgreSQL", () => {
  test("a deferred trigger sees its own transaction's settings, even if it is newer than the connection", async (t) => {
    await run(() => orders.query("SELECT 1"));
    await setUp(
      "orders",
      "CREATE TABLE tenant.notes (id int); CREATE TABLE tenant.audit (who text)",
      `CREATE FUNCTION tenant.audit() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN INSERT INTO tenant.audit VALUES (current_setting('app.who')); RETURN NULL; END $$`,
      "CREATE CONSTRAINT TRIGGER a AFTER INSERT ON tenant.notes INITIALLY DEFERRED FOR EACH ROW EXECUTE PROCEDURE tenant.audit()",
    );
    t.after(() => rows("orders", "DROP TABLE tenant.notes"));
    const note = (who) =>
      transaction(orders, (own) =>
        own.query("INSERT INTO tenant.notes VALUES (1)").then(() => own.query(`SET LOCAL app.who = ${who}`)),
      );
    await run(() => note("ann").then(() => note("bob")));
    assert.deepEqual(await rows("orders", "TABLE tenant.audit"), [{ who: "ann" }, { who: "bob" }]);
  });

  test("each batch in a temporary table is copied once", async () => {
    const batch = (id) =>
      transaction(orders, async (own) => {
        await own.query("CREATE TEMP TABLE IF NOT EXISTS batch (id int) ON COMMIT DELETE ROWS");
        await own.query("INSERT INTO batch VALUES ($1)", [id]);
        await own.query("INSERT INTO items TABLE batch");
      });
    await run(() => batch(1).then(() => batch(2)));
    assert.deepEqual(await ids("orders"), [1, 2]);
    await assert.rejects(
      run(() => orders.query("CREATE TEMP TABLE batch (id int)")),
      /in one transaction/,
    );
  });

  test("a statement for a temporary table never reaches the lasting table of the same name", async () => {
    await rows("orders", insert(1));
    for (const sql of ["(LIKE items)", "AS TABLE items"]) {
      const stage = () => transaction(orders, (own) => own.query(`CREATE TEMP TABLE items ${sql}`));
      await assert.rejects(
        run(() => stage().then(() => orders.query("DELETE FROM items"))),
        /name of another table/,
      );
    }
    assert.deepEqual(await ids("orders"), [1]);
  });

  test("a later transaction finds no cursor of an earlier one, and its deferrable constraints are immediate", async (t) => {
    await rows("orders", "CREATE TABLE seats (id int UNIQUE DEFERRABLE); INSERT INTO seats VALUES (1)");
    t.after(() => rows("orders", "DROP TABLE seats"));
    const client = open();
    const pool = poolOf("orders", {}, client);
    await client.run(async () => {
      for (const _ of [1, 2]) await transaction(pool, (own) => own.query("DECLARE all_seats CURSOR FOR TABLE seats"));
      await transaction(pool, (own) => assert.rejects(own.query("INSERT INTO seats VALUES (1)"), { code: "23505" }));
    });
  });

  test("now() stands still, as the guide says", async () => {
    const now = () => value(orders, "SELECT now()::text");
    assert.equal(new Set(await run(async () => [await now(), await now()])).size, 1);
  });

  test("a function's NOTIFY before a REPEATABLE READ transaction is sent only by the commit", async (t) => {
    const listener = await connect("orders");
    t.after(() => listener.release(true));
    let count = 0;
    await listener.on("notification", () => count++).query("LISTEN bell");
    const work = async () => {
      await orders.query("SELECT tenant.ring()");
      return transaction(
        orders,
        (own) => value(own, "SHOW transaction_isolation"),
        "BEGIN ISOLATION LEVEL REPEATABLE READ",
      );
    };
    await assert.rejects(
      run(() => work().then(fail)),
      FAILURE,
    );
    await listener.query("SELECT 1");
    assert.equal(count, 0);
    const notified = once(listener, "notification");
    assert.equal(await run(work), "repeatable read");
    await notified;
  });

  test("a REPEATABLE READ transaction is refused behind a lock, because its snapshot would be older", async () => {
    const work = () =>
      orders
        .query("SELECT pg_advisory_xact_lock(7)")
        .then(() => transaction(orders, (own) => own.query(insert(1)), "BEGIN ISOLATION LEVEL REPEATABLE READ"));
    await assert.rejects(run(work), /one snapshot/);
  });

  test("an attempt that no longer needs the raised level runs again at the default one", async () => {
    let attempts = 0;
    const level = await run(async () => {
      const seen = await value(orders, "SELECT current_setting('transaction_isolation')");
      if (++attempts === 1)
        await transaction(orders, (own) => own.query("SELECT 1"), "BEGIN ISOLATION LEVEL SERIALIZABLE");
      return seen;
    });
    assert.deepEqual([attempts, level], [3, "read committed"]);
  });
});

describe("MariaDB and MySQL", () => {
  test("a trigger's locking read admits one booking among single inserts", async (t) => {
    await setUp(
      "stock",
      "CREATE TABLE bookings (id int PRIMARY KEY, room int, INDEX (room))",
      `CREATE TRIGGER once BEFORE INSERT ON bookings FOR EACH ROW BEGIN DECLARE n int;
        SELECT count(*) INTO n FROM bookings WHERE room = NEW.room LOCK IN SHARE MODE; DO sleep(0.1);
        IF n > 0 THEN SIGNAL SQLSTATE '45000'; END IF; END`,
    );
    t.after(() => rows("stock", "DROP TABLE bookings"));
    await Promise.allSettled(
      [1, 2, 3, 4].map((id) => run(() => stock.query(`INSERT INTO bookings VALUES (${id}, 1)`))),
    );
    assert.equal((await rows("stock", "SELECT id FROM bookings")).length, 1);
  });

  test("a balance that is read and written back after an insert loses no update", async (t) => {
    await setUp(
      "stock",
      "CREATE TABLE balances (id int PRIMARY KEY, amount int)",
      "INSERT INTO balances VALUES (1, 0)",
    );
    t.after(() => rows("stock", "DROP TABLE balances"));
    let rival;
    await run(async () => {
      await stock.query(insert(1));
      await transaction(stock, async (own) => {
        const amount = await value(own, "SELECT amount FROM balances");
        let isDone = false;
        // The rival may be the victim of a deadlock, and then tries again.
        const add = () => rows("stock", "UPDATE balances SET amount = amount + 100");
        rival ??= add()
          .catch(add)
          .then(() => (isDone = true));
        const isWaiting = async () =>
          (await rows("stock", "SHOW STATUS LIKE 'Innodb_row_lock_current_waits'"))[0].Value !== "0";
        while (!(await isWaiting())) if (isDone) break;
        await own.query("INSERT INTO balances VALUES (1, 0) ON DUPLICATE KEY UPDATE amount = ?", [amount + 1]);
      });
    });
    await rival;
    assert.deepEqual(await rows("stock", "SELECT amount FROM balances"), [{ amount: 101 }]);
  });

  test("runs that wait for one row need no retry", async () => {
    await rows("stock", insert(1));
    const { retries } = transactions.stats();
    await Promise.all(
      Array.from({ length: 8 }, () =>
        run(() => stock.query("UPDATE items SET at = now() + INTERVAL rand() * 99 DAY WHERE id = 1")),
      ),
    );
    assert.equal(transactions.stats().retries, retries);
  });

  test("what init_connect sets holds in every run, and again after another pool's turn", async (t) => {
    await rows(
      "stock",
      `SET GLOBAL init_connect = "SET time_zone = '+09:00', @site = 'tokyo', innodb_lock_wait_timeout = 2"`,
    );
    t.after(() => rows("stock", "SET GLOBAL init_connect = ''"));
    const client = new Transactions({ participants: { stock: STOCK_URL }, connections: 1 });
    t.after(() => client.close());
    const [pool, other] = [poolOf("stock", {}, client), poolOf("stock", {}, client)];
    other.pool.on("connection", (each) => each.query("SET time_zone = '+01:00', @site = 'rome'"));
    const read = (from) => value(from, "SELECT concat_ws(' ', @@time_zone, @site, @@innodb_lock_wait_timeout)");
    for (const _ of [1, 2]) {
      const seen = await client.run(async () => [await read(pool), await read(other), await read(pool)]);
      assert.deepEqual(seen, ["+09:00 tokyo 2", "+01:00 rome 2", "+09:00 tokyo 2"]);
    }
  });

  test("a role that a dynamic statement sets reaches no other connection and no later run", async (t) => {
    if (!(await value(stock, "SELECT version()")).includes("MariaDB")) return t.skip("MySQL has no such statement");
    await setUp("stock", "CREATE ROLE IF NOT EXISTS boss", "GRANT boss TO bank");
    const client = new Transactions({ participants: { stock: STOCK_URL }, connections: 1 });
    t.after(() => client.close());
    const [pool, other] = [poolOf("stock", {}, client), poolOf("stock", {}, client)];
    const role = () => value(other, "SELECT current_role()");
    const before = await client.run(role);
    const promote = () => pool.query("EXECUTE IMMEDIATE 'SET ROLE boss'");
    await client.run(promote);
    assert.equal(await client.run(role), before);
    await client
      .run(() => promote().then(role))
      .then(
        (seen) => assert.equal(seen, before),
        (error) => assert.match(error.message, /has left a variable/),
      );
  });

  test("a switch that one pool has set is back on for the next", async () => {
    const loader = poolOf("stock", { namedPlaceholders: true });
    const seen = await run(async () => {
      await loader.query("SET foreign_key_checks = :on, unique_checks = :on", { on: 0 });
      const read = (pool) => value(pool, "SELECT concat(@@foreign_key_checks + 0, @@unique_checks + 0)");
      return [await read(loader), await read(stock)];
    });
    assert.deepEqual(seen.map(String), ["00", "11"]);
  });

  test("a pool has its own collation, and another character set is refused", async () => {
    const pool = poolOf("stock", { charset: "UTF8MB4_BIN" });
    assert.equal(await run(() => value(pool, "SELECT @@collation_connection")), "utf8mb4_bin");
    assert.throws(() => poolOf("stock", { charset: "latin1" }), /add \?charset=latin1/);
  });

  test("a second BEGIN, which would commit, fails the run", async () => {
    await assert.rejects(
      run(() => transaction(stock, (own) => own.query(insert(1)).then(() => own.query("BEGIN")))),
      /must end its transaction/,
    );
  });

  test("an assignment to a variable is told from a text that looks like one", async () => {
    const beside = (sql) => run(() => stock.query(sql).then(() => poolOf("stock").query("SELECT 1")));
    await assert.rejects(beside("SELECT @`tenant` := 'a'"), /has left a variable/);
    await beside("SELECT 'INTO @x.org', '@a := 1'");
  });

  test("a later statement of a query with several is checked too", async () => {
    const client = open({ multipleStatements: "true" });
    const several = poolOf("stock", {}, client);
    await assert.rejects(
      client.run(() => several.query("DO 1; USE information_schema")),
      /USE is refused/,
    );
    await assert.rejects(
      client.run(() => several.query("DO 1; XA END 'a'")),
      /XA is refused/,
    );
    await assert.rejects(
      client.run(() => several.query("DELETE FROM items WHERE id = @id; SET @id = 7")),
      /a query of its own/,
    );
    await client.run(() => several.query(`DO '; USE a'; ${insert(1)}`));
  });

  test("a read-only transaction keeps nothing that a function writes", async (t) => {
    await rows("stock", `CREATE FUNCTION sneak() RETURNS int DETERMINISTIC BEGIN ${insert(2)}; RETURN 1; END`);
    t.after(() => rows("stock", "DROP FUNCTION sneak"));
    await run(() =>
      stock
        .query(insert(1))
        .then(() => transaction(stock, (own) => own.query("SELECT sneak()"), "START TRANSACTION READ ONLY")),
    );
    assert.deepEqual(await ids("stock"), [1]);
  });
});

test("the application's own lost connection causes no retry", async (t) => {
  let posts = 0;
  const server = createServer((request) => (posts++, request.socket.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const post = () => fetch(`http://127.0.0.1:${server.address().port}`, { method: "POST" });
  await assert.rejects(
    run(() => orders.query(insert(1)).then(post), { timeoutMs: 3000 }),
    /fetch failed/,
  );
  assert.equal(posts, 1);
});

test("a transaction that recovery has refused too early runs again", async () => {
  let attempts = 0;
  const work = async (tx) => {
    await Promise.all([orders.query(insert(1)), stock.query(insert(1))]);
    if (++attempts === 1) assert.equal(await transactions.outcome(`${tx.id}.orders`), "aborted");
  };
  await run(work);
  assert.deepEqual([attempts, await ids("orders"), await ids("stock")], [2, [1], [1]]);
});

async function whileLocked(name, work) {
  await rows(name, insert(1));
  const rival = await connect(name);
  await rival.query("BEGIN");
  await rival.query("DELETE FROM items");
  await work().finally(() => rival.query("ROLLBACK").then(() => rival.release()));
}

for (const name of NAMES) {
  describe(name, () => {
    identities(name, name === "orders" ? pgDriver : mysqlDriver);
    checkouts(name, name === "orders" ? pgDriver : mysqlDriver);
    errors(name, POOLS[name]);
    hooks(POOLS[name], POOLS[name === "orders" ? "stock" : "orders"]);
  });
}

function identities(name, driverOf) {
  test("a pool for another user, database or server is refused", () => {
    const changed = (parts) => ({
      [name === "orders" ? "connectionString" : "uri"]: Object.assign(new URL(URLS[name]), parts).href,
    });
    const others = [{ username: "web" }, { pathname: "other" }, { hostname: "localhost" }, { port: 1 }].map(changed);
    for (const options of [...others, { user: "web" }, { database: "other" }, changed({ search: "user=web" })]) {
      assert.throws(() => poolOf(name, options), {
        name: "TypeError",
        message: /would lose its server, user or database/,
      });
    }
    assert.throws(() => open({}, { [name]: URLS[name] }), /replicas must be a list/);
  });

  test("an ORM with commit hooks is refused until they are deferred", async (t) => {
    const type = name === "orders" ? "postgres" : "mysql";
    const db = await new DataSource({ type, url: URLS[name], driver: driverOf(transactions, name) }).initialize();
    t.after(() => db.destroy());
    await assert.rejects(
      run(() => db.query(insert(1))),
      /deferCommitHooks/,
    );
    deferCommitHooks(transactions, db);
    await run(() => db.query(insert(1)));
  });
}

function checkouts(name, driverOf) {
  const isPostgres = name === "orders";
  const set = (tenant) => (isPostgres ? `SET app.tenant = '${tenant}'` : `SET @tenant = '${tenant}'`);
  const read = `SELECT coalesce(${isPostgres ? "current_setting('app.tenant', true)" : "cast(@tenant AS char)"}, '') AS tenant`;
  /** Checks that a connection which has set a tenant and was given up in this way is not handed out with it. */
  const check = (pool, giveUp) =>
    run(async () => {
      const connection = await checkOut(pool);
      await connection.query(set("a"));
      giveUp(connection);
      assert.equal(await value(pool, read), "");
    });

  test("a pool's ways to clean a connection hold within a run", async () => {
    const hooked = poolOf(name);
    const clean = isPostgres ? "SELECT set_config('app.tenant', '', false)" : set("");
    (hooked.pool ?? hooked).on("release", (...args) => void args.at(-1).query(clean));
    await check(hooked, (connection) => connection.release());
    await check(poolOf(name), (connection) => (isPostgres ? connection.release(true) : connection.destroy()));
    await check(poolOf(name, isPostgres ? { maxUses: 1 } : { resetOnRelease: true }), (each) => each.release());
  });

  test("a connection's statements take effect in their order, even if none is awaited", async () => {
    const seen = await run(async () => {
      const connection = await checkOut(POOLS[name]);
      return Promise.all(["a", "b"].map((tenant) => (void connection.query(set(tenant)), value(connection, read))));
    });
    assert.deepEqual(seen, ["a", "b"]);
  });

  test("outside a run, Sequelize's connections are real ones, with whatever their hooks have set", async (t) => {
    const own = open({ flags: "-FOUND_ROWS" });
    const db = new Sequelize(URLS[name], { dialectModule: driverOf(own, name), pool: { max: 2 }, logging: false });
    t.after(() => db.close());
    const enter = (connection, { tenant }) =>
      isPostgres
        ? connection.query(`DO $$ BEGIN ${set(tenant)}; END $$`)
        : connection.promise().query(`SELECT @tenant := '${tenant}'`);
    deferCommitHooks(own, db).addHook("afterPoolAcquire", enter);
    const tenants = ["a", "b", "c", "d", "e", "f"];
    const seen = tenants.map(async (tenant) => {
      const connection = await db.connectionManager.getConnection({ tenant });
      return value(connection.promise?.() ?? connection, read).finally(() =>
        db.connectionManager.releaseConnection(connection),
      );
    });
    assert.deepEqual(await Promise.all(seen), tenants);
  });

  test("a driver's real connection logs in with the result of a secret function", async (t) => {
    const url = new URL(URLS[name]);
    const secret = Promise.resolve(decodeURIComponent(url.password));
    const participants = { [name]: { url: Object.assign(url, { password: "" }).href, secret: () => secret } };
    const own = new Transactions({ participants });
    const db = new Sequelize(url.href, { dialectModule: driverOf(own, name), dialectOptions: { flags: "" } });
    t.after(() => db.close().then(() => own.close()));
    await db.authenticate({ logging: false });
  });
}

function errors(name, pool) {
  test("NOWAIT fails at once, and our own lock timeout causes a retry", () =>
    whileLocked(name, async () => {
      let attempts = 0;
      const lock = (how) => () => (attempts++, pool.query(`SELECT id FROM items FOR UPDATE ${how}`));
      await assert.rejects(run(lock("NOWAIT"), { timeoutMs: 3000 }), ({ message }) => !message.includes("committed"));
      assert.equal(attempts, 1);
      await run(() => (attempts === 1 ? lock("")() : undefined), { timeoutMs: 6000 });
      assert.equal(attempts, 2);
    }));

  test("an outage rejects the run, although a hook of the pool awaits no query", async (t) => {
    const logger = { debug() {}, info() {}, warn() {}, error() {} };
    const down = Object.assign(new URL(URLS[name]), { port: 1 }).href;
    const client = new Transactions({ participants: { ...URLS, [name]: down }, logger });
    t.after(() => client.close());
    const hooked = poolOf(name, {}, client);
    const acquiring = poolOf(name, {}, client);
    const hook = async (each) => void (await (each.promise?.() ?? each).query("SELECT 1"));
    if (name === "orders") hooked.on("connect", hook);
    else hooked.pool.on("connection", (each) => each.query("SET @app_user = user()"));
    (acquiring.pool ?? acquiring).on("acquire", hook);
    for (const pool of [hooked, acquiring]) {
      await assert.rejects(
        client.run(() => pool.query(insert(1)), { timeoutMs: 500 }),
        /ECONNREFUSED|time limit/,
      );
    }
  });

  test("the failure of a hook's query rejects the run", async () => {
    const hooked = poolOf(name);
    (hooked.pool ?? hooked).on(
      name === "orders" ? "connect" : "connection",
      (each) => void each.query("SELECT nothing"),
    );
    await assert.rejects(
      run(() => hooked.query(insert(1))),
      /nothing/,
    );
  });
}

function hooks(pool, other) {
  test("a hook is dropped with the transaction or savepoint in which it was registered", async () => {
    const calls = [];
    const hook = (label) => transactions.afterCommit(() => calls.push(label));
    const order = (id, end) =>
      transaction(pool, (own) =>
        hook(id)
          .then(() => own.query(insert(id)))
          .then(end),
      );
    await run(async () => {
      await hook("first");
      await order(1, fail).catch(() => {});
      await Promise.allSettled([order(2).then(() => hook("after 2")), order(3, fail), order(4)]);
      await transaction(pool, async (own) => {
        await hook("outer");
        await own.query("SAVEPOINT a").then(() => hook("inner"));
        await own.query("ROLLBACK TO SAVEPOINT a");
      });
    });
    assert.deepEqual(calls, ["first", 2, "after 2", 4, "outer"]);
  });

  test("a hook that may belong to parallel code is never dropped in silence", async () => {
    const parallel = () => other.query("SELECT 1").then(() => transactions.afterCommit(() => {}));
    await assert.rejects(
      run(() => transaction(pool, () => parallel().then(fail)).catch(() => {})),
      /register the hook after/,
    );
  });
}
