/**
 * Follows the guide's advice on dumps while ten callers commit, and restores each dump with the binary log after it.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { promisify } from "node:util";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";
import mysql from "mysql2/promise";
import pg from "pg";
import { fromMysql2, fromPg, Transactions } from "quorate/transactions";

import { blockWith } from "../package/documented-code.ts";
import { addressOf, rowsAt } from "./sql.ts";

const GUIDE = "docs/guides/transactions.md";
const { isMySql } = MariaDbServer;
/**
 * What differs between the servers. MySQL gets GTIDs, because its dump then takes a global lock unless told otherwise.
 */
const DIALECT = isMySql
  ? {
      client: "mysql",
      reset: "RESET BINARY LOGS AND GTIDS",
      settings: ["--gtid-mode=ON", "--enforce-gtid-consistency"],
    }
  : { client: "mariadb", reset: "RESET MASTER", settings: [] };
const ADVISED = blockWith(isMySql ? "--dump-replica=2" : "--master-data=2", GUIDE);
const DUMPS = 3;
const [postgres, source, target] = [new PostgresServer(), new MariaDbServer(), new MariaDbServer()];
/** The guide has MySQL dumped on a replica. */
const dumped = isMySql ? new MariaDbServer() : source;
const STOCK_URL = addressOf({ url: source.adminUrl.replace("/bank", "/shop"), password: source.password });
const [ordersPool, stockPool] = [new pg.Pool({ connectionString: addressOf(postgres) }), mysql.createPool(STOCK_URL)];
const orders = { url: addressOf(postgres), orm: fromPg(ordersPool) };
const stock = { url: STOCK_URL, orm: fromMysql2(stockPool) };
const preparing = { ...stock, accept: ["early-unlock", "xa-in-binary-log"] as const };
let lastId = 0;

before(async () => {
  const logging = (id: number) => ["--log-bin=log", `--server-id=${id}`, "--sync-binlog=1", ...DIALECT.settings];
  const servers = [...new Set([source, target, dumped])];
  await Promise.all([postgres.start(), ...servers.map((server, index) => server.start(logging(index + 1)))]);
  // The slow trigger keeps a branch in MariaDB prepared for most of its run. It also fails each tenth run at its
  // commit.
  await ordersPool.query(`CREATE TABLE orders (id int);
    CREATE FUNCTION verify() RETURNS trigger LANGUAGE plpgsql AS
      'BEGIN PERFORM pg_sleep(0.05); ASSERT NEW.id % 10 <> 0, ''declined''; RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER verify AFTER INSERT ON orders INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION verify()`);
});

after(async () => {
  await Promise.all([ordersPool.end(), stockPool.end()]);
  await Promise.all([postgres.remove(), ...Array.from(new Set([source, target, dumped]), (each) => each.remove())]);
});

/** Returns a function that runs a script in a folder of its own, where the database's programs reach `server`. */
function shellFor(t: TestContext, server: MariaDbServer): (script: string) => Promise<string> {
  const cwd = temporaryDirectory(t);
  const options = `[client]\nhost=${new URL(server.url).hostname}\nport=3306\nuser=admin\npassword=${server.password}\n`;
  fs.writeFileSync(path.join(cwd, ".my.cnf"), options);
  const PATH = (isMySql ? `${peerFile("mysql-client", "env/bin")}:` : "") + process.env["PATH"];
  const env = { ...process.env, PATH, HOME: cwd };
  return async (script) => (await promisify(execFile)("bash", ["-c", script], { cwd, env, maxBuffer: 2 ** 28 })).stdout;
}

/** Empties the shop and the binary logs, and lets the replica follow again. */
async function reset(t: TestContext): Promise<void> {
  const run = (server: MariaDbServer, sql: string) => shellFor(t, server)(`${DIALECT.client} -e "${sql}"`);
  const empty = `DROP DATABASE IF EXISTS shop; DROP DATABASE IF EXISTS quorate_shop; ${DIALECT.reset}`;
  if (isMySql) await run(dumped, `STOP REPLICA; RESET REPLICA; ${empty}`);
  await run(
    source,
    `${empty}; CREATE DATABASE shop; USE shop; CREATE TABLE sales (id int PRIMARY KEY);
    CREATE TABLE shelves (id int PRIMARY KEY, sold int); INSERT INTO shelves VALUES (0, 0), (1, 0), (2, 0)`,
  );
  if (!isMySql) return;
  const login = `SOURCE_USER = 'admin', SOURCE_PASSWORD = '${source.password}', GET_SOURCE_PUBLIC_KEY = 1`;
  await run(
    dumped,
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${new URL(source.url).hostname}', ${login}; START REPLICA`,
  );
}

/**
 * Ten callers, whose runs end with an update of one of three busy rows. A run that is rejected, for example because a
 * dump has stalled it, fails the test.
 */
class Shop implements AsyncDisposable {
  sales = 0;
  readonly warnings: string[] = [];
  private readonly transactions: Transactions<{ orders: typeof orders; stock: typeof stock }>;
  private isOpen = false;
  private callers: Promise<unknown> | undefined;

  constructor(participants: { orders: typeof orders; stock: typeof stock }) {
    const warn = (_: unknown, text = "") => void this.warnings.push(text);
    this.transactions = new Transactions({ participants, logger: { debug() {}, info() {}, warn, error: warn } });
  }

