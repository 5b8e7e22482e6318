/**
 * A client of the bank, in a process of its own that tests kill. It moves money between accounts in PostgreSQL, MariaDB
 * and a key space until its standard input ends, and prints the reported outcome of each transfer.
 */

import { randomInt } from "node:crypto";

import {
  type DistributedTransaction,
  fromMysql2,
  fromPg,
  type Orm,
  OutcomeUnknown,
  Transactions,
} from "@quorate/transactions/client";
import mysql from "mysql2/promise";
import pg from "pg";

export const ACCOUNTS = 50;
const PLACES = ["orders", "stock", "etcd"] as const;
type Store = (typeof PLACES)[number];
type Databases = {
  orders: { url: string; orm: Orm<pg.PoolClient> };
  stock: { url: string; orm: Orm<mysql.PoolConnection> };
};

/** A line that the client prints. */
export interface ReportedTransfer {
  readonly tx: string;
  readonly outcome: "committed" | "unknown";
  readonly places: readonly Store[];
}

const WORKERS = 4;

async function add(
  tx: DistributedTransaction<Databases>,
  place: Store,
  account: number,
  amount: number,
): Promise<void> {
  if (place === "etcd") {
    const keys = tx.keyspace(place);
    const balance = Number(await keys.get(`account/${account}`)) + amount;
    return keys.put(`account/${account}`, String(balance));
  }
  if (place === "orders") {
    const text = "UPDATE accounts SET balance = balance + $1 WHERE id = $2";
    return void (await tx.orders.query(text, [amount, account]));
  }
  const text = "UPDATE accounts SET balance = balance + ? WHERE id = ?";
  await tx.stock.query(text, [amount, account]);
}

function report(transfer: ReportedTransfer): void {
  process.stdout.write(`${JSON.stringify(transfer)}\n`);
}

async function work(transactions: Transactions<Databases>, isStopping: () => boolean): Promise<void> {
  while (!isStopping()) {
    // All transfers take their locks in the same order, which prevents deadlocks.
    const places = PLACES.filter(() => randomInt(4) > 0);
    const [first] = places;
    if (first === undefined) continue;
    const others = places.length === 1 ? places : places.slice(1);
    const amount = randomInt(1, 10);
    // For some transfers that involve only the SQL databases, let one of the databases record the commit decision.
    const decidedBy = places.includes("etcd") ? undefined : [undefined, ...places][randomInt(3)];
    try {
      const { tx } = await transactions.commit(
        async (tx) => {
          await add(tx, first, randomInt(ACCOUNTS), -amount * others.length);
          for (const place of others) await add(tx, place, randomInt(ACCOUNTS), amount);
        },
        { decidedBy, using: places.filter((place) => place !== "etcd") },
      );
      report({ tx, outcome: "committed", places });
    } catch (error) {
      // After any other error, the transaction has committed nothing.
      if (error instanceof OutcomeUnknown) report({ tx: error.tx, outcome: "unknown", places });
      else process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    }
  }
}

/** Run only when started as a program, because tests also import this file for its constants. */
if (process.argv[2] === "run") {
  let isStopping = false;
  process.stdin.resume().once("end", () => (isStopping = true));
  const [orders = "", stock = "", ...endpoints] = process.argv.slice(3);
  const pools = [new pg.Pool({ connectionString: orders }).on("error", () => {}), mysql.createPool(stock)] as const;
  const participants: Databases = {
    orders: { url: orders, orm: fromPg(pools[0]) },
    stock: { url: stock, orm: fromMysql2(pools[1]) },
  };
  const transactions = new Transactions({ endpoints, participants, retry: true });
  await Promise.all(Array.from({ length: WORKERS }, () => work(transactions, () => isStopping)));
  await transactions.close();
  await Promise.allSettled(pools.map((pool) => pool.end()));
}
