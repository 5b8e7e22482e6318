/** The participants `orders` in PostgreSQL and `stock` in MariaDB or MySQL, each with an empty table `items`. */

import { after, beforeEach } from "node:test";

import mysql from "mysql2/promise";
import pg from "pg";
import { Transactions } from "quorate/transactions";

export const { ORDERS_URL, STOCK_URL, STOCK_ADMIN_URL } = process.env;
/** The databases to test. The suite with MySQL leaves out PostgreSQL, which the suite with MariaDB has covered. */
export const NAMES = process.env.QUORATE_TEST_DATABASE === "mysql" ? ["stock"] : ["orders", "stock"];
const admins = { orders: new pg.Pool({ connectionString: ORDERS_URL }), stock: mysql.createPool(STOCK_ADMIN_URL) };
const clients = [];

for (const name of ["orders", "stock"]) {
  const time = name === "orders" ? "timestamptz" : "datetime";
  await rows(name, `CREATE TABLE IF NOT EXISTS items (id int PRIMARY KEY, at ${time})`);
}
beforeEach(clear);
after(async () => {
  await Promise.all(clients.map((each) => each.close()));
  await Promise.all([admins.orders.end(), admins.stock.end()]);
});

/**
 * @param parameters - For the address of `stock`.
 * @param replicas - The addresses of each participant's read replicas.
 */
export function open(parameters = {}, replicas = {}) {
  const stock = new URL(STOCK_URL);
  for (const [name, value] of Object.entries(parameters)) stock.searchParams.set(name, value);
  clients.push(
    new Transactions({
      participants: {
        orders: { url: ORDERS_URL, replicas: replicas.orders },
        stock: { url: stock.href, replicas: replicas.stock },
      },
    }),
  );
  return clients.at(-1);
}

/** Runs a statement on a connection that is none of ours. */
export async function rows(name, sql) {
  const result = await admins[name].query(sql);
  return result.rows ?? result[0];
}

/** Runs statements one by one. */
export async function setUp(name, ...statements) {
  for (const sql of statements) await rows(name, sql);
}

/** A connection that is none of ours. */
export function connect(name) {
  return name === "orders" ? admins.orders.connect() : admins.stock.getConnection();
}

/** The committed items. */
export async function ids(name) {
  return (await rows(name, "SELECT id FROM items ORDER BY id")).map(({ id }) => id);
}

export async function clear() {
  await Promise.all(["orders", "stock"].map((name) => rows(name, "DELETE FROM items")));
}