  /** Starts the callers if necessary, and resolves after some more sales. */
  async sell(): Promise<void> {
    const { sales, isOpen } = this;
    this.isOpen = true;
    if (!isOpen) this.callers = Promise.all(Array.from({ length: 10 }, () => this.keepSelling()));
    await Promise.race([this.callers, until("more sales have committed", () => this.sales > sales + 20, 60_000)]);
  }

  async stop(): Promise<void> {
    this.isOpen = false;
    await this.callers;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.stop()]);
    await this.transactions.close();
    await this.callers;
  }

  private async keepSelling(): Promise<void> {
    while (this.isOpen) {
      const id = ++lastId;
      const selling = this.transactions.run(
        async (tx) => {
          await tx.orders.query(`INSERT INTO orders VALUES (${id})`);
          await tx.stock.query(`INSERT INTO shop.sales VALUES (${id})`);
          await tx.stock.query(`UPDATE shop.shelves SET sold = sold + 1 WHERE id = ${id % 3}`);
        },
        { timeoutMs: 60_000 },
      );
      await selling.then(
        () => this.sales++,
        (error) => assert.match(error.message, /declined/),
      );
    }
  }
}

function readLog(t: TestContext, flags: string): Promise<string> {
  const program = isMySql ? "mysqlbinlog" : "mariadb-binlog";
  return shellFor(t, source)(`${program} --read-from-remote-server ${flags} log.000001`);
}

/** Runs SQL on an empty server, and resolves to the number of sales there. It goes on after an error. */
async function restore(t: TestContext, sql: string): Promise<number> {
  const file = path.join(temporaryDirectory(t), "restore.sql");
  fs.writeFileSync(file, `DROP DATABASE IF EXISTS shop; ${DIALECT.reset};\n${sql}`);
  const { client } = DIALECT;
  return Number(
    await shellFor(t, target)(`${client} --force < ${file}; ${client} -Ne "SELECT count(*) FROM shop.sales"`),
  );
}

/** Takes dumps as the guide advises. Resolves to the number of sales that each lacks after the replay of the log. */
async function dumpAndRestore(t: TestContext, shop: Shop, beforeDump?: () => Promise<void>): Promise<number[]> {
  const dumps: string[] = [];
  while (dumps.length < DUMPS) {
    await shop.sell();
    await beforeDump?.();
    if (isMySql) await catchUp(t);
    dumps.push(await shellFor(t, dumped)(`${ADVISED}\ncat dump.sql`));
  }
  await shop.sell();
  await shop.stop();
  const missing: number[] = [];
  for (const dump of dumps) {
    const log = await readLog(t, `--start-position=${/_LOG_POS=(\d+)/.exec(dump)![1]}`);
    missing.push(shop.sales - (await restore(t, dump + log)));
  }
  return missing;
}

/** Waits until MySQL's replica has all that its primary has logged so far. */
async function catchUp(t: TestContext): Promise<void> {
  const [{ gtids } = {}] = await rowsAt(source, "SELECT @@gtid_executed AS gtids");
  const wait = `mysql -Ne "SELECT wait_for_executed_gtid_set('${String(gtids)}', 60)"`;
  assert.equal(await shellFor(t, dumped)(wait), "0\n");
}

/** Counts the `FLUSH` statements of the primary, with one of which a dump takes its global lock. */
function flushes(): Promise<unknown> {
  return rowsAt(source, "SHOW GLOBAL STATUS LIKE 'Com_flush'");
}

test("if the database is the last participant, the guide's dump takes no lock and loses nothing, and the binary log has only committed rows", async (t) => {
  await reset(t);
  const flushed = await flushes();
  await using shop = new Shop({ orders, stock });
  assert.deepEqual([await dumpAndRestore(t, shop), shop.warnings, await flushes()], [[0, 0, 0], [], flushed]);
  const log = await readLog(t, "--verbose");
  assert.match(log, /sales VALUES \(\d*1\)|@1=\d+1\n/);
  assert.doesNotMatch(log, /XA START|sales VALUES \(\d*0\)|@1=\d+0\n/);
});

test("on a MySQL primary, the guide's dump takes no lock, and has all earlier sales", { skip: !isMySql }, async (t) => {
  await reset(t);
  const flushed = await flushes();
  await using shop = new Shop({ orders, stock });
  for (let count = 0; count < DUMPS; count++) {
    await shop.sell();
    const { sales } = shop;
    const dump = await shellFor(t, source)(`${blockWith("--set-gtid-purged=OFF", GUIDE)}\ncat dump.sql`);
    assert.ok((await restore(t, dump)) >= sales);
  }
  assert.deepEqual(await flushes(), flushed);
});

test("if the database prepares, a dump that begins while no run is open loses nothing", async (t) => {
  await reset(t);
  await using shop = new Shop({ stock: preparing, orders });
  assert.deepEqual([await dumpAndRestore(t, shop, () => shop.stop()), shop.warnings], [[0, 0, 0], []]);
});

test("if the database prepares, a dump under load loses sales, and the binary log has rows that never commit, as the guide says", async (t) => {
  await reset(t);
  await using shop = new Shop({ stock: preparing, orders });
  assert.ok((await dumpAndRestore(t, shop)).some((count) => count > 0));
  assert.match(await readLog(t, "--verbose"), /sales VALUES \(\d*0\)|@1=\d+0\n/);
});
