/**
 * The process that makes one load of `run-cost.bench.ts`. It runs a round for each message, and answers with its cost.
 */

import { Socket } from "node:net";

import { fromMysql2, fromPg, Transactions } from "quorate/transactions";
import mysql from "mysql2/promise";
import pg from "pg";

import { setting } from "../samples.ts";
import { repeat } from "./rates.ts";

export interface Round {
  readonly calls: number;
  readonly clientMs: number;
  /** The requests to the databases, including those that nobody waits for. */
  readonly requests: number;
}

export type Load = "setUp" | "bare" | "local" | "run" | "bareOnOne" | "runOnOne";

const CALLERS = 16;
const ROWS = 10_000;
/** The transactions before the first round. Until then, much of a process's time goes to V8's optimising compiler. */
const WARM_UP = setting("WARM_UP", 12_000);
const ROUND_MS = setting("MS", 2000);

// The cast is safe because the benchmark passes these arguments.
const [load, orders, stock] = process.argv.slice(2) as [Load, string, string];
const plain = {
  p: new pg.Pool({ connectionString: orders, max: CALLERS, idleTimeoutMillis: 0 }),
  m: mysql.createPool({ uri: stock, connectionLimit: CALLERS }),
};
const transactions = /^(run|setUp)/.test(load)
  ? new Transactions({
      participants: { orders: { url: orders, orm: fromPg(plain.p) }, stock: { url: stock, orm: fromMysql2(plain.m) } },
    })
  : undefined;
let count = 0;
let requests = 0;
const nextUpdate = (): string => `UPDATE items SET amount = amount + 1 WHERE id = ${count++ % ROWS}`;

const LOADS: Readonly<Record<Load, () => Promise<unknown>>> = {
  async setUp() {
    const values = Array.from({ length: ROWS }, (_, id) => `(${id}, 0)`).join();
    for (const text of ["CREATE TABLE items (id int PRIMARY KEY, amount int)", `INSERT INTO items VALUES ${values}`]) {
      await Promise.all([plain.p.query(text), plain.m.query(text)]);
    }
    // The first run creates our tables.
    await LOADS.run();
  },
  /** Two ordinary transactions, which are not atomic together. */
  async local() {
    const texts = ["BEGIN", nextUpdate(), "COMMIT"];
    const [one, other] = await Promise.all([plain.p.connect(), plain.m.getConnection()]);
    for (const each of texts) await one.query(each);
    for (const each of texts) await other.query(each);
    one.release();
    other.release();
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
  run: () =>
    transactions!.run(async (tx) => {
      const text = nextUpdate();
      await tx.orders.query(text);
      await tx.stock.query(text);
    }),
  /** An ordinary transaction in PostgreSQL alone. */
  async bareOnOne() {
    const one = await plain.p.connect();
    for (const each of ["BEGIN", nextUpdate(), "COMMIT"]) await one.query(each);
    one.release();
  },
  runOnOne: () => transactions!.run((tx) => tx.orders.query(nextUpdate()), { using: ["orders"] }),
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
for (let left = load === "setUp" ? 0 : WARM_UP; left > 0; left -= CALLERS) {
  await Promise.all(Array.from({ length: CALLERS }, () => LOADS[load]()));
}
process.on("message", () => void round()).on("disconnect", () => process.exit());
process.send!("ready");
