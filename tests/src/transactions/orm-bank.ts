/** The databases and processes of the bank in `tests/orms/bank.js`, and its audit. */

import assert from "node:assert/strict";

import { quorate } from "@quorate/testkit/node-process";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import type { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Transactions } from "@quorate/transactions/client";

import { OrmProject } from "./orm-project.ts";
import { addressOf, rowsAt } from "./sql.ts";

const ACCOUNTS = 50;
const BALANCE = 1000;
const ACCOUNT_ROWS = Array.from({ length: ACCOUNTS }, (_, id) => `(${id}, ${BALANCE})`).join();
const TABLES = [
  "CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)",
  `INSERT INTO accounts VALUES ${ACCOUNT_ROWS}`,
  "CREATE TABLE entries (transfer char(36) NOT NULL, amount int NOT NULL)",
];

/** A line that the application prints. */
interface Line {
  readonly transfer?: string;
  readonly outcome?: "committed" | "aborted" | "unknown";
  readonly tx?: string;
  readonly reason?: string;
  /** The outcome of an in-doubt branch that recovery has resolved. */
  readonly recovered?: string;
}

export type Database = "checking" | "savings" | "loans";

export class OrmBank {
  readonly servers: Readonly<Record<Database, PostgresServer | MariaDbServer>> = {
    checking: new PostgresServer(),
    savings: new PostgresServer(),
    loans: new MariaDbServer(),
  };
  private readonly participants: Readonly<Record<string, string>>;
  private readonly last: Database;
  private readonly project = new OrmProject();
  private readonly copies: Program[] = [];

  /** @param order - The order of the application's `participants`. */
  constructor(order: readonly Database[]) {
    this.participants = Object.fromEntries(order.map((name) => [name, addressOf(this.servers[name])]));
    this.last = order.at(-1)!;
  }

  async open(): Promise<void> {
    await Promise.all((["checking", "savings", "loans"] as const).map((place) => this.startServer(place)));
    await this.everywhere(...TABLES);
  }

  /**
   * Starts a database. MariaDB has a binary log. If a PostgreSQL is last, it has the default of no prepared
   * transactions.
   */
  startServer(place: Database): Promise<void> {
    if (place === "loans") return this.servers.loans.start(["--log-bin=log", "--server-id=1", "--sync-binlog=1"]);
    return this.servers[place].start(place === this.last ? ["max_prepared_transactions=0"] : []);
  }

  async startCopy(): Promise<Program> {
    const { participants } = this;
    const copy = this.project.start(["bank.js", JSON.stringify({ participants, accountCount: ACCOUNTS })]);
    this.copies.push(copy);
    await copy.prints(/isReady/, 120_000);
    return copy;
  }

  /** The numbers of transfers by their reported outcome, and of recovered branches. */
  get counts(): Readonly<Record<string, number>> {
    const counts: Record<string, number> = {};
    for (const { outcome, recovered } of this.lines) {
      const kind = outcome ?? (recovered && `recovery ${recovered}`);
      if (kind !== undefined) counts[kind] = (counts[kind] ?? 0) + 1;
    }
    return counts;
  }

  /** Runs `quorate tx` on the databases. @throws its output unless it succeeds */
  async administer(...args: readonly string[]): Promise<string> {
    const flags = Object.entries(this.participants).map(([name, url]) => `--participant=${name}=${url}`);
    const { status, stdout, stderr } = await quorate("tx", ...args, ...flags);
    assert.equal(status, 0, stdout + stderr);
    return stdout;
  }

  /**
   * Waits until a running instance has resolved all in-doubt branches. Then checks the total balance, each transfer and
   * the locks.
   */
  async audit(): Promise<void> {
    await until("nothing is in doubt", () => this.administer("list"), 90_000);
    const balances = (await this.everywhere("SELECT balance FROM accounts")).map((row) => Number(row["balance"]));
    assert.equal(balances.length, 3 * ACCOUNTS);
    const sum = balances.reduce((total, balance) => total + balance, 0);
    assert.equal(sum, 3 * ACCOUNTS * BALANCE, "the sum of all balances has changed");

    const booked = new Map<unknown, number[]>();
    for (const { transfer, amount } of await this.everywhere("SELECT transfer, amount FROM entries")) {
      booked.getOrInsert(transfer, []).push(Number(amount));
    }
    for (const [transfer, [one = 0, ...others]] of booked) {
      assert.deepEqual(others, [-one], `${String(transfer)} is not booked once on each side`);
    }
    const transactions = new Transactions({ participants: this.participants });
    try {
      for (const { transfer, outcome, tx = "" } of this.lines) {
        if (transfer === undefined) continue;
        const known = outcome === "unknown" ? await transactions.outcome(tx) : outcome;
        assert.equal(booked.has(transfer) ? "committed" : "aborted", known, `${transfer} ${tx}`);
      }
    } finally {
      await transactions.close();
    }
    assert.deepEqual(await rowsAt(this.servers.loans, "XA RECOVER"), []);
    await this.everywhere("SELECT id FROM accounts FOR UPDATE NOWAIT");
  }

  get lines(): readonly Line[] {
    return this.copies.flatMap(({ lines }) => lines.map((line) => JSON.parse(line) as Line));
  }

  async close(): Promise<void> {
    for (const copy of this.copies) copy.kill();
    await Promise.all(Object.values(this.servers).map((server) => server.remove()));
    this.project.remove();
  }

  private async everywhere(...texts: readonly string[]): ReturnType<typeof rowsAt> {
    return (await Promise.all(Object.values(this.servers).map((server) => rowsAt(server, ...texts)))).flat();
  }
}
