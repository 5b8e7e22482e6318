/** Job queues in `orders`, set up by their lines in the guide, with a write to `stock`. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { runOnce } from "graphile-worker";
import { mysqlPool } from "quorate/mysql2";

import { ids, open, ORDERS_URL } from "./databases.js";
import { runGuide } from "./guide.js";

const FAILURE = new Error("the application has failed");

test("pg-boss enqueues if and only if the other database commits", async (t) => {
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

test("graphile-worker enqueues if and only if the other database commits", async (t) => {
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
