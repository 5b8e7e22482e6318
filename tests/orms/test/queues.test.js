/** Job queues in `orders`, set up by their lines in the guide, with a write to `stock`. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { test } from "node:test";

import { makeWorkerUtils, runOnce } from "graphile-worker";
import { mysqlPool } from "quorate/mysql2";
import { pgPool } from "quorate/pg";
import { Transactions } from "quorate/transactions";

import { ids, open, ORDERS_URL, rows, STOCK_URL } from "./databases.js";
import { runGuide } from "./guide.js";

const FAILURE = new Error("the application has failed");
const [{ server_version_num: version }] = await rows("orders", "SHOW server_version_num");
const OPTIONS = { skip: version < 130_000 && "the queues need PostgreSQL 13" };

test("pg-boss enqueues if and only if the other database commits", OPTIONS, async (t) => {
  const transactions = open();
  const { boss } = await runGuide("pg-boss", { transactions });
  t.after(() => boss.stop());
  for (const notify of [false, true]) {
    await boss.createQueue(`mail-${notify}`, { notify });
    await enqueue(transactions, notify ? 2 : 1, (id) => boss.send(`mail-${notify}`, { id }));
    const jobs = await boss.fetch(`mail-${notify}`, { batchSize: 10 });
    assert.deepEqual(
      jobs.map(({ data }) => data.id),
      [notify ? 2 : 1],
    );
  }
  assert.deepEqual(await ids("stock"), [1, 2]);
});

test("graphile-worker enqueues if and only if the other database commits", OPTIONS, async (t) => {
  const transactions = open();
  const { jobs } = await runGuide("graphile-worker", { transactions });
  t.after(() => jobs.release());
  await jobs.migrate();
  await enqueue(transactions, 1, (id) => jobs.addJob("mail", { id }));
  const done = [];
  await runOnce({ connectionString: ORDERS_URL, taskList: { mail: ({ id }) => void done.push(id) } });
  assert.deepEqual([done, await ids("stock")], [[1], [1]]);
});

/** Commits a job and a row with this id, and aborts another pair. The queue's database is not the first one. */
async function enqueue(transactions, id, send) {
  const stock = mysqlPool(transactions, "stock").promise();
  const write = async (each) => {
    await stock.query("INSERT INTO items (id) VALUES (?)", [each]);
    await send(each);
  };
  await transactions.run(() => write(id));
  await assert.rejects(
    transactions.run(() => write(-id).then(() => Promise.reject(FAILURE))),
    FAILURE,
  );
  await stock.end();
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
    const transactions = new Transactions({ participants: { orders: ORDERS_URL, stock } });
    t.after(() => transactions.close().then(() => proxy.close()));
    const pool = pgPool(transactions, "orders").on("error", console.error);
    const jobs = await makeWorkerUtils({ pgPool: pool });
    t.after(() => pool.end());
    const running = transactions.run(async (tx) => {
      await tx.mariadb("stock").query("INSERT INTO items (id) VALUES (1)");
      await jobs.addJob("invoice", { tx: tx.id });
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
