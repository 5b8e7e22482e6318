/**
 * Our pools for ORMs hand out virtual connections, which have no socket. Outside `Transactions.run`, a virtual
 * connection borrows a real one for each statement or transaction.
 *
 * Real connections in an ORM's own pool could deadlock. Transactions that wait for a lock could take all of them, and
 * the lock's holder could then not send its next query. So the ORM's pool is unlimited and holds only virtual
 * connections. The limit applies to the pool that lends the real ones.
 */

import type { Settings } from "./settings.ts";
import type { Statement } from "./statements.ts";

/** A database driver's pool, which lends real connections. */
export interface Lender<Connection extends object> {
  acquire(): Promise<Connection>;
  release(connection: Connection, isBroken: boolean): void;
  execute(connection: Connection, sql: string): Promise<unknown>;
  isInTransaction(connection: Connection): boolean;
  end(): Promise<void>;
}

/** For each real connection, the `SET` statements that were sent on it, by setting name. */
const applied = new WeakMap<object, Map<string, string>>();

/**
 * Shares one pool of real connections for each server among virtual connections, and closes a pool when the last of its
 * virtual connections closes.
 */
export class SharedLenders<Pool extends Lender<object>> {
  private readonly pools = new Map<string | undefined, { readonly pool: Pool; count: number }>();

  /** @param replica - The address of a read replica, or undefined for the primary. */
  join(replica: string | undefined, create: () => Pool): Pool {
    const shared = this.pools.get(replica) ?? { pool: create(), count: 0 };
    this.pools.set(replica, shared);
    shared.count++;
    const end = async (): Promise<void> => {
      if (--shared.count > 0) return;
      this.pools.delete(replica);
      await shared.pool.end();
    };
    return { ...shared.pool, end };
  }
}

export class Borrower<Connection extends object> {
  private readonly lender: Lender<Connection>;
  /**
   * The real connection that is held while a transaction is open. It is kept even after a failed statement, because
   * later statements would otherwise commit on their own.
   */
  private held: Connection | undefined;
  private last: Promise<unknown> = Promise.resolve();
  private isEnded = false;

  constructor(lender: Lender<Connection>) {
    this.lender = lender;
  }

  get isInTransaction(): boolean {
    return this.held !== undefined && this.lender.isInTransaction(this.held);
  }

  /** Runs a statement once the earlier ones have finished. */
  run<Result>(
    statement: Statement,
    settings: Settings,
    send: (connection: Connection) => Promise<Result>,
  ): Promise<Result> {
    const result = this.last.then(() => this.send(statement, settings, send));
    this.last = result.catch(() => {});
    return result;
  }

  async end(): Promise<void> {
    if (this.isEnded) return;
    this.isEnded = true;
    await this.last;
    if (this.held !== undefined) this.lender.release(this.held, true);
    this.held = undefined;
    await this.lender.end();
  }

  private async send<Result>(
    statement: Statement,
    settings: Settings,
    send: (connection: Connection) => Promise<Result>,
  ): Promise<Result> {
    const { lender, held } = this;
    const { type } = statement;
    const connection = held ?? (await lender.acquire());
    try {
      if (!applied.has(connection)) applied.set(connection, new Map());
      await settings.apply(applied.get(connection)!, (sql) => lender.execute(connection, sql));
      const result = await send(connection);
      if (type === "setting" && statement.name === "ALL") applied.delete(connection);
      // Keep the connection after `SET TRANSACTION` too, because MariaDB applies those modes to the next transaction on
      // the same connection.
      this.held = type === "modes" || lender.isInTransaction(connection) ? connection : undefined;
      if (this.held === undefined) lender.release(connection, false);
      return result;
    } catch (error) {
      const isEnd = type === "commit" || type === "rollback";
      if (isEnd) this.held = undefined;
      if (this.held === undefined) lender.release(connection, type !== "query");
      throw error;
    }
  }
}
