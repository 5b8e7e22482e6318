/** The process that makes one load of `run-cost.bench.ts`. It runs a round for each message, and answers with its cost. */

import { Socket } from "node:net";

import { Transactions } from "quorate/transactions";
import { mysqlPool } from "quorate/mysql2";
import { pgPool } from "quorate/pg";
import mysql from "mysql2/promise";
import pg from "pg";

import { repeat } from "./rates.ts";

export interface Round {
  readonly calls: number;
  readonly clientMs: number;
  /** The requests to the databases, including those that nobody waits for. */
  readonly requests: number;
}

export type Load =
  | `${"local" | "run"}${"Postgres" | "MariaDb" | "Five"}`
  | "setUp"
  | "withMarker"
  | "bare"
  | "runBoth"
  | "read"
  | "runRead";

interface Connection {
  query(text: string): Promise<unknown>;
  release(): void;
}

const CALLERS = 16;
const ROWS = 10_000;
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 2000);

// The cast is safe because the benchmark passes these arguments.
const [load, orders, stock] = process.argv.slice(2) as [Load, string, string];
const plain = {
  p: new pg.Pool({ connectionString: orders, max: CALLERS, idleTimeoutMillis: 0 }),
  m: mysql.createPool({ uri: stock, connectionLimit: CALLERS }),
};
const transactions = /^(run|setUp)/.test(load) ? new Transactions({ participants: { orders, stock } }) : undefined;
const ours = transactions && { p: pgPool(transactions, "orders"), m: mysqlPool(transactions, "stock").promise() };
const run = (work: (pools: NonNullable<typeof ours>) => Promise<unknown>) => transactions!.run(() => work(ours!));
let count = 0;
let requests = 0;
const nextUpdate = (): string => `UPDATE items SET amount = amount + 1 WHERE id = ${count++ % ROWS}`;
const five = (): readonly string[] => Array.from({ length: 5 }, nextUpdate);

async function send(connecting: Promise<Connection>, ...texts: readonly string[]): Promise<void> {
  const connection = await connecting;
  for (const text of texts) await connection.query(text);
  connection.release();
}

const update = (connecting: Promise<Connection>) => send(connecting, "BEGIN", nextUpdate(), "COMMIT");

const LOADS: Readonly<Record<Load, () => Promise<unknown>>> = {
  async setUp() {
    const values = Array.from({ length: ROWS }, (_, id) => `(${id}, 0)`).join();
    for (const text of ["CREATE TABLE items (id int PRIMARY KEY, amount int)", `INSERT INTO items VALUES ${values}`]) {
      await Promise.all([plain.p.query(text), plain.m.query(text)]);
    }
    // The first run creates our tables.
    await LOADS.runBoth();
  },
  localPostgres: () => update(plain.p.connect()),
  localMariaDb: () => update(plain.m.getConnection()),
  localFive: () => send(plain.p.connect(), "BEGIN", ...five(), "COMMIT"),
  /** The least that keeps the outcome of a lost commit: a local transaction that also inserts a marker row. */
  withMarker() {
    const commit = `INSERT INTO quorate_tx.branches VALUES ('bench${count}', 'decides'); COMMIT`;
    return send(plain.p.connect(), "BEGIN", nextUpdate(), commit);
  },
  /** Two-phase commit with no log and no recovery. */
  async bare() {
    const [text, name] = [nextUpdate(), `'bench${count}'`];
    const [one, other] = await Promise.all([plain.p.connect(), plain.m.getConnection()]);
    for (const each of ["BEGIN", text]) await one.query(each);
    for (const each of [`XA START ${name}`, text, `XA END ${name}`]) await other.query(each);
    await Promise.all([one.query(`PREPARE TRANSACTION ${name}`), other.query(`XA PREPARE ${name}`)]);
    await Promise.all([one.query(`COMMIT PREPARED ${name}`), other.query(`XA COMMIT ${name}`)]);
    one.release();
    other.release();
  },
  read: () => plain.p.query("SELECT 1"),
  runPostgres: () => run(({ p }) => update(p.connect())),
  runMariaDb: () => run(({ m }) => update(m.getConnection())),
  runBoth: () => run(({ p, m }) => update(p.connect()).then(() => update(m.getConnection()))),
  runFive: () =>
    run(async ({ p }) => {
      for (const text of five()) await p.query(text);
    }),
  runRead: () => run(({ p }) => p.query("SELECT 1")),
};

async function round(): Promise<void> {
  const usage = process.cpuUsage();
  let calls = (requests = 0);
  await repeat(CALLERS, ROUND_MS, () => (calls++, LOADS[load]()));
  const { user, system } = process.cpuUsage(usage);
  process.send!({ calls, clientMs: (user + system) / 1000, requests } satisfies Round);
}

for (const method of ["_write", "_writev"] as const) {
  const write: (...args: unknown[]) => void = Reflect.get(Socket.prototype, method) as never;
  Reflect.set(Socket.prototype, method, function (this: Socket, ...args: unknown[]) {
    requests++;
    write.apply(this, args);
  });
}
await LOADS[load]();
process.on("message", () => void round()).on("disconnect", () => process.exit());
process.send!("ready");
