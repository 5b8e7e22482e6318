/** Transactions of any release on plain pools, whose databases have the table `items`. */

import { CURRENT, type Release } from "@quorate/testkit/releases";
import type * as Pg from "pg";
import type * as Mysql from "mysql2/promise";
import type * as TransactionsEntry from "quorate/transactions";
import type { Transactions } from "quorate/transactions";

import { SILENT } from "./tables.fixture.ts";

export interface Opened {
  readonly transactions: Transactions;
  /** Closes the client and its pools. */
  readonly close: () => Promise<unknown>;
}

/**
 * @param options - Further options of that release's `Transactions`.
 * @param secret - Where a cluster's nodes find the databases' password.
 */
export function openTransactions(
  release: Release,
  urls: Readonly<Record<string, string>>,
  options: object = {},
  secret: string = "",
): Opened {
  const own = release.load<typeof TransactionsEntry>("quorate/transactions");
  const pools: { end(): Promise<void> }[] = [];
  const kept = <Pool extends (typeof pools)[number]>(pool: Pool): Pool => (pools.push(pool), pool);
  const ormAt = (url: string) =>
    url.startsWith("postgres")
      ? own.fromPg(kept(new (release.load<typeof Pg>("pg").Pool)({ connectionString: url })))
      : own.fromMysql2(kept(release.load<typeof Mysql>("mysql2/promise").createPool(url)));
  // The tests use every order of databases and `fsync=off`, which the releases allowed without being asked.
  const risks = release === CURRENT ? { accept: ["early-unlock", "xa-in-binary-log", "lost-commits"] as const } : {};
  const participants = Object.fromEntries(
    Object.entries(urls).map(([name, url]) => [name, { url, secret, orm: ormAt(url), ...risks }]),
  );
  const transactions = new own.Transactions({ logger: SILENT, ...options, participants });
  return {
    transactions,
    close: () => transactions.close().then(() => Promise.all(pools.splice(0).map((pool) => pool.end()))),
  };
}

/** Returns work that inserts an item into each of these databases, and resolves to its transaction's id. */
export function insertInto(names: readonly string[], item: string): (tx: { readonly id: string }) => Promise<string> {
  return async (tx) => {
    for (const name of names) await Reflect.get(tx, name).query(`INSERT INTO items VALUES ('${item}')`);
    return tx.id;
  };
}
