/**
 * Sequelize has a pool of its own, which knows nothing of runs. This file makes it work like our pools: outside
 * `Transactions.run` it lends its real connections, and inside it opens virtual ones, which do not count towards its
 * limit. If they did, runs that wait for a lock could use up the pool, and the lock's holder could not finish.
 */

import type { Transactions } from "../client/transactions.ts";

/** The members of Sequelize's `connectionManager` that we use. Its types omit most of them. */
export interface ConnectionManager {
  readonly config: { readonly replication?: false | { readonly read: readonly object[]; readonly write: object } };
  readonly pool: {
    acquire(queryType?: string, useMaster?: boolean): Promise<object>;
    release(connection: object): void;
    destroy(connection: object): unknown;
  };
  _connect(config: object): Promise<object>;
  _disconnect(connection: object): Promise<unknown>;
}

export function routeSequelize(transactions: Transactions, manager: ConnectionManager): void {
  const { pool, config } = manager;
  const [acquire, release, destroy] = [pool.acquire.bind(pool), pool.release.bind(pool), pool.destroy.bind(pool)];
  /** For each virtual connection, the list to which it returns. */
  const homes = new WeakMap<object, object[]>();
  pool.acquire = async (queryType, useMaster) => {
    const tx = transactions.current;
    if (tx === undefined) return acquire(queryType, useMaster);
    const { replication } = config;
    const isRead = queryType === "SELECT" && useMaster !== true;
    const address = replication ? (isRead ? replication.read[0]! : replication.write) : config;
    const idle = tx.idleIn<object>(address);
    const connection = idle.pop() ?? (await manager._connect(address));
    homes.set(connection, idle);
    return connection;
  };
  // These two may open a real connection for a caller that waits, so they must leave the present caller's run.
  pool.release = (connection) =>
    homes.get(connection)?.push(connection) ?? transactions.leave(() => release(connection));
  pool.destroy = (connection) =>
    homes.has(connection) ? manager._disconnect(connection) : transactions.leave(() => destroy(connection));
}
