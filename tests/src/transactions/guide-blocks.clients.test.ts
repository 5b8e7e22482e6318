/**
 * Runs the SQL and the short blocks of the guides to transactions on PostgreSQL and MariaDB, whose tables already have
 * rows. The blocks that set up each ORM are run by the project in `tests/orms`.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import type { Server } from "node:http";
import { after, before, beforeEach, test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd } from "@quorate/testkit/cleanup";
import { quorate } from "@quorate/testkit/node-process";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import mysql from "mysql2/promise";
import pg from "pg";
import { type DistributedTransaction, fromMysql2, fromPg, Transactions } from "quorate/transactions";

import { blockWith, exampleOf } from "../package/documented-code.ts";
import { runBlock } from "../package/run-block.ts";
import { addressOf } from "./sql.ts";

const GUIDE = "docs/guides/transactions.md";
const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
const [ORDERS_URL, STOCK_URL] = [addressOf(postgres), addressOf(mariadb)];
const [ordersPool, stockPool] = [new pg.Pool({ connectionString: ORDERS_URL }), mysql.createPool(STOCK_URL)];
const participants = {
  orders: { url: ORDERS_URL, orm: fromPg(ordersPool) },
  stock: { url: STOCK_URL, orm: fromMysql2(stockPool) },
};

before(async () => {
  await Promise.all([postgres.start(), mariadb.start()]);
  await ordersPool.query("CREATE TABLE orders (id text, item text)");
  await stockPool.query("CREATE TABLE stock (item varchar(20) PRIMARY KEY, count int)");
});
beforeEach(async () => {
  await ordersPool.query("DELETE FROM orders; INSERT INTO orders VALUES ('earlier', 'desk')");
  await stockPool.query("REPLACE INTO stock VALUES ('desk', 3), ('lamp', 10)");
});
after(async () => {
  await Promise.all([ordersPool.end(), stockPool.end()]);
  await Promise.all([postgres.remove(), mariadb.remove()]);
});

async function placeOrder({ orders, stock }: DistributedTransaction<typeof participants>): Promise<void> {
  await orders.query("INSERT INTO orders VALUES ('new', 'lamp')");
  await stock.query("UPDATE stock SET count = count - 1 WHERE item = 'lamp'");
}

/** Checks that both databases have recorded the sale of this many lamps, and that the stock of desks is unchanged. */
async function assertSold(lamps: number): Promise<void> {
  assert.equal(await postgres.sql("SELECT count(*)::int FROM orders WHERE item = 'lamp'"), lamps);
  const [counts] = await stockPool.query("SELECT count FROM stock ORDER BY item");
  assert.deepEqual(counts, [{ count: 3 }, { count: 10 - lamps }]);
}

test("TypeORM runs the migration, and the application's role can then use Quorate's tables", async () => {
  const app = await postgres.addDatabase("shop");
  await postgres.sql("ALTER DATABASE shop OWNER TO bank");
  await runBlock(
    `import { DataSource } from "typeorm";
    const dataSource = await new DataSource({ type: "postgres", url }).initialize();
    await dataSource.transaction(({ queryRunner }) => migrate(queryRunner, url)).finally(() => dataSource.destroy());`,
    {
      url: app.replace("app:", "bank:"),
      migrate: (queryRunner: object, url: string) => runBlock(blockWith("queryRunner", GUIDE), { queryRunner, url }),
    },
  );
  const pool = new pg.Pool({ connectionString: app });
  await using transactions = new Transactions({ participants: { orders: { url: app, orm: fromPg(pool) } } });
  // A run with a key writes to Quorate's tables.
  assert.equal(await transactions.run(async () => "done", { key: "first" }), "done");
  await pool.end();
});

test("the first example sells a lamp through Drizzle and TypeORM", async () => {
  await runBlock(
    `import { drizzle } from "drizzle-orm/node-postgres";
    import { pgTable, text } from "drizzle-orm/pg-core";
    import { DataSource, EntitySchema } from "typeorm";
    const [db, orderTable] = [drizzle(ORDERS_URL), pgTable("orders", { id: text(), item: text() })];
    const Stock = new EntitySchema({ name: "stock", columns: { item: { type: String, primary: true }, count: { type: Number } } });
    const dataSource = await new DataSource({ type: "mysql", url: STOCK_URL, entities: [Stock] }).initialize();
    ${blockWith("orderTable).values", GUIDE)}
    await transactions.close();
    await Promise.all([db.$client.end(), dataSource.destroy()]);`,
    { ORDERS_URL, STOCK_URL, id: "new" },
  );
  await assertSold(1);
});

