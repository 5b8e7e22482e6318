/** What `run` refuses to enlist, and what it leaves on the application's connections. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { drizzle } from "drizzle-orm/node-postgres";
import knex from "knex";
import mysql from "mysql2/promise";
import pg from "pg";
import QueryStream from "pg-query-stream";
import { fromDrizzle, fromKnex, fromMysql2, fromPg, fromSequelize, fromTypeOrm } from "quorate/transactions";
import { schemaStatements } from "quorate/schema";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";

import {
  ANY_ORDER,
  assertItems,
  connect,
  fail,
  FAILURE,
  NAMES,
  open,
  ORDERS_URL,
  range,
  rows,
  setUp,
  SLEEP,
  STOCK_ADMIN_URL,
  STOCK_URL,
} from "./databases.js";

const insert = (id) => `INSERT INTO items (id) VALUES (${id})`;
const both = (tx, id) => Promise.all(NAMES.map((name) => tx[name].query(insert(id))));
const changed = (url, parts) => Object.assign(new URL(url), parts).href;
const CLERK_URL = changed(ORDERS_URL, { username: "clerk" });
await setUp(
  "orders",
  `CREATE ROLE web; CREATE ROLE clerk LOGIN PASSWORD '${new URL(ORDERS_URL).password}' IN ROLE web; GRANT ALL ON items TO web`,
  ...schemaStatements("transactions", ORDERS_URL, { grant: "clerk" }),
);

/** Makes pools with one connection each, so that the test sees the sessions that its runs have used. */
function single(t, { orders: forOrders, stock: forStock, url } = {}) {
  const orders = new pg.Pool({ connectionString: ORDERS_URL, max: 1, ...forOrders });
  const stock = mysql.createPool({ uri: STOCK_URL, connectionLimit: 1, ...forStock });
  t.after(() => Promise.all([orders.end(), stock.end()]));
  const orms = { orders: fromPg(orders), stock: fromMysql2(stock) };
  const transactions = open(orms, {}, { orders: url });
  return {
    orders,
    stock,
    transactions,
    run: (work, { last, ...options } = {}) =>
      (last ? open(orms, { last }, { orders: url }) : transactions).run(work, { timeoutMs: 60_000, ...options }),
  };
}

test("a pool for another database, or for a role that recovery lacks, is refused before the function runs", async (t) => {
  for (const [options, message] of [
    [
      { orders: { connectionString: changed(ORDERS_URL, { pathname: "postgres" }) } },
      /orders: the pool .* another database/,
    ],
    [{ stock: { uri: changed(STOCK_URL, { pathname: "information_schema" }) } }, /stock: the pool .* another database/],
    [{ url: CLERK_URL }, /logs in as bank/],
  ]) {
    const { run, transactions } = single(t, options);
    for (const _ of range(2)) await assert.rejects(run(assert.fail), message);
    assert.equal(transactions.stats().retries, 0);
  }
  await assert.rejects(open({ stock: fromPg(single(t).orders) }).run(assert.fail), /another database/);
});

test("an ORM that sends no BEGIN through the enlisted pool is refused before the function runs", async (t) => {
  const [orm, other] = [fromPg(single(t).orders), drizzle({ client: single(t).orders })];
  for (const transact of [(work) => other.transaction(work), (work) => work(other), async () => {}]) {
    await assert.rejects(
      open({ orders: orm.openWith(transact) }).run(assert.fail),
      /orders: its ORM has begun no transaction/,
    );
  }
});

test("what is no pool, and options that cannot take effect, are mistakes of the caller", async (t) => {
  const { orders, stock, run } = single(t);
  assert.throws(() => fromPg(new pg.Client()), /has found no pool/);
  assert.throws(() => fromMysql2(stock.pool), /mysql2\/promise/);
  await drizzle({ client: orders }).transaction(async (tx) =>
    assert.throws(() => fromDrizzle(tx), /an open transaction/),
  );
  await knex({ client: "pg", connectionPool: orders }).transaction(async (trx) =>
    assert.throws(() => fromKnex(trx), TypeError),
  );
  assert.throws(() => open({ orders }), /such as fromDrizzle/);
  const early = open({ orders: fromTypeOrm(new DataSource({ type: "postgres" })) });
  await assert.rejects(early.run(assert.fail), { name: "TypeError", message: /initialized/ });
  for (const options of [
    { using: "stock" },
    { using: ["stokc"] },
    { using: [], with: { stock: {} } },
    { with: { stock: { level: 1 } } },
  ]) {
    await assert.rejects(run(assert.fail, options), TypeError);
  }
  await assert.rejects(run(assert.fail, { with: { orders: { isolationLevel: "; DROP" } } }), RangeError);
});

