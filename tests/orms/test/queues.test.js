/** Job queues in `orders`, used through its handle as the guide says, with a write to `stock`. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { test } from "node:test";

import { runMigrations, runOnce } from "graphile-worker";
import mysql from "mysql2/promise";
import { PgBoss } from "pg-boss";
import { fromMysql2 } from "quorate/transactions";

import { fail, FAILURE, ids, open, ORDERS_URL, rows, STOCK_URL } from "./databases.js";
import { runGuide } from "./guide.js";
import { application, DRIVERS } from "./orms.js";

const app = await application(DRIVERS);
const addJob = (client, task, data) => client.query("SELECT graphile_worker.add_job($1, $2)", [task, data]);
const [{ server_version_num: version }] = await rows("orders", "SHOW server_version_num");
/** The queues send NOTIFY, so their database must be the last. */
const LAST = { last: "orders" };
const OPTIONS = { skip: version < 130_000 && "the queues need PostgreSQL 13" };

test("pg-boss enqueues if and only if the other database commits", OPTIONS, async (t) => {
  const boss = await new PgBoss(ORDERS_URL).start();
  t.after(() => boss.stop());
  for (const notify of [false, true]) {
    await boss.createQueue(`mail-${notify}`, { notify });
    await enqueue(notify ? 2 : 1, (client, id) =>
      boss.send(`mail-${notify}`, { id }, { db: { executeSql: (sql, values) => client.query(sql, values) } }),
    );
    const jobs = await boss.fetch(`mail-${notify}`, { batchSize: 10 });
    assert.deepEqual(
      jobs.map(({ data }) => data.id),
      [notify ? 2 : 1],
    );
  }
  assert.deepEqual(await ids("stock"), [1, 2]);
});

test("the guide's outbox sends the invoice when the order is in both databases", OPTIONS, async (t) => {
  const boss = await new PgBoss(ORDERS_URL).start();
  t.after(() => boss.stop());
  const sent = Promise.withResolvers();
  const sendInvoice = async () => sent.resolve([await ids("orders"), await ids("stock")]);
  const scope = {
    boss,
    transactions: open({ orders: app.orders.orm, stock: app.stock.orm }, LAST),
    placeOrder: (tx) => app.both(tx, 1),
    sendInvoice,
  };
  await runGuide("Work that must happen", scope, "transactions-run");
  assert.deepEqual(await sent.promise, [[1], [1]]);
});

test("graphile-worker enqueues if and only if the other database commits", OPTIONS, async () => {
  await runMigrations({ connectionString: ORDERS_URL });
  await enqueue(1, (client, id) => addJob(client, "mail", { id }));
  const done = [];
  await runOnce({ connectionString: ORDERS_URL, taskList: { mail: ({ id }) => void done.push(id) } });
  assert.deepEqual([done, await ids("stock")], [[1], [1]]);
});

/** Commits a job and a row with this id, and aborts another pair. */
async function enqueue(id, send) {
  const write = (tx, each) => app.stock.insert(tx.stock, each).then(() => send(tx.orders, each));
  await app.run((tx) => write(tx, id), LAST);
  await assert.rejects(
    app.run((tx) => write(tx, -id).then(fail), LAST),
    FAILURE,
  );
}

test(
  "a job that begins with `visible` finds the rows of its run, however late the other database commits",
  OPTIONS,
  async (t) => {
    // The proxy holds back the commit of `stock`, as a slow network would.
    const held = Promise.withResolvers();
    const target = new URL(STOCK_URL);
    const proxy = createServer((client) => {
      const server = connect(Number(target.port), target.hostname);
      server.on("error", () => {}).pipe(client.on("error", () => {}));
      client.on("data", (bytes) =>
        bytes.includes("XA COMMIT") ? held.resolve(() => server.write(bytes)) : server.write(bytes),
      );
      client.on("close", () => server.destroy());
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    const stock = Object.assign(new URL(target), { host: `127.0.0.1:${proxy.address().port}` }).href;
    const pool = mysql.createPool(stock);
    const transactions = open({ orders: app.orders.orm, stock: fromMysql2(pool) }, LAST, { stock });
    t.after(() => pool.end().then(() => proxy.close()));
    const running = transactions.run(async (tx) => {
      await tx.stock.query("INSERT INTO items (id) VALUES (1)");
      await addJob(tx.orders, "invoice", { tx: tx.id });
    });
    const commit = await held.promise;
    const seen = [];
    const invoice = async ({ tx }) => {
      seen.push(await ids("stock"), await transactions.visible(tx, { timeoutMs: 50 }).catch(({ code }) => code));
      await transactions.visible(tx, { participants: ["orders"] });
      await assert.rejects(transactions.visible(tx, { participants: ["stokc"] }), /stokc is no participant/);
      const visible = transactions.visible(tx);
      commit();
      await visible;
      seen.push(await ids("stock"));
    };
    await runOnce({ connectionString: ORDERS_URL, taskList: { invoice } });
    await running;
    assert.deepEqual(seen, [[], "unavailable", [1]]);
  },
);
