/** One connection of the driver `pg`, `mysql2` or `mariadb`, behind calls that are the same for all three. */

import type { EventEmitter } from "node:events";
import type { Duplex } from "node:stream";

import { postgresRequest } from "./postgres-request.ts";

export type Callback = (error: unknown, result?: unknown, fields?: unknown) => void;

/** The members that we use of a driver's connection. Each of the optional ones belongs to only one driver. */
interface DriverConnection extends EventEmitter {
  query(...args: unknown[]): unknown;
  execute(...args: unknown[]): unknown;
  release(error?: unknown): unknown;
  end(): Promise<void>;
  destroy(): void;
  readonly connection?: EventEmitter & { readonly stream: Duplex };
  readonly pipeline?: boolean;
  getTransactionStatus?(): string | null;
  readonly stream?: Duplex;
  pause?(): void;
  resume?(): void;
  unprepare?(query: unknown): void;
  _resolveNamedPlaceholders?(query: object): void;
  readonly __tests?: { getSocket(): Duplex | undefined };
  readonly info?: object;
  readonly prepareCache?: unknown;
}

/** Makes `mysql2` and `mariadb` return rows as lists of strings, whatever options the application's pool has. */
const AS_TEXT = { rowsAsArray: true, nestTables: false, typeCast: (field: { string(): unknown }) => field.string() };

export class Link {
  readonly real: DriverConnection;
  readonly driver: "pg" | "mysql2" | "mariadb";
  /**
   * An object that identifies the database session. A pool of `mariadb` wraps the same session in a new object each
   * time.
   */
  readonly session: object;
  /** Is set by {@link destroy}, and resolves when the driver knows that the connection is gone. */
  closed: Promise<unknown> | undefined;
  /** The driver's own `query`, since a wrapper may replace that of the connection. */
  private readonly query: DriverConnection["query"];
  private running = 0;
  /** Whether the driver has given up on a statement, as after its own timeout. The server may still be running it. */
  private hasGivenUp = false;

  /** @throws TypeError for a connection of another driver */
  constructor(connection: unknown) {
    const real: DriverConnection = (this.real = Object(connection));
    if (real.getTransactionStatus && real.connection) this.driver = "pg";
    else if (real.unprepare) this.driver = "mysql2";
    else if (real.info) this.driver = "mariadb";
    else throw new TypeError("its ORM must use the driver pg (8.21 or newer, without pg-native), mysql2 or mariadb");
    this.query = real.query.bind(real);
    this.session = this.driver === "mariadb" ? real.info! : real;
  }

  /** Whether a further statement may have to wait behind another. */
  get isBusy(): boolean {
    return this.running > 0 || this.hasGivenUp;
  }

  /**
   * Counts a statement as running until the first call of the returned function, which passes its arguments to `done`.
   */
  track(done: Callback): Callback {
    let hasEnded = false;
    this.running++;
    return (error, result, fields) => {
      if (hasEnded) return;
      hasEnded = true;
      this.running--;
      if (error && !isServerError(error)) this.hasGivenUp = true;
      done(error, result, fields);
    };
  }

  /** Calls one of the driver's own methods, and passes the arguments on unchanged. */
  pass(method: "query" | "execute", ...args: unknown[]): unknown {
    return method === "query" ? this.query(...args) : this.real.execute(...args);
  }

  /** Passes a query to the driver, and calls `done` once with its error or result. */
  call(method: "query" | "execute", query: unknown, values: unknown, done: Callback): unknown {
    const onEnd = this.track(done);
    try {
      if (this.driver !== "mariadb") return this.pass(method, query, values, onEnd);
      return Promise.resolve(this.pass(method, query, values)).then((result) => onEnd(null, result), onEnd);
    } catch (error) {
      return onEnd(error);
    }
  }

  /**
   * Sends a request of ours, and resolves to the driver's result.
   * @param values - Parameters, which reach the server apart from the text.
   */
  send(query: unknown, values?: readonly string[]): Promise<unknown> {
    // In `mysql2` and `mariadb`, `query` would put the values into the text.
    const method = values === undefined || this.driver === "pg" ? "query" : "execute";
    return new Promise((resolve, reject) => {
      const start = () =>
        this.call(method, query, values, (error, result) => (error ? reject(error) : resolve(result)));
      // `pg` prints a warning if a third statement is queued, such as a rollback behind a probe and a query.
      if (this.driver === "pg" && this.running > 1) this.real.once("drain", start);
      else start();
    });
  }

  /**
   * Resolves to the rows of all statements in `sql`. In PostgreSQL, their columns must be text and have different
   * names.
   */
  async rows(sql: string): Promise<readonly (readonly string[])[]> {
    // The casts are safe because these are the shapes of the drivers' results.
    if (this.driver !== "pg") return (await this.send({ sql, ...AS_TEXT })) as string[][];
    if (!this.real.pipeline) return (await this.send(postgresRequest(sql))) as string[][];
    // In its pipeline mode, `pg` accepts only its own class of query.
    const results = [await this.send(sql)].flat() as { rows: Record<string, string>[] }[];
    return results.flatMap(({ rows }) => rows.map((row) => Object.values(row)));
  }

  /**
   * Holds back a stream of `mysql2` until `hold` calls back. The driver queues a stream's query as soon as it is
   * created. So we queue an empty statement in front of it, and pause the connection before that statement's answer is
   * read. If `hold` refuses the stream, we close the connection, because nothing else can unqueue its query.
   */
  stall(hold: (send: (refusal: Error | undefined) => void) => void): void {
    const { real } = this;
    const held = new Promise<Error | undefined>(hold);
    this.call("query", "DO 0", undefined, () => {});
    real.pause!();
    void held.then((refusal) => (refusal === undefined ? real.resume!() : this.destroy()));
  }

  /** Closes the statement that `mysql2` has prepared for a call of `execute`. */
  unprepare(query: unknown, values: unknown): void {
    const options = typeof query === "string" ? { sql: query } : { ...Object(query) };
    options.values ??= values;
    try {
      // The driver knows the statement by its text without named placeholders.
      this.real._resolveNamedPlaceholders?.(options);
      this.real.unprepare?.(options);
    } catch {
      // The driver has rejected the same arguments before, and so has prepared nothing.
    }
  }

  /** Closes the socket at once. Running statements fail, and the server rolls back what is not prepared. */
  destroy(): void {
    if (this.closed !== undefined) return;
    const { real } = this;
    real.on("error", () => {});
    const ending = this.driver === "pg" ? real.end() : undefined;
    // Left to themselves, the drivers would wait for the server, and `mysql2` would never answer its running
    // statements.
    real.connection?.stream.destroy();
    const socket = real.stream ?? real.__tests?.getSocket();
    socket?.destroy(new Error("Connection terminated, because its transaction could not end normally"));
    if (this.driver === "mysql2") real.destroy();
    // `mariadb` must learn of the loss first. With a running statement, it would otherwise send a `KILL`, and not
    // handle its failure.
    this.closed = Promise.resolve(ending)
      .then(() => new Promise(setImmediate))
      .then(() => this.driver === "mariadb" && real.destroy());
  }
}

/** Whether an error is the server's answer to a statement, after which the session goes on. */
export function isServerError(error: unknown): boolean {
  const { severity, code, errno, fatal } = Object(error);
  // A pooler reports the loss of its server in the class 08. The driver `mariadb` numbers its own errors from 45,000.
  return (
    (severity === "ERROR" && !String(code).startsWith("08")) || (errno >= 1000 && errno < 45_000 && fatal !== true)
  );
}
