/** An ORM's own transaction hook that needs another database: `afterCommit` works, and each failure points to it. */

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";

import { RequestContext } from "@mikro-orm/core";

import { assertItems, fail, range, rows, setUp } from "./databases.js";
import { runGuide } from "./guide.js";
import { application } from "./orms.js";

const POOL_SIZE = 10;
const AUDIT = "INSERT INTO audit (event) VALUES ('sold')";
await setUp("orders", "CREATE TABLE audit (event text)");
beforeEach(() => setUp("orders", "DELETE FROM audit"));

/** Sets an ORM up with the default logger. `printed` returns the errors that have reached the console. */
async function start(t, title) {
  const app = await application(title);
  t.after(app.close);
  const { mock } = t.mock.method(console, "error", () => {});
  return { ...app, printed: () => mock.calls.map((call) => call.arguments[0]).join("\n") };
}

/** Makes 200 sales with twice as many callers as a pool has connections, and expects an audit row for each. */
async function assertAuditedUnderLoad(sell) {
  await Promise.all(
    range(2 * POOL_SIZE).map(async () => {
      for (const _ of range(10)) await sell();
    }),
  );
  await assertItems(range(200));
  assert.equal((await rows("orders", "SELECT FROM audit")).length, 200);
}

test("the guide's hook writes to an earlier database while the pools are full", async (t) => {
  const { transactions, orders, both } = await start(t, "TypeORM");
  let id = 0;
  const scope = { transactions, ordersDb: orders.db, placeOrder: (tx) => both(tx, id++) };
  const { sell } = await runGuide("Your ORM's own hooks", scope, "transactions-run");
  await assertAuditedUnderLoad(sell);
});

for (const title of ["TypeORM", "MikroORM"]) {
  test(`a subscriber of ${title} can pass its work to afterCommit while the pools are full`, async (t) => {
    const { transactions, orders, stock, both } = await start(t, title);
    const audit = () => orders.raw(orders.db.em ?? orders.db, AUDIT);
    stock.subscribe("afterTransactionCommit", () => transactions.afterCommit(audit));
    let id = 0;
    await assertAuditedUnderLoad(() => transactions.run((tx) => both(tx, id++)));
  });
}

test("the guide's subscriber works while runs and ordinary transactions fill the pools", async (t) => {
  const { transactions, orders, stock, both } = await start(t, "TypeORM");
  const audits = [];
  const ordersDb = { query: (sql) => audits[audits.push(orders.db.query(sql)) - 1] };
  const { subscriber } = await runGuide("Keep an existing subscriber", { transactions, ordersDb }, "transactions-run");
  stock.db.subscribers.push(subscriber);
  await Promise.all(
    range(100).flatMap((id) => [transactions.run((tx) => both(tx, id)), stock.db.transaction(async () => {})]),
  );
  await Promise.all(audits);
  await assertItems(range(100));
  assert.equal((await rows("orders", "SELECT FROM audit")).length, 200);
});

test("a run that times out because hooks hold all connections names that cause", async (t) => {
  const { run, stock, both } = await start(t, "TypeORM");
  const [full, timedOut] = [Promise.withResolvers(), Promise.withResolvers()];
  let hooks = 0;
  stock.subscribe("afterTransactionCommit", () => (++hooks === POOL_SIZE && full.resolve(), timedOut.promise));
  const holders = range(POOL_SIZE).map((id) => run((tx) => both(tx, id)));
  await full.promise;
  const { message } = await run(assert.fail, { timeoutMs: 200 }).catch((error) => error);
  timedOut.resolve();
  await Promise.all(holders);
  assert.match(message, /hook.*another database.*afterCommit/);
});

test("a MikroORM hook's failed write to another database is printed with advice", async (t) => {
  const { run, orders, stock, both, printed } = await start(t, "MikroORM");
  stock.subscribe("afterTransactionCommit", () => orders.insert(orders.db.em, 2));
  await RequestContext.create([orders.db.em, stock.db.em], () => run((tx) => both(tx, 1)));
  await assertItems([1]);
  assert.match(printed(), /has committed, but an ORM's hook .*already committed.*own database.*afterCommit/);
});

for (const title of ["TypeORM", "Sequelize"]) {
  test(`the error of an after-commit hook of ${title} is printed with advice`, async (t) => {
    const { run, stock, printed } = await start(t, title);
    stock.subscribe?.("afterTransactionCommit", fail);
    await run(async (tx) => stock.afterCommit?.(tx.stock, fail));
    assert.match(printed(), /the application has failed.*own database.*afterCommit/);
  });
}
