/** The pools without an ORM. */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { PrismaPg } from "@prisma/adapter-pg";
import knex from "knex";
import pg from "pg";
import QueryStream from "pg-query-stream";
import { mysqlPool } from "quorate/mysql2";
import { pgDriver, pgPool } from "quorate/pg";
import { Transactions } from "quorate/transactions";

import { ids, open, ORDERS_URL, rows } from "./databases.js";

const FAILURE = new Error("the application has failed");
const transactions = open();
const run = (work) => transactions.run(work, { timeoutMs: 60_000 });
const insert = (id) => `INSERT INTO items (id) VALUES (${id})`;
const aborted = (work) =>
  assert.rejects(
    run(async () => Promise.reject((await work(), FAILURE))),
    FAILURE,
  );
const orders = pgPool(transactions, "orders", { max: 1 });
const stock = mysqlPool(transactions, "stock", { connectionLimit: 1 });
const POOLS = {
  orders: { pool: orders, callbacks: orders, connect: () => orders.connect() },
  stock: { pool: stock.promise(), callbacks: stock, connect: () => stock.promise().getConnection() },
};
after(() => Promise.all([orders.end(), stock.promise().end()]));

for (const [name, pool] of Object.entries(POOLS)) {
  describe(name, () => {
    routing(name, pool);
    savepoints(name, pool);
  });
}

function routing(name, { pool, callbacks, connect }) {
  test("a query in the callback of another belongs to the same run", async () => {
    await aborted(() => new Promise((done) => callbacks.query(insert(1), () => callbacks.query(insert(2), done))));
    assert.deepEqual(await ids(name), []);
  });

  test("a connection from outside is refused in a run, unless it has a transaction of its own", async () => {
    const connection = await connect();
    await assert.rejects(
      run(() => connection.query(insert(1))),
      /take it from its pool within run/,
    );
    await connection.query("BEGIN");
    await aborted(() => connection.query(insert(2)));
    await connection.query("COMMIT");
    connection.release();
    assert.deepEqual(await ids(name), [2]);
  });

  test("a caller that has waited for a connection does not join the run that releases it", async () => {
    const connection = await connect();
    const waiting = pool.query(insert(1));
    callbacks.once("release", (...args) => void args.at(-1).query("SELECT 1"));
    await aborted(async () => (connection.release(), waiting));
    assert.deepEqual(await ids(name), [1]);
  });

  test("a connection of a run refuses queries after its end, in any context", async () => {
    const connection = await run(connect);
    await assert.rejects(connection.query(insert(1)), /has ended/);
    await assert.rejects(
      run(() => connection.query(insert(1))),
      /has ended/,
    );
    assert.deepEqual(await ids(name), []);
  });

  test("`outside` commits alone", async () => {
    await aborted(() => transactions.outside(() => pool.query(insert(1))));
    assert.deepEqual(await ids(name), [1]);
  });
}

function savepoints(name, { pool, connect }) {
  const within = async (work, end) => {
    const connection = await connect();
    await connection.query("BEGIN");
    await work(connection);
    await connection.query(end);
    connection.release();
  };

  test("a transaction that waits for a query outside it fails the run, unless it has sent nothing yet", async () => {
    await assert.rejects(
      transactions.run(() => within((own) => own.query(insert(2)).then(() => pool.query(insert(1))), "COMMIT"), {
        timeoutMs: 2000,
      }),
      /seems to wait for a query/,
    );
    await run(() => within((own) => pool.query(insert(1)).then(() => own.query(insert(2))), "ROLLBACK"));
    assert.deepEqual(await ids(name), [1]);
  });

  test("the rollback of a slow transaction spares a query that only overlaps with it", async () => {
    await run(async () => {
      let other;
      await within((own) => {
        other = pool.query(insert(1));
        other.catch(() => {});
        return own.query(insert(2)).then(() => setTimeout(60));
      }, "ROLLBACK");
      await other;
    });
    assert.deepEqual(await ids(name), [1]);
  });

  test("an open transaction fails the run, and the release of its connection rolls it back", async () => {
    const begin = async () => {
      const connection = await connect();
      await Promise.all([connection.query("BEGIN"), connection.query(insert(1))]);
      return connection;
    };
    await assert.rejects(run(begin), /await each/);
    await run(() => begin().then((connection) => (connection.release(), pool.query(insert(2)))));
    assert.deepEqual(await ids(name), [2]);
  });

  test("a read-only transaction refuses writes, and later ones do not", async () => {
    await run(async () => {
      const connection = await connect();
      await connection.query("START TRANSACTION READ ONLY");
      await assert.rejects(connection.query(insert(1)), /read-only/);
      await connection.query("COMMIT");
      await connection.query(insert(2));
    });
    assert.deepEqual(await ids(name), [2]);
  });
}

test("the options and settings of a pool of pg hold in the branch, and end with it", async () => {
  const types = { getTypeParser: () => (text) => `<${text}>` };
  const pool = pgPool(transactions, "orders", { types, options: "-c app.tenant=7" });
  pool.on("connect", (client) => void client.query("SET TIME ZONE 'Asia/Tokyo'"));
  const sql = "SELECT current_setting('app.tenant', true) AS tenant, current_setting('TimeZone') AS zone";
  const expected = [{ tenant: "<7>", zone: "<Asia/Tokyo>" }];
  assert.deepEqual((await run(() => pool.query(sql))).rows, expected);
  assert.deepEqual((await pool.query(sql)).rows, expected);
  assert.notEqual((await run(() => orders.query(sql))).rows[0].zone, "Asia/Tokyo");
  await pool.end();
});