test("a session keeps its role, settings and prepared statements, and gets none of ours", async (t) => {
  const { orders, stock, run } = single(t, { orders: { connectionString: CLERK_URL }, url: CLERK_URL });
  await orders.query("SET ROLE web; SET work_mem = 77; PREPARE mine AS SELECT 1");
  await stock.query("SET time_zone = '+09:00', autocommit = 0, wait_timeout = 777, @mine = 1");
  const state = async () => [
    (
      await orders.query(
        "SELECT pg_backend_pid(), current_user, array(SELECT setting FROM pg_settings) AS settings, array(SELECT name FROM pg_prepared_statements)",
      )
    ).rows,
    (
      await stock.query(
        "SELECT connection_id(), @mine, @@time_zone, @@autocommit, @@wait_timeout, @@innodb_lock_wait_timeout, RELEASE_ALL_LOCKS()",
      )
    )[0],
  ];
  const before = await state();
  const work = async (tx, id) => {
    await both(tx, id);
    assert.deepEqual((await tx.orders.query("SELECT current_user")).rows, [{ current_user: "web" }]);
  };
  const all = [{ isolation: "serializable" }, {}, { key: "as web" }, { key: "as web again", last: "orders" }];
  for (const [id, options] of all.entries()) {
    await assert.rejects(
      run((tx) => work(tx, id).then(fail), options),
      FAILURE,
    );
    await run((tx) => work(tx, id), options);
    await run(async () => {}, options);
    await assertItems(range(id + 1));
    assert.deepEqual(await state(), before);
  }
});

test("a session's stricter lock timeout holds, and a laxer one is shortened", async (t) => {
  const { orders, stock, run } = single(t);
  const read = async (tx) => [
    (await tx.orders.query("SELECT setting::int / 1000 AS s FROM pg_settings WHERE name = 'lock_timeout'")).rows[0].s,
    (await tx.stock.query("SELECT @@innodb_lock_wait_timeout AS s"))[0][0].s,
  ];
  assert.ok((await run(read, { retry: true })).every((seconds) => seconds > 2 && seconds <= 30));
  await Promise.all([orders.query("SET lock_timeout = 2000"), stock.query("SET innodb_lock_wait_timeout = 2")]);
  assert.deepEqual(await run(read), [2, 2]);
});

test("the drivers' options do not disturb our statements, and prepared statements do not pile up", async (t) => {
  const stock = { namedPlaceholders: true, nestTables: true, typeCast: (field) => [field.string()] };
  const { run } = single(t, { orders: { pipeline: true }, stock });
  const count = () => rows("stock", "SHOW GLOBAL STATUS LIKE 'Prepared_stmt_count'");
  const before = await count();
  for (const [index, last] of NAMES.entries()) {
    const work = async (tx) => {
      await tx.orders.query({ name: "add", text: insert("$1") }, [index]);
      await new Promise((resolve) => tx.orders.query({ name: "add", values: [index + 2] }, resolve));
      for (const id of [index, index + 2]) await tx.stock.execute(insert(":id"), { id });
    };
    await run(work, { last, retry: true });
  }
  await assertItems(range(4));
  assert.deepEqual(await count(), before);
});

test("a stream that begins after the end is refused, and so is a statement that would outlive the run", async (t) => {
  const tx = await single(t).run((own) => assert.rejects(own.stock.prepare(insert(1)), /no prepare/).then(() => own));
  await assert.rejects(tx.orders.query(new QueryStream(insert(1))).toArray(), /has ended/);
  assert.throws(() => tx.stock.connection.query(insert(1)), /has ended/);
  await assertItems([]);
});

test("a connection that is lost before the ORM's BEGIN causes a retry", async (t) => {
  const { run, stock, transactions } = single(t);
  await run(async () => {});
  stock.once("acquire", ({ stream }) => (stream.write = () => stream.destroy()));
  await run((tx) => both(tx, 1), { with: { stock: { isolationLevel: "read committed" } } });
  assert.equal(transactions.stats().retries, 1);
});

test("an error that arrives together with the login does not end the process", async (t) => {
  const verify = (client, lend) => (lend(), client.emit("error", FAILURE));
  await single(t, { orders: { verify } }).run((tx) => both(tx, 1));
});

