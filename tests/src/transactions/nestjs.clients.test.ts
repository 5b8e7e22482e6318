/** Runs `examples/nestjs` from the packed package as its README describes, with two instances. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { peerFile } from "@quorate/testkit/peers/installed";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program, type Variables } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import mysql, { type RowDataPacket } from "mysql2/promise";
import pg from "pg";

import { COMMAND_MS, InstalledPackage, ROOT } from "../package/installed-package.ts";
import { addressOf } from "./sql.ts";

const [postgres, mariadb, installed] = [new PostgresServer(), new MariaDbServer(), new InstalledPackage()];
const host = ownAddress();
const ORDERS_ADMIN_URL = addressOf(postgres);
const STOCK_ADMIN_URL = mariadb.adminUrl.replace("@", `:${mariadb.password}@`);
const orders = new pg.Pool({ connectionString: ORDERS_ADMIN_URL, max: 1, idleTimeoutMillis: 0 });
const stock = mysql.createPool(STOCK_ADMIN_URL);
const programs: Program[] = [];
const instances: Program[] = [];

function node(file: string, variables: Variables = {}): Program {
  const program = new Program(process.execPath, [file], variables, { cwd: installed.directory });
  programs.push(program);
  return program;
}

async function succeeds(program: Program): Promise<void> {
  const { status, stdout, stderr } = await program.complete("", COMMAND_MS);
  assert.equal(status, 0, stdout + stderr);
}

async function place(instance: number, id: string, item = "lamp"): Promise<number> {
  const headers = { "content-type": "application/json", connection: "close" };
  const body = JSON.stringify({ item });
  return (await fetch(`http://${host}:${3000 + instance}/orders/${id}`, { method: "PUT", headers, body })).status;
}

async function get(instance: number, route: string): Promise<string> {
  return (await fetch(`http://${host}:${3000 + instance}/${route}`, { headers: { connection: "close" } })).text();
}

/** The number of orders, and the number of lamps that have left the stock. */
async function sold(): Promise<readonly number[]> {
  const [[row]] = await stock.query<RowDataPacket[]>("SELECT 100 - count AS taken FROM stock");
  return [(await orders.query("SELECT FROM orders")).rows.length, Number(row!["taken"])];
}

async function isWaitingForLock(): Promise<boolean> {
  return (await orders.query("SELECT FROM pg_locks WHERE NOT granted")).rows.length > 0;
}

before(async () => {
  await Promise.all([postgres.start(), mariadb.start(), installed.install()]);
  const filter = (file: string): boolean => !/nestjs\/(node_modules|dist)$/.test(file);
  fs.cpSync(path.join(ROOT, "examples/nestjs"), installed.directory, { recursive: true, filter });
  const modules = peerFile("nestjs", "node_modules");
  for (const name of fs.readdirSync(modules)) {
    const target = path.join(installed.directory, "node_modules", name);
    if (!fs.existsSync(target)) fs.symlinkSync(path.join(modules, name), target);
  }
  await orders.query(`CREATE ROLE app LOGIN PASSWORD '${postgres.password}'`);
  await stock.query(`CREATE USER app IDENTIFIED BY '${mariadb.password}'`);
  await succeeds(node("node_modules/typescript/bin/tsc"));
  // Several instances may migrate at once.
  await Promise.all([1, 2, 3, 4].map(() => succeeds(node("dist/migrate.js", { ORDERS_ADMIN_URL, STOCK_ADMIN_URL }))));

  // Another database stands in for the read replica. It has a row of its own, which shows where a query went.
  await orders.query("CREATE DATABASE replica");
  const replica = new pg.Pool({ connectionString: ORDERS_ADMIN_URL.replace(/bank$/, "replica") });
  await replica.query("CREATE TABLE orders AS SELECT 'old' AS id, 'vase' AS item; GRANT SELECT ON orders TO app");
  await replica.end();

  const ORDERS_URL = ORDERS_ADMIN_URL.replace("//bank", "//app");
  const STOCK_URL = STOCK_ADMIN_URL.replace("//admin", "//app");
  const ORDERS_REPLICA_URL = ORDERS_URL.replace(/bank$/, "replica");
  for (const PORT of ["3000", "3001"]) {
    instances.push(
      node("dist/main.js", { ORDERS_URL, ORDERS_REPLICA_URL, STOCK_URL, HOST: host, PORT, NODE_ENV: "test" }),
    );
  }
  for (const instance of instances) await instance.prints(/listening at/, COMMAND_MS);
});

after(async () => {
  for (const program of programs) program.kill();
  await Promise.all([orders.end(), stock.end()]);
  await Promise.all([postgres.remove(), mariadb.remove()]);
  installed.remove();
});

test("an order changes both databases once, or neither, and the list comes from the replica", async () => {
  assert.deepEqual([await place(0, "1"), await place(1, "1"), await place(1, "2", "sofa")], [200, 200, 409]);
  assert.deepEqual(await sold(), [1, 1]);
  assert.equal(await get(0, "orders"), '[{"id":"old","item":"vase"}]');
  await instances[0]!.prints(/order 1 is placed/, COMMAND_MS);
});

test("the other instance finishes the order of one that is killed during its commit", async () => {
  // A trigger on the marker row holds MariaDB's commit, which is the decision, for as long as this test locks a row.
  await stock.query("CREATE TABLE gate AS SELECT 0 AS passed");
  await stock.query(`CREATE TRIGGER quorate_bank.hold AFTER INSERT ON quorate_bank.branches FOR EACH ROW
    IF NEW.state = 'decides' THEN SET innodb_lock_wait_timeout = 600; UPDATE bank.gate SET passed = 1; END IF`);
  const gate = await stock.getConnection();
  await gate.query("BEGIN");
  await gate.query("SELECT * FROM gate FOR UPDATE");
  const lost = assert.rejects(place(0, "3"));
  await until("the commit waits", async () =>
    JSON.stringify((await stock.query("SHOW PROCESSLIST"))[0]).includes("UPDATE bank.gate"),
  );
  await instances[0]!.killed();
  await lost;
  await until("the branch is in doubt", async () =>
    (await get(1, "metrics")).includes('in_doubt{participant="orders"} 1'),
  );
  await gate.query("COMMIT");
  gate.release();
  await until("recovery commits the order", async () => (await sold()).join() === "2,2");
  assert.deepEqual([await place(1, "3"), await sold()], [200, [2, 2]]);
});

test("on SIGTERM an instance stops listening, finishes its running order, and exits", async () => {
  await orders.query("BEGIN; LOCK orders");
  const placing = place(1, "4");
  await until("the order waits", isWaitingForLock);
  const stopping = instances[1]!.terminate();
  await until("the port is closed", () =>
    get(1, "metrics").then(
      () => false,
      () => true,
    ),
  );
  await orders.query("COMMIT");
  assert.deepEqual([await placing, await sold()], [200, [3, 3]]);
  await stopping;
  assert.deepEqual((await orders.query("TABLE pg_prepared_xacts")).rows, []);
});
