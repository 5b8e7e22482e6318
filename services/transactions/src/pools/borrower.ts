/**
 * Outside `run`, a connection without a socket borrows a real one for each statement or transaction.
 *
 * An ORM's own pool must not limit the connections of runs: those that wait for a lock would occupy it, and the holder of
 * the lock could not send its next query. So that pool is unlimited and has no sockets, and the limit is that of the lender.
 */

import type { Settings } from "./settings.ts";
import type { Statement } from "./statements.ts";

/** A pool of a driver. */
export interface Lender<Connection extends object> {
  acquire(): Promise<Connection>;
  release(connection: Connection, isBroken: boolean): void;
  execute(connection: Connection, sql: string): Promise<unknown>;
  isInTransaction(connection: Connection): boolean;
  end(): Promise<void>;
}

/** The settings that each real connection has received. */
const applied = new WeakMap<object, Map<string, string>>();

/** Shares a lender between connections, and ends it with the last one. */
export class SharedLender<Connection extends object> {
  private lender: Lender<Connection> | undefined;
  private count = 0;

  join(create: () => Lender<Connection>): Lender<Connection> {
    const lender = (this.lender ??= create());
    this.count++;
    const end = async (): Promise<void> => {
      if (--this.count > 0) return;
      this.lender = undefined;
      await lender.end();
    };
    return { ...lender, end };
  }
}

export class Borrower<Connection extends object> {
  private readonly lender: Lender<Connection>;
  /** The connection of an open transaction. It stays after a failure, so that later statements cannot commit alone. */
  private held: Connection | undefined;
  private last: Promise<unknown> = Promise.resolve();
  private isEnded = false;

  constructor(lender: Lender<Connection>) {
    this.lender = lender;
  }

  get isInTransaction(): boolean {
    return this.held !== undefined && this.lender.isInTransaction(this.held);
  }

  /** Runs a statement after the earlier ones. */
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
      // MariaDB applies the modes to the next transaction of the same connection.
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