test("a connection of an unknown driver is refused, and returns to its pool", async (t) => {
  const { run, orders } = single(t);
  orders.on("connect", (client) => (client.getTransactionStatus = undefined));
  for (const _ of range(2)) await assert.rejects(run(assert.fail), /must use the driver pg/);
});

test("listeners of one run do not stay on the connection", async (t) => {
  const { run } = single(t);
  const listen = () => run(async ({ orders }) => orders.on("error", () => {}).listenerCount("error"));
  assert.equal(await listen(), await listen());
});

test("a connection that is released within its transaction never reaches the pool's next user", async (t) => {
  const pools = single(t);
  for (const name of NAMES) {
    const work = async (tx) => {
      await both(tx, 1);
      tx[name].release();
      await pools[name].query(insert(2));
    };
    await assert.rejects(pools.run(work), /has ended the transaction/);
  }
  await assertItems([2]);
});

test("a statement on which the driver has given up is cancelled with the run", async (t) => {
  const { run } = single(t);
  const hasty = { orders: { text: SLEEP.orders, query_timeout: 100 }, stock: { sql: SLEEP.stock, timeout: 100 } };
  for (const name of NAMES)
    await assert.rejects(
      run((tx) => both(tx, 1).then(() => tx[name].query(hasty[name]))),
      /timeout/,
    );
  await run((tx) => both(tx, 1));
});

test("a run takes its connections in the order of `participants`, whatever their names and `using`", async (t) => {
  const [pools, taken] = [single(t), []];
  for (const name of NAMES) pools[name].on("acquire", () => taken.push(name));
  const participants = {
    stock: { url: STOCK_URL, orm: fromMysql2(pools.stock), accept: ANY_ORDER },
    orders: { url: ORDERS_URL, orm: fromPg(pools.orders) },
  };
  await open({}, { participants }).run(async () => {}, { using: NAMES });
  assert.deepEqual(taken, ["stock", "orders"]);
});

test("a COMMIT with a tracer's comment is a vote too", async (t) => {
  const { orders, stock } = single(t);
  const traced = (take) => async (work) => {
    const connection = await take();
    await connection.query("BEGIN /*traceparent='00-1'*/");
    await work(connection);
    await connection.query("COMMIT /*traceparent='00-1'*/;");
  };
  await open({
    orders: fromPg(orders).openWith(traced(() => orders.connect())),
    stock: fromMysql2(stock).openWith(traced(() => stock.getConnection())),
  }).run((tx) => both(tx, 1));
  await assertItems([1]);
});

test("a socket that a run has opened does not put the callbacks of its later users into that run", async (t) => {
  const { orders, run, transactions } = single(t, { orders: { max: 2 } });
  const opened = Promise.withResolvers();
  const other = opened.promise.then(
    () =>
      new Promise((resolve) =>
        orders.query("SELECT 1", () =>
          resolve(transactions.run((tx) => tx.orders.query(insert(1)), { using: ["orders"] })),
        ),
      ),
  );
  await assert.rejects(
    run(() =>
      orders
        .query("SELECT 1")
        .then(opened.resolve)
        .then(() => other)
        .then(fail),
    ),
    FAILURE,
  );
  await assertItems([1], []);
});

test("a caller who waits for a run's connection is not called within that run", async (t) => {
  const { orders, run, transactions } = single(t);
  const hook = Promise.withResolvers();
  const onConnect = (_error, _client, release) => (release(), hook.resolve(transactions.afterCommit(() => {})));
  await assert.rejects(
    run(() => transactions.outside(() => orders.connect(onConnect)).then(fail)),
    FAILURE,
  );
  await hook.promise;
});

test("the lock with which a slow commit shows that it is alive does not stay on the session", async (t) => {
  await setUp("orders", `CREATE TABLE slow (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)`);
  const rival = await connect("orders");
  t.after(() => rival.release());
  await rival.query("BEGIN; INSERT INTO slow VALUES (1)");
  const named = Promise.withResolvers();
  const work = (tx) => (named.resolve(tx.id), both(tx, 1).then(() => tx.orders.query("INSERT INTO slow VALUES (1)")));
  const running = single(t).run(work);
  const id = await named.promise;
  const isClaimed = async () =>
    (await rows("stock", `SELECT coalesce(IS_USED_LOCK('${id}'), IS_USED_LOCK('${id}.stock')) AS holder`))[0].holder !==
    null;
  while (!(await isClaimed()));
  await rival.query("ROLLBACK");
  await running;
  assert.equal(await isClaimed(), false);
});