test("the drivers accept the guide's isolation level, and Express serves the metrics of that run", async (t) => {
  await using transactions = new Transactions({ participants });
  await runBlock(exampleOf("Isolation levels", "docs/guides/transactions-run.md"), { transactions, placeOrder });
  await assertSold(1);
  const [route, host] = [blockWith("/metrics", "docs/guides/transactions-deployment.md"), ownAddress()];
  const { app } = await runBlock<{ app: Pick<Server, "listen"> }>(
    `import express from "express";\nconst app = express();\n${route}`,
    { transactions },
  );
  const server = app.listen(3000, host);
  atEnd(t, () => server.close());
  await once(server, "listening");
  assert.match(await (await fetch(`http://${host}:3000/metrics`)).text(), /^quorate_\S*committed\S* 1$/m);
});

test("the guide's ORM goes through PgBouncer, and causes no warning", async (t) => {
  const bouncer = new PgBouncer(postgres);
  await bouncer.start();
  atEnd(t, () => bouncer.remove());
  const warned = t.mock.method(console, "warn");
  const env = { DIRECT_URL: ORDERS_URL, POOLED_URL: addressOf({ url: bouncer.url, password: postgres.password }) };
  await runBlock(
    `${blockWith("DIRECT_URL", "docs/guides/transactions-deployment.md")}
    await transactions.run(({ orders }) => orders.query("DELETE FROM orders"));
    await transactions.close();
    await pool.end();`,
    { process: { env }, pg, fromPg, Transactions },
  );
  assert.deepEqual([await postgres.sql("SELECT count(*)::int FROM orders"), warned.mock.callCount()], [0, 0]);
});

test("PostgreSQL accepts the setting for prepared transactions", async () => {
  await postgres.sql(blockWith("ALTER SYSTEM", "docs/guides/transactions-deployment.md"));
  assert.equal(
    await postgres.sql("SELECT setting FROM pg_file_settings WHERE name = 'max_prepared_transactions'"),
    "100",
  );
});

for (const [line, database] of ["PostgreSQL", "MariaDB"].entries()) {
  test(`the statement for ${database} commits the branch that a crashed instance has left prepared`, async (t) => {
    const isPostgres = database === "PostgreSQL";
    const stock = isPostgres ? ORDERS_URL : STOCK_URL;
    const orders = await postgres.addDatabase(`deciding${line}`);
    // This trigger holds up the deciding commit, which begins when the branch in `stock` has been prepared.
    await postgres.sql(
      `SET ROLE app; CREATE TABLE slow (id int);
      CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1000); RETURN NULL; END';
      CREATE CONSTRAINT TRIGGER hang AFTER INSERT ON slow INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hang()`,
      `deciding${line}`,
    );
    const rowsOf = async (sql: string) =>
      isPostgres ? (await ordersPool.query(sql)).rows : (await stockPool.query<mysql.RowDataPacket[]>(sql))[0];
    await rowsOf("CREATE TABLE repaired (id int)");
    const code = `import mysql from "mysql2/promise";
      import pg from "pg";
      import { fromMysql2, fromPg, Transactions } from "quorate/transactions";
      const [orders, stock] = process.argv.slice(1).map((url) => {
        return { url, orm: url.startsWith("postgres") ? fromPg(new pg.Pool({ connectionString: url })) : fromMysql2(mysql.createPool(url)) };
      });
      await new Transactions({ participants: { stock: { ...stock, accept: ["early-unlock"] }, orders } }).run(async (tx) => {
        await tx.orders.query("INSERT INTO slow VALUES (1)");
        await tx.stock.query("INSERT INTO repaired VALUES (1)");
      }, { timeoutMs: 60_000 });`;
    const instance = new Program(
      process.execPath,
      ["--input-type=module", "--eval", code, orders, stock],
      {},
      { cwd: import.meta.dirname },
    );
    atEnd(t, () => instance.killed());
    await instance.until(
      "the branch is prepared",
      async () => (await rowsOf(isPostgres ? "TABLE pg_prepared_xacts" : "XA RECOVER")).length === 1,
    );
    await instance.killed();
    const list = await quorate("tx", "list", `--participant=orders=${orders}`, `--participant=stock=${stock}`);
    const [name] = /q\.\S+\.orders/.exec(list.stdout) ?? assert.fail(list.stdout + list.stderr);
    const statement = exampleOf("End a branch by hand", "docs/guides/transactions-repairs.md").split("\n")[line]!;
    // MariaDB lets another session end the branch only when it has noticed that the instance's session is gone.
    await until("the statement succeeds", () => rowsOf(statement.replace("TX", name)));
    assert.deepEqual(await rowsOf("SELECT id FROM repaired"), [{ id: 1 }]);
  });
}
