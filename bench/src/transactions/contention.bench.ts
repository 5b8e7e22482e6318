/**
 * Measures transactions under contention. Each transaction updates one row in
 * PostgreSQL and one in MariaDB. The callers are split over two independent clients. Each item below compares two
 * loads, which take turns.
 *
 * - Updating the same rows in opposite orders, compared with one order.
 * - Updating the same rows with 24 callers behind PgBouncer's pool of 20, compared with 12 callers.
 * - Updating separate rows with `isolation: "serializable"`, compared with the default isolation.
 *
 *     npm run bench -w bench -- contention
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import {
  type TransactionRunOptions,
  type DistributedTransaction,
  fromMysql2,
  fromPg,
  type Orm,
  Transactions,
} from "quorate/transactions";
import mysql from "mysql2/promise";
import pg from "pg";

import { BASELINE, OURS, Samples, setting } from "../samples.ts";
import { repeat } from "./rates.ts";

type Databases = Record<
  "orders" | "stock",
  { url: string; secret: string; orm: Orm<{ query(text: string): Promise<unknown> }> }
>;

interface Load {
  readonly callers: number;
  readonly work: (tx: DistributedTransaction<Databases>, caller: number) => Promise<void>;
  readonly options?: TransactionRunOptions;
}

const ROUNDS = setting("ROUNDS", 3);
const ROUND_MS = setting("MS", 5000);

const samples = new Samples();
const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
const bouncer = new PgBouncer(postgres);
const directory = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const passwordFile = path.join(directory, "password");
const addressOf = ({ url }: { readonly url: string }) => url.replace("@", `:${postgres.password}@`);

async function update(tx: DistributedTransaction<Databases>, id: number, isReversed = false): Promise<void> {
  const text = `UPDATE items SET amount = amount + 1 WHERE id = ${id}`;
  const works = [() => tx.orders.query(text), () => tx.stock.query(text)];
  for (const work of isReversed ? works.toReversed() : works) await work();
}

/**
 * Compares a load with its baseline. The pools connect to `orders`, which is PostgreSQL or the PgBouncer in front of
 * it.
 */
async function measure(what: string, orders: string, loads: Readonly<Record<string, Load>>): Promise<void> {
  const secret = `file:${passwordFile}`;
  const pools = [0, 1].map(
    () =>
      [
        new pg.Pool({ connectionString: addressOf({ url: orders }), max: 20 }),
        mysql.createPool({ uri: addressOf(mariadb), connectionLimit: 20 }),
      ] as const,
  );
  const clients = pools.map(([p, m]) => {
    const participants = {
      orders: { url: postgres.url, secret, orm: fromPg(p) },
      stock: { url: mariadb.url, secret, orm: fromMysql2(m) },
    };
    return new Transactions<Databases>({ participants, retry: true });
  });
  // Run one unmeasured transaction first, which creates Quorate's tables.
  for (const client of clients) await client.run((tx) => update(tx, 0), { timeoutMs: 60_000 });
  // Round 0 warms up, and does not count.
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [system, { callers, work, options }] of Object.entries(loads)) {
      const startMs = performance.now();
      let [commits, rejected] = [0, 0];
      const call = (caller: number) =>
        clients[caller % 2]!.run((tx) => work(tx, caller), options).then(
          () => commits++,
          () => rejected++,
        );
      await Promise.all(Array.from({ length: callers }, (_, caller) => repeat(1, ROUND_MS, () => call(caller))));
      if (rejected > 0) console.error(`${system}, ${what}: ${rejected} runs failed, and do not count`);
      if (round > 0) samples.add(system, what, (1000 * commits) / (performance.now() - startMs), "/s");
    }
  }
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(pools.flat().map((pool) => pool.end()));
}

async function measureAll(): Promise<void> {
  const sameRows = (tx: DistributedTransaction<Databases>) => update(tx, 0);
  await measure("opposite lock orders instead of one", postgres.url, {
    [OURS]: { callers: 8, work: (tx, caller) => update(tx, 0, caller >= 4) },
    [BASELINE]: { callers: 8, work: sameRows },
  });
  await measure("24 callers instead of 12 behind PgBouncer", bouncer.url, {
    [OURS]: { callers: 24, work: sameRows },
    [BASELINE]: { callers: 12, work: sameRows },
  });
  await measure("serializable instead of default isolation", postgres.url, {
    [OURS]: { callers: 8, work: update, options: { isolation: "serializable" } },
    [BASELINE]: { callers: 8, work: update },
  });
}

try {
  await Promise.all([postgres.start(), mariadb.start()]);
  await bouncer.start();
  writeFileSync(passwordFile, postgres.password);
  const values = Array.from({ length: 8 }, (_, id) => `(${id}, 0)`).join();
  for (const pool of [new pg.Pool({ connectionString: addressOf(postgres) }), mysql.createPool(addressOf(mariadb))]) {
    const database: { query(text: string): Promise<unknown> } = pool;
    await database.query("CREATE TABLE items (id int PRIMARY KEY, amount int)");
    await database.query(`INSERT INTO items VALUES ${values}`);
    await pool.end();
  }
  await measureAll();
  samples.print("Commits under contention");
} finally {
  await Promise.all([bouncer.remove(), postgres.remove(), mariadb.remove()]);
  rmSync(directory, { recursive: true });
}
