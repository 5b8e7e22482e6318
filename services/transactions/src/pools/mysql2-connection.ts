/** A connection of `mysql2` without a socket: its queries run in its transaction's branch. */

import { EventEmitter } from "node:events";
import { callbackify } from "node:util";

import promises from "mysql2/promise";

import type { DistributedTransaction } from "../client/transaction.ts";
import { ParticipantError } from "../participants/participant.ts";
import { type Config, Router, type RouterOptions } from "./mysql2-router.ts";
import type { Session } from "./session.ts";

type Callback = (error: Error | null) => void;

/** The driver's types omit this class. */
const { PromisePoolConnection } = promises as unknown as {
  readonly PromisePoolConnection: new (connection: object) => object;
};

export class VirtualConnection extends EventEmitter {
  readonly config: Config;
  private isEnded = false;
  private readonly options: RouterOptions;
  private readonly router: Router;
  private readonly onRelease: () => void;

  constructor(options: RouterOptions, tx: DistributedTransaction, onRelease: () => void = () => {}) {
    super();
    // Knex modifies the configuration, so each connection gets an object of its own.
    this.config = Object.create(options.config);
    this.options = options;
    this.router = new Router(options, tx);
    this.onRelease = onRelease;
  }

  get session(): Session {
    return this.router.session;
  }

  query(...args: unknown[]): unknown {
    return this.router.send("query", args);
  }

  execute(...args: unknown[]): unknown {
    return this.router.send("execute", args);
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
    const reason = "a prepared statement would be bound to another connection: use execute";
    throw new ParticipantError(this.options.database.name, reason);
  }

  changeUser(): never {
    const reason = "within run(), a connection keeps the participant's user and database";
    throw new ParticipantError(this.options.database.name, reason);
  }

  format(sql: string, values?: unknown): string {
    return this.router.format(sql, values);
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
    void this.session.reset();
    if (!this.isEnded) this.onRelease();
  }

  end(callback?: Callback): void {
    this.isEnded = true;
    callbackify(async () => void (await this.session.reset()))(callback ?? (() => {}));
  }

  destroy(): void {
    this.end();
  }
}
