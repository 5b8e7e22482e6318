/** Participants with plain pools of `pg` and `mysql2`, for tests. */

import mysql from "mysql2/promise";
import pg from "pg";

import {
  type DistributedTransaction,
  fromMysql2,
  fromPg,
  type Orm,
  type ParticipantRisk,
  type SqlTransactionOptions,
  Transactions,
  type TransactionsOptions,
} from "../client/index.ts";
import type { DatabaseBranch } from "../participants/database-branch.ts";
import { withPassword } from "../participants/participant.ts";

interface Enlisted<Handle> {
  readonly url: string;
  readonly orm: Orm<Handle, SqlTransactionOptions>;
}

export type Databases = Record<string, Enlisted<unknown>>;
export type Orders = { orders: Enlisted<pg.PoolClient> };
export type Stock = { stock: Enlisted<mysql.PoolConnection> };

export interface PooledOptions extends Partial<TransactionsOptions> {
  /** The risks that all databases accept. By default these are the risks of their order, so that any order can run. */
  readonly accept?: readonly ParticipantRisk[];
}

/** A client that creates a pool for each database, and ends the pools when it closes. */
export class PooledClient<Of extends Databases = Databases> extends Transactions<Of> {
  private readonly pools: { end(): Promise<void> }[];

  /**
   * @param options - `connections` is also the size of the pools, and `participants` are further ones without a pool.
   * @param poolUrls - The pools' addresses, where they differ from `urls`.
   */
  constructor(
    urls: Readonly<Record<keyof Of, string>>,
    { accept = ["early-unlock", "xa-in-binary-log"], ...options }: PooledOptions = {},
    poolUrls: Readonly<Record<string, string>> = {},
  ) {
    const { connections: max = 10 } = options;
    const pools: { end(): Promise<void> }[] = [];
    const kept = <Pool extends (typeof pools)[number]>(pool: Pool): Pool => (pools.push(pool), pool);
    const ormAt = (url: string) =>
      url.startsWith("postgres")
        ? fromPg(kept(new pg.Pool({ connectionString: url, max }).on("error", () => {})))
        : fromMysql2(kept(mysql.createPool({ uri: url, connectionLimit: max })));
    const all = Object.entries(urls).map(([name, url]) => [name, { url, accept, orm: ormAt(poolUrls[name] ?? url) }]);
    super({ ...options, participants: { ...options.participants, ...Object.fromEntries(all) } });
    this.pools = pools;
  }

  override async close(): Promise<void> {
    await super.close();
    await Promise.allSettled(this.pools.splice(0).map((pool) => pool.end()));
  }
}

export function addressOf({ url, password }: { readonly url: string; readonly password: string }): string {
  return withPassword(url, password);
}

/** Runs a statement through a handle, and resolves to its rows. */
export async function query(
  tx: DistributedTransaction,
  name: string,
  text: string,
): Promise<readonly Record<string, unknown>[]> {
  const result = await Reflect.get(tx, name).query(text);
  return result.rows ?? result[0];
}

/** Runs a statement in a branch that has no ORM, and resolves to the driver's result. */
export function send(branch: DatabaseBranch, text: string): Promise<unknown> {
  return branch.link.send(text).catch((error: unknown) => (branch.onResult(error), Promise.reject(error)));
}
