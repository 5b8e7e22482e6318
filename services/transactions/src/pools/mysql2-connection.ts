/** A connection of `mysql2` without a socket: its queries run in a branch, or on a borrowed connection. */

import { EventEmitter } from "node:events";
import { callbackify } from "node:util";

import promises from "mysql2/promise";

import { type Config, Router, type RouterOptions } from "./mysql2-router.ts";

type Callback = (error: Error | null) => void;

/** The driver's types omit this class. */
const { PromisePoolConnection } = promises as unknown as {
  readonly PromisePoolConnection: new (connection: object) => object;
};

export class VirtualConnection extends EventEmitter {
  readonly config: Config;
  /** A stand-in for the socket. Sequelize reads it, and discards a connection whose stream is destroyed. */
  readonly stream: { destroyed: boolean } = { destroyed: false };
  private readonly options: RouterOptions;
  private readonly router: Router;
  private readonly onRelease: () => void;

  constructor(options: RouterOptions, onRelease: () => void = () => {}) {
    super();
    // Knex modifies the configuration, so each connection gets an object of its own.
    this.config = Object.create(options.config);
    this.options = options;
    this.router = new Router(options);
    this.onRelease = onRelease;
  }

  query(...args: unknown[]): unknown {
    return this.router.send("query", args, this.options.borrower?.isInTransaction === true);
  }

  execute(...args: unknown[]): unknown {
    return this.router.send("execute", args, this.options.borrower?.isInTransaction === true);
  }

  beginTransaction(callback?: Callback): unknown {
    return this.query("START TRANSACTION", callback);
  }

  commit(callback?: Callback): unknown {
    return this.query("COMMIT", callback);
  }

  rollback(callback?: Callback): unknown {
    return this.query("ROLLBACK", callback);
  }

  ping(callback?: Callback): unknown {
    return this.query("DO 1", callback);
  }

  prepare(): never {
    return this.router.refusePrepare();
  }

  format(sql: string, values?: unknown): string {
    return this.options.pool.format(sql, values);
  }

  escape(value: unknown): string {
    return this.options.pool.escape(value);
  }

  escapeId(name: string): string {
    return this.options.pool.escapeId(name);
  }

  promise(): object {
    return new PromisePoolConnection(this);
  }

  connect(callback?: Callback): void {
    process.nextTick(() => callback?.(null));
  }

  release(): void {
    void this.router.session.reset();
    this.onRelease();
  }

  end(callback?: Callback): void {
    this.stream.destroyed = true;
    const ended = Promise.resolve(this.router.session.reset()).then(() => this.options.borrower?.end());
    callbackify(() => ended)(callback ?? (() => {}));
  }

  destroy(): void {
    this.end();
  }
}