test("a run's inserts have one transaction id", async (t) => {
  await single(t).run((tx) => both(tx, 1).then(() => both(tx, 2)));
  assert.equal((await rows("orders", "SELECT DISTINCT xmin::text FROM items")).length, 1);
});

test("an outage rejects only the runs that use that database", async (t) => {
  const { run, transactions } = single(t, { stock: { uri: changed(STOCK_URL, { port: 1 }) } });
  await run(({ orders }) => orders.query(insert(1)), { using: ["orders"] });
  await assert.rejects(run(assert.fail, { timeoutMs: 2000 }), /nothing was committed: .*(stock|time limit)/);
  assert.ok(transactions.stats().retries > 0);
});

test("a key works for a run that does not use the database of the keys", async (t) => {
  const { run } = single(t);
  for (const id of [1, 2])
    await run(({ orders }) => orders.query(insert(id)), { using: ["orders"], key: "only orders" });
  await assertItems([1], []);
});

test("ORMs with read replicas, with a pool of the application, or with the driver mariadb are enlisted", async (t) => {
  const { hostname: host, port, username, password, pathname } = new URL(STOCK_URL);
  const master = { host, port: Number(port), username, password, database: pathname.slice(1) };
  const [replica, extra] = [{ ...master, database: "information_schema" }, { allowPublicKeyRetrieval: true }];
  const typeOrm = await new DataSource({
    type: "mysql",
    extra,
    replication: { master, slaves: [replica] },
  }).initialize();
  const sequelize = new Sequelize({
    dialect: "mariadb",
    dialectOptions: extra,
    logging: false,
    replication: { write: master, read: [replica] },
  });
  t.after(() => Promise.all([typeOrm.destroy(), sequelize.close()]));
  for (const [id, orm, send] of [
    [1, fromTypeOrm(typeOrm), (manager, sql) => manager.query(sql)],
    [2, fromSequelize(sequelize), (transaction, sql) => sequelize.query(sql, { transaction, type: "INSERT" })],
    [3, fromKnex(knex({ client: "mysql2", connectionPool: single(t).stock.pool })), (trx, sql) => trx.raw(sql)],
  ]) {
    const transactions = open({ orders: fromPg(single(t).orders), stock: orm });
    const work = (tx) => Promise.all([tx.orders.query(insert(id)), send(tx.stock, insert(id))]);
    await assert.rejects(
      transactions.run((tx) => work(tx).then(fail)),
      FAILURE,
    );
    await transactions.run(work);
  }
  await assertItems([1, 2, 3]);
});

test("instances can migrate at once, statement by statement and outside a transaction", async (t) => {
  for (const name of NAMES) await setUp(name, "CREATE DATABASE fresh");
  await setUp("stock", "CREATE USER clerk");
  const [ordersUrl, stockUrl] = [ORDERS_URL, STOCK_ADMIN_URL].map((url) => changed(url, { pathname: "fresh" }));
  const [orders, stock] = [new pg.Pool({ connectionString: ordersUrl }), mysql.createPool(stockUrl)];
  t.after(() => Promise.all([orders.end(), stock.end()]));
  for (const [part, url, pool] of [
    ["transactions", stockUrl, stock],
    ["transactions", ordersUrl, orders],
    ["client", ordersUrl, orders],
  ]) {
    const migrate = async () => {
      for (const sql of schemaStatements(part, url, { grant: "clerk" })) await pool.query(sql);
    };
    await Promise.all(range(20).map(migrate));
  }
});

test("a run commits although a tracer copies each query to add a comment, as OpenTelemetry's sqlcommenter does", async (t) => {
  const { query } = pg.Client.prototype;
  const commented = (text) => `${text} /*traceparent='00-1-2-01'*/`;
  t.mock.method(pg.Client.prototype, "query", function (given, ...rest) {
    return query.call(
      this,
      typeof given === "string" ? commented(given) : { ...given, text: commented(given.text) },
      ...rest,
    );
  });
  const pools = [new pg.Pool({ connectionString: ORDERS_URL }), mysql.createPool(STOCK_URL)];
  t.after(() => Promise.all(pools.map((pool) => pool.end())));
  const orms = { orders: fromPg(pools[0]), stock: fromMysql2(pools[1]) };
  for (const [id, last] of NAMES.entries()) await open(orms, { last }).run((tx) => both(tx, id));
  await assertItems([0, 1]);
});
