/**
 * Our pools for ORMs hand out virtual connections, which have no socket. Outside `Transactions.run`, a virtual
 * connection borrows a real one for each statement or transaction.
 *
 * Real connections in an ORM's own pool could deadlock. Transactions that wait for a lock could take all of them, and
 * the lock's holder could then not send its next query. So the ORM's pool is unlimited and holds only virtual
 * connections. The limit applies to the pool that lends the real ones.
 */

import type { Session } from "./session.ts";
import type { Change, Statement } from "./statements.ts";

/** A database driver's pool, which lends real connections. */
export interface Lender<Connection extends object> {
  acquire(): Promise<Connection>;
  release(connection: Connection, isBroken: boolean): void;
  execute(connection: Connection, sql: string): Promise<unknown>;
  isInTransaction(connection: Connection): boolean;
  end(): Promise<void>;
}

/** For each real connection, the settings that were made on it. */
const applied = new WeakMap<object, readonly Change[]>();

/**
 * Shares one pool of real connections among the virtual connections that have the same options, and closes a pool when the last of its
 * virtual connections closes.
 */
export class SharedLenders<Pool extends Lender<object>> {
  private readonly pools = new Map<string, { readonly pool: Pool; count: number }>();

  join(options: object, create: () => Pool): Pool {
    const key = JSON.stringify(options);
    const shared = this.pools.get(key) ?? { pool: create(), count: 0 };
    this.pools.set(key, shared);
    shared.count++;
    const end = async (): Promise<void> => {
      if (--shared.count > 0) return;
      this.pools.delete(key);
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
    session: Session,
    send: (connection: Connection) => Promise<Result>,
  ): Promise<Result> {
    const { settings } = session;
    const before = settings.own;
    const sent: Promise<Result> = this.last.then(() => this.send(statement, before, after, send));
    const result = session.noteOutside(statement, sent);
    const after = settings.own;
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

  /** Runs a statement that changes the connection's settings from `before` to `after`. */
  private async send<Result>(
    statement: Statement,
    before: readonly Change[],
    after: readonly Change[],
    send: (connection: Connection) => Promise<Result>,
  ): Promise<Result> {
    const { lender, held } = this;
    const { type } = statement;
    const connection = held ?? (await this.acquireFor(before));
    try {
      const result = await send(connection);
      applied.set(connection, after);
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

  /** Borrows a connection, and gives it these settings. One that has another borrower's settings is closed instead. */
  private async acquireFor(settings: readonly Change[]): Promise<Connection> {
    const { lender } = this;
    const connection = await lender.acquire();
    const known = applied.get(connection) ?? [];
    if (
      known.some((each, index) => each !== settings[index] && (each.sql === "" || each.sql !== settings[index]?.sql))
    ) {
      lender.release(connection, true);
      return this.acquireFor(settings);
    }
    try {
      for (const { sql } of settings.slice(known.length)) await lender.execute(connection, sql);
    } catch (error) {
      lender.release(connection, true);
      throw error;
    }
    applied.set(connection, settings);
    return connection;
  }
}
