/** Guards the members of docs/internals/private-members.md. Quorate would not notice if some of them went missing. */

import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";

import { createNamespace } from "cls-hooked";
import { withReplicas } from "drizzle-orm/pg-core";
import mariadb from "mariadb";
import mysql from "mysql2/promise";
import pg from "pg";
import QueryStream from "pg-query-stream";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";

import { ORDERS_URL, STOCK_URL } from "./databases.js";
import { application } from "./orms.js";

function assertMethods(owner, ...names) {
  for (const name of names) assert.equal(typeof owner[name], "function", name);
}

async function open(t, title) {
  const app = await application(title);
  t.after(app.close);
  return app;
}

test("pg", async (t) => {
  const { password } = new URL(ORDERS_URL);
  const client = new pg.Client(Object.assign(new URL(ORDERS_URL), { password: "wrong" }).href);
  const reported = {};
  client.connection.on("parameterStatus", (status) => (reported[status.parameterName] = status.parameterValue));
  client.connection.on("backendKeyData", ({ processID }) => (reported.processID = processID));
  await Object.assign(client, { password: () => password }).connect();
  t.after(() => client.end());
  assert.ok(client.connection.stream instanceof Socket);
  assert.equal(client.connection.stream.listenerCount("data"), 1);
  assert.deepEqual([reported.client_encoding, reported.processID], ["UTF8", client.processID]);
  assert.equal(client.processID, (await client.query("SELECT pg_backend_pid() AS pid")).rows[0].pid);
  assert.equal(typeof client.secretKey, "number");
  assertMethods(client.connection, "query", "parse", "bind", "execute", "sync");
  const events = ["RowDescription", "DataRow", "CommandComplete", "EmptyQuery", "Error", "ReadyForQuery"];
  assertMethods(pg.Query.prototype, ...events.map((event) => `handle${event}`));
});

test("pg-query-stream", () => {
  const stream = new QueryStream("SELECT 1");
  assert.equal(stream.cursor.text, "SELECT 1");
  assertMethods(stream, "handleError");
});

test("mysql2", async (t) => {
  const pool = mysql.createPool({ uri: STOCK_URL, namedPlaceholders: true });
  t.after(() => pool.end());
  const { _allConnections: all, _freeConnections: free, config } = pool.pool;
  const lent = await pool.getConnection();
  const { connection } = lent;
  assert.ok(connection.stream instanceof Socket);
  const query = { sql: "SELECT :a", values: { a: 1 } };
  connection._resolveNamedPlaceholders(query);
  assert.equal(query.sql, "SELECT ?");
  assert.deepEqual([all.toArray().includes(connection), all.length, free.length], [true, 1, 0]);
  lent.release();
  assert.deepEqual([free.length, config.connectionConfig.password], [1, new URL(STOCK_URL).password]);
});

test("mariadb", async (t) => {
  const address = new URL(STOCK_URL.replace("mysql:", "mariadb:"));
  address.searchParams.set("connectionLimit", "1");
  const pool = mariadb.createPool(address.href);
  t.after(() => pool.end());
  const first = await pool.getConnection();
  await first.release();
  const second = await pool.getConnection();
  await second.release();
  assert.ok(second.__tests.getSocket() instanceof Socket);
  assert.ok(second.prepareCache && second.info && second.info === first.info);
});

test("Drizzle", async (t) => {
  const { db, pool } = (await open(t, "Drizzle")).orders;
  assert.equal(withReplicas(db, [db]).$primary.$client, pool);
});

test("TypeORM", async (t) => {
  const { orders, stock } = await open(t, "TypeORM");
  const replication = { master: { url: STOCK_URL }, slaves: [] };
  const replicated = await new DataSource({ type: "mysql", replication }).initialize();
  t.after(() => replicated.destroy());
  assertMethods(orders.db.driver.master, "connect");
  for (const pool of [stock.db.driver.pool, replicated.driver.poolCluster]) assertMethods(pool, "getConnection");
});

test("Knex", async (t) => {
  const { client } = (await open(t, "Knex")).orders.db;
  assertMethods(Object.getPrototypeOf(client), "acquireConnection", "releaseConnection");
});

test("Sequelize", async (t) => {
  const { connectionManager } = (await open(t, "Sequelize")).orders.db;
  assertMethods(Object.getPrototypeOf(connectionManager), "getConnection", "releaseConnection", "destroyConnection");
  assert.equal(Sequelize._cls, undefined);
  const namespace = createNamespace("private members");
  Sequelize.useCLS(namespace);
  assert.equal(Sequelize._cls, namespace);
});
