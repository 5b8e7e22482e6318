/** Follows the guide's advice on dumps while ten callers commit, and restores each dump with the binary log after it. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { promisify } from "node:util";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";
import mysql from "mysql2/promise";
import pg from "pg";
import { fromMysql2, fromPg, Transactions } from "quorate/transactions";

import { blockWith, exampleOf } from "../package/documented-code.ts";
import { addressOf } from "./sql.ts";

const GUIDE = "docs/guides/transactions.md";
const ORDINARY = exampleOf("Dumps and change feeds", GUIDE);
const DUMPS = 3;
const [postgres, source, target] = [new PostgresServer(), new MariaDbServer(), new MariaDbServer()];
const STOCK_URL = addressOf({ url: source.adminUrl.replace("/bank", "/shop"), password: source.password });
const [ordersPool, stockPool] = [new pg.Pool({ connectionString: addressOf(postgres) }), mysql.createPool(STOCK_URL)];
const orders = { url: addressOf(postgres), orm: fromPg(ordersPool) };
const stock = { url: STOCK_URL, orm: fromMysql2(stockPool) };
let lastId = 0;

before(async () => {
  await Promise.all([
    postgres.start(),
    source.start(["--log-bin=log", "--server-id=1", "--sync-binlog=1"]),
    target.start(),
  ]);
  // The slow trigger keeps a branch in MariaDB prepared for most of its run. It also fails each tenth run at its commit.
  await ordersPool.query(`CREATE TABLE orders (id int);
    CREATE FUNCTION verify() RETURNS trigger LANGUAGE plpgsql AS
      'BEGIN PERFORM pg_sleep(0.05); ASSERT NEW.id % 10 <> 0, ''declined''; RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER verify AFTER INSERT ON orders INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION verify()`);
});

after(async () => {
  await Promise.all([ordersPool.end(), stockPool.end()]);
  await Promise.all([postgres.remove(), source.remove(), target.remove()]);
});

/** Returns a function that runs a script in a folder of its own, where MariaDB's programs reach `server`. */
function shellFor(t: TestContext, server: MariaDbServer): (script: string) => Promise<string> {
  const cwd = temporaryDirectory(t);
  const options = `[client]\nhost=${new URL(server.url).hostname}\nport=3306\nuser=admin\npassword=${server.password}\n`;
  fs.writeFileSync(path.join(cwd, ".my.cnf"), options);
  const env = { ...process.env, HOME: cwd };
  return async (script) => (await promisify(execFile)("bash", ["-c", script], { cwd, env, maxBuffer: 2 ** 28 })).stdout;
}

/** Takes dumps under load. Resolves to the number of sales that each restore lacks, the binary log, and the warnings. */
async function dumpAndRestore(
  t: TestContext,
  participants: { orders: typeof orders; stock: typeof stock },
  script: string,
) {
  const [atSource, atTarget] = [shellFor(t, source), shellFor(t, target)];
  await atSource(
    'mariadb -e "CREATE OR REPLACE DATABASE shop; CREATE TABLE shop.sales (id int PRIMARY KEY); RESET MASTER"',
  );
  const warnings: string[] = [];
  const warn = (_: unknown, text = "") => void warnings.push(text);
  await using transactions = new Transactions({ participants, logger: { debug() {}, info() {}, warn, error: warn } });
  const load = { sales: 0, isOver: false };
  const sell = (id: number) =>
    transactions.run(
      async (tx) => {
        await tx.orders.query(`INSERT INTO orders VALUES (${id})`);
        await tx.stock.query(`INSERT INTO shop.sales VALUES (${id})`);
      },
      { timeoutMs: 60_000 },
    );
  const callers = Array.from({ length: 10 }, async () => {
    while (!load.isOver)
      await sell(++lastId).then(
        () => load.sales++,
        (error) => assert.match(error.message, /declined/),
      );
  });
  const dumps: string[] = [];
  try {
    while (dumps.length < DUMPS) {
      const { sales } = load;
      await until("more sales have committed", () => load.sales > sales + 20);
      dumps.push(await atSource(`${script}\ncat dump.sql`));
    }
  } finally {
    load.isOver = true;
    await Promise.all(callers);
  }
  const readLog = (flags: string) => atSource(`mariadb-binlog --read-from-remote-server ${flags} log.000001`);
  const missing: number[] = [];
  for (const dump of dumps) {
    const file = path.join(temporaryDirectory(t), "restore.sql");
    fs.writeFileSync(file, dump + (await readLog(`--start-position=${/MASTER_LOG_POS=(\d+)/.exec(dump)![1]}`)));
    // The replay goes on after an error, so that we can count what is missing.
    const restored = await atTarget(`mariadb --force < ${file}; mariadb -Ne "SELECT count(*) FROM shop.sales"`);
    missing.push(load.sales - Number(restored));
  }
  return { missing, log: await readLog(""), warnings };
}

test("if MariaDB is last, an ordinary dump loses nothing, and its log has only committed rows", async (t) => {
  const { missing, log, warnings } = await dumpAndRestore(t, { orders, stock }, ORDINARY);
  assert.deepEqual([missing, warnings], [[0, 0, 0], []]);
  assert.match(log, /sales VALUES \(\d*1\)/);
  assert.doesNotMatch(log, /XA PREPARE|sales VALUES \(\d*0\)/);
});

test("if MariaDB prepares, the guide's script loses nothing, and there is one warning", async (t) => {
  const { missing, warnings } = await dumpAndRestore(t, { stock, orders }, blockWith("coproc", GUIDE));
  assert.deepEqual([missing, warnings.length], [[0, 0, 0], 1]);
  assert.match(warnings[0]!, /^stock: .*change feed.*dump.*list it last/);
});

test("if MariaDB prepares, an ordinary dump loses sales, and the log has rows that never commit, as the guide says", async (t) => {
  const { missing, log } = await dumpAndRestore(t, { stock, orders }, ORDINARY);
  assert.ok(missing.some((count) => count > 0));
  assert.match(log, /sales VALUES \(\d*0\)/);
});