test("the options and settings of a pool of mysql2 hold in the branch", async () => {
  const pool = mysqlPool(transactions, "stock", { dateStrings: true, namedPlaceholders: true });
  pool.on("connection", (connection) => connection.query("SET time_zone = ?", ["+09:00"]));
  const sql = "SELECT cast(:day AS date) AS day, @@time_zone AS zone";
  for (const method of ["query", "execute"]) {
    const value = await run(() => pool.promise()[method](sql, { day: "2024-03-31" }));
    assert.deepEqual(value[0], [{ day: "2024-03-31", zone: "+09:00" }]);
  }
  await pool.promise().end();
  assert.throws(() => mysqlPool(transactions, "stock", { multipleStatements: true }), /add \?multipleStatements=true/);
});

test("a pool with TLS is refused unless the address gives TLS to the branches, too", async () => {
  const ssl = { rejectUnauthorized: true };
  assert.throws(() => pgPool(transactions, "orders", { ssl }), /add \?sslmode=/);
  const { Client } = pgDriver(transactions, "orders");
  assert.throws(() => new Client({ ssl }), /add \?sslmode=/);
  assert.throws(() => mysqlPool(transactions, "stock", { ssl }), /add \?ssl=/);
  const orders = `${ORDERS_URL}?sslmode=verify-full`;
  const secure = new Transactions({ participants: { orders } });
  await Promise.all([pgPool(secure, "orders", { ssl }).end(), secure.close()]);
});

test("streams read the rows of their run", async () => {
  const sql = "SELECT id FROM items";
  await aborted(async () => {
    await Promise.all([orders.query(insert(1)), stock.promise().query(insert(2))]);
    const client = await orders.connect();
    assert.deepEqual(await client.query(new QueryStream(sql)).toArray(), [{ id: 1 }]);
    await assert.rejects(client.query(new QueryStream("SELECT nothing")).toArray(), /nothing/);
    await assert.rejects(stock.query("SELECT nothing").stream().toArray(), /nothing/);
    assert.deepEqual(await stock.query(sql).stream().toArray(), [{ id: 2 }]);
  });
  assert.deepEqual(await run(() => stock.query(sql).stream().toArray()), []);
});

test("a run may end with a stream, and fails if a deferred constraint rejects what that has written", async (t) => {
  await rows("orders", "CREATE TABLE ranks (id int UNIQUE INITIALLY DEFERRED)");
  t.after(() => rows("orders", "DROP TABLE ranks"));
  const stream = async (sql) => (await orders.connect()).query(new QueryStream(sql)).toArray();
  const add = () => run(() => stream("INSERT INTO ranks VALUES (1) RETURNING id"));
  assert.deepEqual(await add(), [{ id: 1 }]);
  await assert.rejects(add(), { code: "23505" });
  await run(() => stream("SELECT nothing").catch(() => {}));
});

test("a deadlock across databases ends if the older transaction waits in a stream", async () => {
  await Promise.all([orders.query(insert(1)), stock.promise().query(insert(1))]);
  const lock = "SELECT id FROM items FOR UPDATE";
  const locks = {
    orders: async () => (await orders.connect()).query(new QueryStream(lock)).toArray(),
    stock: () => stock.promise().query(lock),
  };
  const held = { orders: Promise.withResolvers(), stock: Promise.withResolvers() };
  // The test would reach its deadline before the lock timeout.
  const locking = (first, second) =>
    transactions.run(
      async () => {
        await locks[first]();
        held[first].resolve();
        await held[second].promise;
        await locks[second]();
      },
      { timeoutMs: 3_600_000 },
    );
  const older = locking("stock", "orders");
  await held.stock.promise;
  await Promise.all([older, locking("orders", "stock")]);
});

test("a whole transaction in one query joins the run, and half of one is refused", async () => {
  await run(async () => {
    await orders.query(`BEGIN; ${insert(1)}; COMMIT;`);
    await assert.rejects(orders.query(`BEGIN; ${insert(2)}`), /a query of its own/);
    await assert.rejects(orders.query(`${insert(3)}; COMMIT`));
    await assert.rejects(stock.promise().query("SET autocommit = 0"), /a query of its own/);
    assert.deepEqual(await ids("orders"), []);
  });
  assert.deepEqual(await ids("orders"), [1]);
});

test("a branch in MariaDB takes one value or an object, as its driver does", async () => {
  await run(async (tx) => {
    await tx.mariadb("stock").query("INSERT INTO items (id) VALUES (?)", "12");
    await tx.mariadb("stock").query("INSERT INTO items SET ?", { id: 34 });
  });
  assert.deepEqual(await ids("stock"), [12, 34]);
});

test("a branch in PostgreSQL takes a query whose text is a getter, as those of SQL templates are", async () => {
  class Template {
    values = [1];
    get text() {
      return "INSERT INTO items (id) VALUES ($1)";
    }
  }
  await run((tx) => tx.postgres("orders").query(new Template()));
  assert.deepEqual(await ids("orders"), [1]);
});

test("a library that takes a branch or a pool for something else gets a clear error", async () => {
  await assert.rejects(
    run((tx) => new PrismaPg(tx.postgres("orders")).connect()),
    /pgPool/,
  );
  for (const [client, branch] of [
    ["pg", (tx) => tx.postgres("orders")],
    ["mysql2", (tx) => tx.mariadb("stock")],
  ]) {
    await assert.rejects(
      run((tx) => knex({ client })("items").insert({ id: 1 }).connection(branch(tx))),
      /Pool/,
    );
  }
  await assert.rejects(async () => new pg.Pool(orders).connect(), /a different copy of pg/);
  assert.throws(() => pgPool(transactions, "stock"), /needs an address/);
});
