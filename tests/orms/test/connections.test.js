/** Connections that have died unnoticed, as behind a NAT that has forgotten them. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { test } from "node:test";

import mysql from "mysql2/promise";
import pg from "pg";
import { fromMysql2, fromPg } from "quorate/transactions";

import { assertItems, NAMES, open, ORDERS_URL, range, STOCK_URL } from "./databases.js";

const POOL_SIZE = 25;
const both = (tx) => Promise.all(NAMES.map((name) => tx[name].query("INSERT INTO items (id) VALUES (1)")));

/** Makes pools behind proxies. After `forget`, each connection that is open now is reset at its next use. */
async function behindNat(t) {
  const sockets = [];
  async function proxy(url) {
    const { hostname: host, port } = new URL(url);
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host, port, noDelay: true });
      for (const end of [near, far]) end.on("error", () => {}).on("close", () => (near.destroy(), far.destroy()));
      sockets.push(near.pipe(far).pipe(near));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    return Object.assign(new URL(url), { host: `127.0.0.1:${server.address().port}` }).href;
  }
  const orders = new pg.Pool({ connectionString: await proxy(ORDERS_URL), max: POOL_SIZE, idleTimeoutMillis: 0 });
  const stock = mysql.createPool({ uri: await proxy(STOCK_URL), connectionLimit: POOL_SIZE });
  orders.on("error", () => {});
  t.after(() => Promise.allSettled([orders.end(), stock.end()]));
  function forget() {
    for (const near of sockets) near.unpipe().once("readable", () => near.resetAndDestroy());
  }
  return { orders, stock, forget, transactions: open({ orders: fromPg(orders), stock: fromMysql2(stock) }) };
}

test("a run gets past two pools full of dead connections within its default timeout", async (t) => {
  const { orders, stock, forget, transactions } = await behindNat(t);
  // The connections that a run has used before fail at `BEGIN`, and the others when they are checked.
  await Promise.all(range(10).map(() => transactions.run(async () => {})));
  const all = await Promise.all(range(POOL_SIZE).flatMap(() => [orders.connect(), stock.getConnection()]));
  for (const connection of all) connection.release();
  forget();
  await transactions.run(both);
  await assertItems([1]);
  assert.equal(transactions.stats().retries, 2 * POOL_SIZE);
});

test("a run still backs off if its pool cannot connect", async (t) => {
  const pool = new pg.Pool({ host: "127.0.0.1", port: 1 });
  t.after(() => pool.end());
  const transactions = open({ orders: fromPg(pool) });
  await assert.rejects(transactions.run(assert.fail, { timeoutMs: 1000 }), /raise timeoutMs/);
  assert.ok(transactions.stats().retries < 10);
});

test("without `retry`, the error for a lost connection does not suggest a longer timeout", async (t) => {
  const { forget, transactions } = await behindNat(t);
  await assert.rejects(
    transactions.run((tx) => both(tx).then(forget)),
    /nothing was committed: .* then run it again$/,
  );
});
