/**
 * Measures transactions that update one row in PostgreSQL and one in MariaDB, without a Quorate cluster. The baseline
 * sends plain prepares and commits through the drivers, with no log and no recovery. The target ratio is 1. The two
 * take turns, and each one's better round counts.
 *
 *     npm run bench -w bench -- no-cluster
 */

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Transactions } from "@quorate/transactions/client";
import mysql from "mysql2/promise";
import pg from "pg";

import { report } from "../report.ts";
import { compare, repeat, rows } from "./rates.ts";

const ROWS = 1000;
const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
const [orders, stock] = [postgres, mariadb].map(({ url, password }) => url.replace("@", `:${password}@`));
await Promise.all([postgres.start(), mariadb.start()]);
const transactions = new Transactions({ participants: { orders, stock } });
const pools = [new pg.Pool({ connectionString: orders }), mysql.createPool({ uri: stock!, trace: false })] as const;
let count = 0;
const nextUpdate = (): string => `UPDATE items SET amount = amount + 1 WHERE id = ${count++ % ROWS}`;

function withQuorate(): Promise<unknown> {
  const update = nextUpdate();
  return transactions.run((tx) =>
    Promise.all([tx.postgres("orders").query(update), tx.mariadb("stock").query(update)]),
  );
}

async function bare(): Promise<void> {
  const [update, name] = [nextUpdate(), `'bench${count}'`];
  const [one, other] = await Promise.all([pools[0].connect(), pools[1].getConnection()]);
  await Promise.all([one.query("BEGIN"), other.query(`XA START ${name}`)]);
  await Promise.all([one.query(update), other.query(update)]);
  const prepared = other.query(`XA END ${name}`).then(() => other.query(`XA PREPARE ${name}`));
  await Promise.all([one.query(`PREPARE TRANSACTION ${name}`), prepared]);
  await Promise.all([one.query(`COMMIT PREPARED ${name}`), other.query(`XA COMMIT ${name}`)]);
  one.release();
  other.release();
}

try {
  const values = Array.from({ length: ROWS }, (_, id) => `(${id}, 0)`).join();
  for (const text of ["CREATE TABLE items (id int PRIMARY KEY, amount int)", `INSERT INTO items VALUES ${values}`]) {
    await Promise.all([pools[0].query(text), pools[1].query(text)]);
  }
  for (const clients of [1, 8]) {
    const best = await compare({
      "transactions without a cluster": (ms) => repeat(clients, ms, withQuorate),
      "bare prepares and commits": (ms) => repeat(clients, ms, bare),
    });
    report("PostgreSQL and MariaDB, one row in each", rows(clients, best));
  }
} finally {
  await Promise.all([transactions.close(), ...pools.map((pool) => pool.end())]);
  await Promise.all([postgres.remove(), mariadb.remove()]);
}
