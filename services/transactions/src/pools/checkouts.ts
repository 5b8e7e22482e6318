/**
 * Tracks the virtual connections that a pool hands out to code inside `Transactions.run`. They have no sockets of their
 * own, so they do not count towards the pool's size.
 */

import type { DistributedTransaction } from "../client/transaction.ts";

export class Checkouts<Connection> {
  private readonly idle = new WeakMap<DistributedTransaction, Connection[]>();

  /**
   * Returns a connection that the same transaction has released, if any. Its settings still hold, and the pool's hooks
   * need not run again.
   */
  take(tx: DistributedTransaction): Connection | undefined {
    return this.idle.get(tx)?.pop();
  }

  release(tx: DistributedTransaction, connection: Connection): void {
    const idle = this.idle.get(tx) ?? [];
    if (!idle.includes(connection)) this.idle.set(tx, [...idle, connection]);
  }
}
