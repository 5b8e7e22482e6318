/**
 * Measures what `run` costs in processor time, counting the client and both database servers together. Each update is
 * sent through a pool in a transaction of its own, as an ORM would send it. The loads take turns, and each one's
 * cheapest round counts. The servers' times come from `/proc`, so this needs Linux.
 *
 *     npm run bench -w bench -- run-cost
 */

import fs from "node:fs";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Transactions } from "@quorate/transactions/client";
import { mysqlPool } from "@quorate/transactions/mysql2";
import { pgPool } from "@quorate/transactions/pg";
import mysql from "mysql2/promise";
import pg from "pg";

import { report, type Row } from "../report.ts";
import { repeat } from "./rates.ts";

const CALLERS = 16;
const ROWS = 1000;
const ROUNDS = 3;
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 1500);
/** Linux reports processor time in ticks of 10 ms. */
const TICK_MS = 10;

interface Connection {
  query(text: string): Promise<unknown>;
  release(): void;
}
type Load = () => Promise<unknown>;

const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
const [orders, stock] = [postgres, mariadb].map(({ url, password }) => url.replace("@", `:${password}@`));
await Promise.all([postgres.start(), mariadb.start()]);
const transactions = new Transactions({ participants: { orders, stock } });
const plain = {
  p: new pg.Pool({ connectionString: orders, max: CALLERS }),
  m: mysql.createPool({ uri: stock!, connectionLimit: CALLERS }),
};
const ours = { p: pgPool(transactions, "orders"), m: mysqlPool(transactions, "stock").promise() };
let count = 0;
const nextUpdate = (): string => `UPDATE items SET amount = amount + 1 WHERE id = ${count++ % ROWS}`;

async function update(connecting: Promise<Connection>): Promise<void> {
  const connection = await connecting;
  for (const text of ["BEGIN", nextUpdate(), "COMMIT"]) await connection.query(text);
  connection.release();
}

/** Two-phase commit with no log and no recovery. */
async function bare(): Promise<void> {
  const [text, name] = [nextUpdate(), `'bench${count}'`];
  const [one, other] = await Promise.all([plain.p.connect(), plain.m.getConnection()]);
  for (const each of ["BEGIN", text]) await one.query(each);
  for (const each of [`XA START ${name}`, text, `XA END ${name}`]) await other.query(each);
  await Promise.all([one.query(`PREPARE TRANSACTION ${name}`), other.query(`XA PREPARE ${name}`)]);
  await Promise.all([one.query(`COMMIT PREPARED ${name}`), other.query(`XA COMMIT ${name}`)]);
  one.release();
  other.release();
}

/** The least that keeps the outcome of a lost commit: a local transaction that also inserts a marker row. */
async function withMarker(): Promise<void> {
  const connection = await plain.p.connect();
  const commit = `INSERT INTO quorate_tx.branches VALUES ('bench${count}', 'decides'); COMMIT`;
  for (const text of ["BEGIN", nextUpdate(), commit]) await connection.query(text);
  connection.release();
}

/** The processor time so far of this process's children and their descendants, in milliseconds. */
function serversMs(pid: number | string = process.pid): number {
  let totalMs = 0;
  for (const child of readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []) {
    // These four fields are the user and system time of the process, and of its children that have exited.
    const ticks = readProc(`${child}/stat`).split(") ")[1]?.split(" ").slice(11, 15) ?? [];
    totalMs += ticks.reduce((sum, each) => sum + Number(each) * TICK_MS, serversMs(child));
  }
  return totalMs;
}

function readProc(file: string): string {
  try {
    return fs.readFileSync(`/proc/${file}`, "utf8");
  } catch {
    // The process has exited meanwhile.
    return "";
  }
}

async function costOf(load: Load): Promise<{ client: number; servers: number }> {
  const [usage, beforeMs] = [process.cpuUsage(), serversMs()];
  let calls = 0;
  await repeat(CALLERS, ROUND_MS, () => (calls++, load()));
  const { user, system } = process.cpuUsage(usage);
  return { client: (user + system) / 1000 / calls, servers: (serversMs() - beforeMs) / calls };
}

/** Returns a row for each load, with its cost as a multiple of the first load's. */
async function compare(loads: Readonly<Record<string, Load>>): Promise<readonly Row[]> {
  const best = new Map<string, { client: number; servers: number; total: number }>();
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [what, load] of Object.entries(loads)) {
      const { client, servers } = await costOf(load);
      const total = client + servers;
      if (total < (best.get(what)?.total ?? Infinity)) best.set(what, { client, servers, total });
    }
  }
  const floor = [...best.values()][0]!.total;
  return Array.from(best, ([what, { client, servers, total }]) => {
    return {
      what,
      "client ms": client.toFixed(3),
      "servers ms": servers.toFixed(3),
      ratio: (total / floor).toFixed(2),
    };
  });
}

const COMPARISONS: Readonly<Record<string, Readonly<Record<string, Load>>>> = {
  "one update in PostgreSQL (target 1.5)": {
    "local transaction": () => update(plain.p.connect()),
    "the same with a marker row": withMarker,
    run: () => transactions.run(() => update(ours.p.connect())),
  },
  "one update in MariaDB or MySQL (target 1.5)": {
    "local transaction": () => update(plain.m.getConnection()),
    run: () => transactions.run(() => update(ours.m.getConnection())),
  },
  "one update in each (target 1.3)": {
    "bare prepares and commits": bare,
    run: () => transactions.run(() => update(ours.p.connect()).then(() => update(ours.m.getConnection()))),
  },
  "one read in PostgreSQL": {
    query: () => plain.p.query("SELECT 1"),
    run: () => transactions.run(() => ours.p.query("SELECT 1")),
  },
};

try {
  const values = Array.from({ length: ROWS }, (_, id) => `(${id}, 0)`).join();
  for (const text of ["CREATE TABLE items (id int PRIMARY KEY, amount int)", `INSERT INTO items VALUES ${values}`]) {
    await Promise.all([plain.p.query(text), plain.m.query(text)]);
  }
  // The first run creates our tables.
  await transactions.run(() => ours.p.query("SELECT 1"));
  for (const [title, loads] of Object.entries(COMPARISONS)) {
    if (title.includes(process.env["QUORATE_BENCH_ONLY"] ?? "")) report(title, await compare(loads));
  }
} finally {
  await Promise.all([transactions.close(), ...[plain.p, plain.m, ours.p, ours.m].map((pool) => pool.end())]);
  await Promise.all([postgres.remove(), mariadb.remove()]);
}
