/** A bank with accounts in PostgreSQL, MariaDB and a key space, and its invariants. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { type Cluster, NAMES } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Transactions } from "@quorate/transactions/client";

import { ACCOUNTS, type ReportedTransfer } from "./bank-client.ts";
import { addressOf, rowsAt } from "./sql.ts";

const BALANCE = 1000;
const CLIENT = fileURLToPath(new URL("bank-client.js", import.meta.url));
const ACCOUNT_ROWS = Array.from({ length: ACCOUNTS }, (_, id) => `(${id}, ${BALANCE})`).join();
const TABLE = "CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)";

export class Bank {
  readonly postgres: PostgresServer;
  readonly mariadb: MariaDbServer;
  private readonly cluster: Cluster;
  private readonly clients: Program[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.postgres = new PostgresServer(cluster.host);
    this.mariadb = new MariaDbServer(cluster.host);
  }

  /** Starts the databases, opens the accounts and registers the participants. */
  async open(): Promise<void> {
    const { cluster, postgres, mariadb } = this;
    await Promise.all([postgres.start(), mariadb.start()]);
    await rowsAt(this.postgres, `${TABLE}; INSERT INTO accounts VALUES ${ACCOUNT_ROWS}`);
    await rowsAt(this.mariadb, TABLE);
    await rowsAt(this.mariadb, `INSERT INTO accounts VALUES ${ACCOUNT_ROWS}`);
    for (let account = 0; account < ACCOUNTS; account++) {
      await this.run("kv", "put", `account/${account}`, String(BALANCE));
    }
    const password = path.join(cluster.directory, "password");
    fs.writeFileSync(password, postgres.password);
    await this.run("tx", "add", "orders", postgres.url, "--password-file", password);
    await this.run("tx", "add", "stock", mariadb.url, "--password-file", password);
  }

  /** Starts a process that moves money. */
  startClient(): Program {
    const endpoints = NAMES.map((name) => this.cluster.http(name));
    const client = new Program(process.execPath, [
      CLIENT,
      "run",
      addressOf(this.postgres),
      addressOf(this.mariadb),
      ...endpoints,
    ]);
    this.clients.push(client);
    return client;
  }

  /** The transfers that clients have reported so far. The last line of a killed client may be incomplete. */
  get reported(): readonly ReportedTransfer[] {
    return this.clients.flatMap(({ stdout }) => {
      const lines = stdout.split("\n").slice(0, -1);
      return lines.map((line) => JSON.parse(line) as ReportedTransfer);
    });
  }

  /** Waits until no transaction is in doubt, and checks the balances, the locks and the reported outcomes. */
  async audit(): Promise<void> {
    await until(
      "nothing is in doubt",
      async () => {
        const { status, stdout } = await quorate("tx", "list", ...this.cluster.endpointsFor("tx"));
        if (status !== 0) throw new Error(stdout);
        return true;
      },
      90_000,
    );
    const orders = await rowsAt(this.postgres, "SELECT balance FROM accounts");
    const stock = await rowsAt(this.mariadb, "SELECT balance FROM accounts");
    const keys = JSON.parse(await this.run("kv", "get", "account/", "--prefix", "--json")) as {
      readonly kvs: readonly { readonly value: string }[];
    };
    const balances = [
      ...[...orders, ...stock].map((row) => Number(row["balance"])),
      ...keys.kvs.map(({ value }) => Number(value)),
    ];
    assert.equal(balances.length, 3 * ACCOUNTS);
    const sum = balances.reduce((total, balance) => total + balance, 0);
    assert.equal(sum, 3 * ACCOUNTS * BALANCE, "the sum of all balances has changed");
    await this.checkMarkers();
    await this.checkLocks();
  }

  async close(): Promise<void> {
    for (const client of this.clients) client.kill();
    await Promise.all([this.postgres.remove(), this.mariadb.remove()]);
  }

  /** Checks that each transfer that was reported as committed has committed at all its participants. */
  private async checkMarkers(): Promise<void> {
    const rows = [
      ...(await rowsAt(this.postgres, "SELECT branch FROM quorate_tx.branches")),
      ...(await rowsAt(this.mariadb, "SELECT branch FROM quorate_bank.branches")),
    ];
    const branches = new Set(rows.map((row) => String(row["branch"])));
    for (const { tx, outcome, places } of this.reported) {
      if (outcome !== "committed") continue;
      for (const place of places) {
        if (place === "etcd") continue;
        // A branch (one database's part of a transaction) normally has the transaction's id plus the database's name as
        // its id. If this database recorded the commit decision, the transaction's id already ends with that name, and
        // the branch uses it unchanged.
        const isThere = branches.has(`${tx}.${place}`) || (tx.endsWith(place) && branches.has(tx));
        assert.ok(isThere, `${tx} at ${place}`);
      }
    }
  }

  /** Writes each account once more, which fails if one of them has an orphaned lock. */
  private async checkLocks(): Promise<void> {
    const update = "UPDATE accounts SET balance = balance";
    await rowsAt(this.postgres, `SET lock_timeout = 1000; ${update}`);
    await rowsAt(this.mariadb, "SET SESSION innodb_lock_wait_timeout = 1", update);
    const endpoints = NAMES.map((name) => this.cluster.http(name));
    const transactions = new Transactions({ endpoints, retry: true });
    try {
      await transactions.run(async (tx) => {
        const keys = tx.keyspace("etcd");
        for (const [key, balance] of await keys.list("account/")) await keys.put(key, balance);
      });
    } finally {
      await transactions.close();
    }
  }

  private async run(...args: readonly string[]): Promise<string> {
    const ran = await quorate(...args, ...this.cluster.endpointsFor(args[0]!));
    assert.equal(ran.status, 0, ran.stderr);
    return ran.stdout;
  }
}
