/** The participants `orders` in PostgreSQL and `stock` in MariaDB or MySQL, each with an empty table `items`. */

import assert from "node:assert/strict";
import { inspect } from "node:util";
import { after, afterEach, beforeEach } from "node:test";

import mysql from "mysql2/promise";
import pg from "pg";
import { Transactions } from "quorate/transactions";

export const { ORDERS_URL, STOCK_URL, STOCK_ADMIN_URL } = process.env;
export const NAMES = ["orders", "stock"];
/** The risks that `stock` accepts, so that the tests can list it first too. */
export const ANY_ORDER = ["early-unlock", "xa-in-binary-log"];
export const FAILURE = new Error("the application has failed");
/** A statement that outlasts the test's deadline unless it is cancelled. */
export const SLEEP = { orders: "SELECT pg_sleep(1000)", stock: "SELECT sleep(1000)" };
/** A statement for PostgreSQL that causes a retry. */
export const CONFLICT = "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$";
export const fail = () => Promise.reject(FAILURE);
export const range = (length) => Array.from({ length }, (_, index) => index);
const admins = { orders: new pg.Pool({ connectionString: ORDERS_URL }), stock: mysql.createPool(STOCK_ADMIN_URL) };
const clients = [];

for (const name of NAMES) {
  const time = name === "orders" ? "timestamptz" : "datetime";
  await rows(name, `CREATE TABLE IF NOT EXISTS items (id int PRIMARY KEY, at ${time})`);
}
beforeEach(clear);
afterEach(() => Promise.all(clients.splice(0).map((each) => each.close())));
after(() => Promise.all([admins.orders.end(), admins.stock.end()]));

export const IS_MYSQL = !(await rows("stock", "SELECT version() AS name"))[0].name.includes("MariaDB");

/** Puts the participants into the order in which the database `last` decides. */
export function ordered({ orders, stock }, last) {
  return last === "orders" ? { stock, orders } : { orders, stock };
}

/** Opens a client for the running test. The option `last` names the database to list last. */
export function open(orms, { last, ...options } = {}, { orders = ORDERS_URL, stock = STOCK_URL } = {}) {
  const participants = {
    orders: { url: orders, orm: orms.orders },
    stock: { url: stock, orm: orms.stock, accept: ANY_ORDER },
  };
  clients.push(new Transactions({ participants: ordered(participants, last), ...options }));
  return clients.at(-1);
}

/**
 * Makes a run whose function calls `end`. When that run has ended, calls `task` in the async context of its function.
 */
export async function afterRun(transactions, end, task) {
  const ended = Promise.withResolvers();
  let late;
  await transactions
    .run(() => ((late = ended.promise.then(task)), end()))
    .catch((error) => assert.equal(error, FAILURE));
  ended.resolve();
  await late;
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
  await Promise.all(NAMES.map((name) => rows(name, "DELETE FROM items")));
}

export async function assertItems(inOrders, inStock = inOrders) {
  assert.deepEqual(await Promise.all(NAMES.map(ids)), [inOrders, inStock]);
}

/** Matches an error by its text or that of its causes, since the ORMs wrap their drivers' errors. */
export function saying(pattern) {
  return (error) => pattern.test(inspect(error).replaceAll(/^\s+at .*/gm, ""));
}

export async function untilRunning(name, sql) {
  const list = name === "orders" ? "SELECT query FROM pg_stat_activity WHERE state = 'active'" : "SHOW PROCESSLIST";
  while (!JSON.stringify(await rows(name, list)).includes(sql));
}
