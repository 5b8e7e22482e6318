/**
 * Runs transactions on the primary of a PostgreSQL database, directly or through a pooler.
 *
 * Each transaction is one plain text in one message, so none stays open while this process is frozen, and no state
 * lives in a connection. The text begins with `SET TRANSACTION`, which makes it independent of the database's default
 * isolation level, and keeps Pgpool-II from sending it to a standby. A statement with a parameter takes several
 * messages, which go out in one write.
 *
 * Queries and notifications share one connection (pool.ts). So that a slow statement cannot cost a lock, the server
 * cancels it before the next renewal is late. It is then repeated without that limit, if a second connection has proven
 * to work beside it. We use `statement_timeout` for this, and never a cancel request, because that would also end a
 * commit's wait for the synchronous standby, and show other clients a write that a failover can still lose.
 */

import {
  attemptMs,
  closed,
  detached,
  Failover,
  type Limit,
  NodeFailure,
  pause,
  QuorateError,
  requestMs,
  type RunOptions,
} from "@quorate/calls";
import { messageOf } from "@quorate/kernel";

import type { Server } from "./address.ts";
import { Connection, loadDriver, type Wait } from "./connection.ts";
import { loginFailure, needsTables, queryFailure, sqlStateOf } from "./failures.ts";
import { Pool, type PoolSize } from "./pool.ts";
import { firstUseStatement, schemaAdvice, type Tables } from "./tables.ts";
import { refuseSearchPath } from "./search-path.ts";
import { Semaphore } from "./semaphore.ts";

export interface QueryOptions extends Pick<RunOptions, "effect" | "isBackground" | "signal"> {
  /** The signal and the timeout of the application's call, if it has any. */
  readonly limit?: Limit | undefined;
  /** Replaces the database's timeout. */
  readonly timeoutMs?: number;
  /**
   * Urgent queries, such as renewals, wait behind at most one other statement. They try each server only once. Send one
   * at a time.
   */
  readonly isUrgent?: boolean;
  /**
   * The value of `$1` in a single statement. Use it for private data, because PostgreSQL logs the text of a statement
   * that fails.
   */
  readonly parameter?: string | undefined;
  /** Called just before each attempt is sent. */
  readonly onSend?: () => void;
}

/** One query, with what its attempts have found out. */
interface Query {
  readonly statements: string;
  readonly options: QueryOptions;
  /** Returns how long the current attempt may wait. */
  readonly waitOf: (mayRepeat: boolean) => Wait;
  /** Whether the server has cancelled an attempt because of its time limit. */
  wasCancelled: boolean;
  /**
   * Whether a second connection was served while the last attempt ran. Behind a pooler, a successful login would not
   * prove that.
   */
  hadSecondConnection: boolean;
}

const SET_TRANSACTION = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
/**
 * Takes the place of {@link SET_TRANSACTION} before a statement with a parameter, where PostgreSQL would answer
 * `SET TRANSACTION` with a warning.
 */
const SET_ISOLATION = "SET transaction_isolation = 'read committed'";
/** This SQL comment tells Pgpool-II to send a statement to the primary. */
const ON_PRIMARY = "/*NO LOAD BALANCE*/";
/** How many queries are under way at once, besides an urgent one. Those that pause before a retry count too. */
const MAX_QUERIES = 3;
const SIZE: PoolSize = { connections: 2, slowMs: 250 };
/** The longest time limit of a first attempt. It is short, because a statement that exceeds it has to start again. */
const FIRST_LIMIT_MS = 1000;
/**
 * How long we wait for the server to report that it has cancelled a statement. Giving up costs the connection, which
 * locks may need.
 */
const CANCEL_GRACE_MS = 1000;
/**
 * An unused listening connection is tested at this interval, because nothing else would reveal that it is half-open.
 */
const HEARTBEAT_MS = 30_000;
const PROBE_WAIT = { timeoutMs: 10_000, isBackground: true };
const NO_PRIVILEGE = "42501";
const CANCELLED = "57014";

export class Database {
  /**
   * Returns for how many milliseconds other statements may keep an urgent query waiting, or Infinity while nothing is
   * at stake.
   */
  maxUrgentWaitMs = (): number => Infinity;
  private readonly tables: Tables;
  private readonly timeoutMs: number;
  private readonly failover: Failover;
  private readonly permits = new Semaphore(MAX_QUERIES);
  /** All connections, including those that are still logging in. */
  private readonly connections = new Set<Connection>();
  private readonly pools = new Map<string, Pool>();
  /**
   * Whether a query has succeeded. Tables that are missing or outdated after that may be in the middle of a restore,
   * which changing them would break.
   */
  private hasSeenTables = false;
  /** The pool of the server that has last answered a query, and when, on the clock of `performance.now`. */
  private answered: { readonly pool: Pool; readonly at: number } | undefined;
  /** What `listen` was asked for. It is undefined again once we have found a pooler. */
  private subscription: { readonly channel: string; readonly onHint: (payload?: string) => void } | undefined;
  /** Aborts when the last listening connection has ended. */
  private listenersClosed = new AbortController();
  /** Why the latest attempt has failed, if it has. It explains the timeout of a query that never had its turn. */
  private failure: string | undefined;

  /**
   * @param tables - The tables to create or upgrade at first use.
   * @param timeoutMs - The timeout of a query, including its retries.
   */
  constructor(servers: readonly Server[], tables: Tables, timeoutMs: number, size: PoolSize = SIZE) {
    this.tables = tables;
    this.timeoutMs = timeoutMs;
    this.failover = new Failover(servers.map(({ endpoint }) => endpoint));
    for (const server of servers) {
      const { endpoint } = server;
      this.pools.set(endpoint, new Pool({ ...size, endpoint, open: (...args) => this.open(server, ...args) }));
    }
  }

  /** Whether notifications arrive at the moment. */
  get isListening(): boolean {
    for (const { isListening } of this.connections) if (isListening) return true;
    return false;
  }

  /**
   * Runs statements as one transaction, and returns the first value that the last of them has selected, as text.
   * @throws QuorateError `unavailable`, whose `outcome` says whether the transaction may have committed, `refused` or
   *   `closed`.
   */
  async query(statements: string, options: QueryOptions): Promise<string | undefined> {
    const { effect, limit, isUrgent = false, isBackground = false } = options;
    const { timeoutMs = requestMs(this.timeoutMs, limit), signal = limit?.signal } = options;
    const deadline = performance.now() + timeoutMs;
    let attempts = 0;
    const waitOf = (mayRepeat: boolean): Wait => {
      const leftMs = Math.max(1, deadline - performance.now());
      return { timeoutMs: isUrgent ? timeoutMs : attemptMs(timeoutMs, leftMs, mayRepeat, attempts), isBackground };
    };
    const query = { statements, options, waitOf, wasCancelled: false, hadSecondConnection: false };
    const attempt = async (endpoint: string): Promise<string | undefined> => {
      attempts++;
      try {
        return await this.attempt(this.pools.get(endpoint)!, query);
      } catch (error) {
        if (!(error instanceof NodeFailure)) throw error;
        this.failure = error.message;
        if (!isUrgent) throw error;
        // A retry within this query would go to whichever server the other queries have moved to meanwhile.
        if (error.keepsNode) throw new QuorateError("unavailable", error.message);
        throw new NodeFailure(error.type, error.message, { isFinal: true });
      } finally {
        if (limit !== undefined) limit.failure = this.failure;
      }
    };
    if (!isUrgent && !(await this.permits.acquire({ timeoutMs, isBackground }))) {
      throw new QuorateError(
        "unavailable",
        this.failure ?? `PostgreSQL was busy with earlier calls for ${timeoutMs} ms`,
      );
    }
    try {
      limit?.signal.throwIfAborted();
      this.returnToPrimary();
      return await this.failover.run(attempt, { effect, deadline, isBackground, signal });
    } finally {
      if (!isUrgent) this.permits.release();
    }
  }

  /**
   * Listens to a channel until `close`, which keeps a connection open. Behind a pooler it does nothing. Call it only
   * once.
   * @param onHint - Gets each notification's payload. It is called without one whenever notifications may have been
   *   missed.
   */
  listen(channel: string, onHint: (payload?: string) => void): void {
    this.subscription = { channel, onHint };
    const backoff = this.failover.backoff();
    void detached(async () => {
      while (!this.failover.isClosed && this.subscription !== undefined) {
        this.listenersClosed = new AbortController();
        if (!this.isListening || performance.now() - (this.answered?.at ?? -Infinity) >= HEARTBEAT_MS) {
          this.returnToPrimary();
          await this.probe(this.pools.get(this.failover.current)!);
        }
        if (this.isListening) {
          backoff.reset();
          await pause(HEARTBEAT_MS, { signal: this.listenersClosed.signal, isBackground: true });
        }
        if (!this.isListening) await backoff.wait({ isBackground: true });
      }
    });
  }

  /** Closes all connections, so that pending queries fail. */
  close(): void {
    this.failover.close();
    for (const pool of this.pools.values()) pool.close();
    for (const connection of this.connections) connection.close();
  }

  /**
   * Goes back to the server that has last answered, if a connection to it is ready. Another query may have left that
   * server only because a second connection or its login has failed, which must not cost the client its locks.
   */
  private returnToPrimary(): void {
    const { failover } = this;
    const pool = this.answered?.pool;
    if (pool !== undefined && pool.endpoint !== failover.current && pool.hasIdle)
      failover.prefer(failover.endpoints.indexOf(pool.endpoint));
  }

  private async attempt(pool: Pool, query: Query): Promise<string | undefined> {
    const { effect, limit, isUrgent = false } = query.options;
    /** Until this time, on the clock of `performance.now`, the server has certainly not cancelled the statement. */
    let runsUntil = Infinity;
    const onSlow = async (): Promise<void> => {
      // A slow statement endangers renewals, and holds back its connection's notifications.
      if (runsUntil === Infinity && this.subscription === undefined) return;
      if ((await this.probe(pool)) && performance.now() < runsUntil) query.hadSecondConnection = true;
    };
    const borrower = { isUrgent, onSlow: isUrgent ? undefined : () => void onSlow() };
    const connection = await pool.acquire(borrower, query.waitOf(true));
    try {
      const limitMs = isUrgent ? Infinity : this.timeLimit(pool, connection, query);
      runsUntil = performance.now() + limitMs;
      query.hadSecondConnection = false;
      const send = (): Promise<string | undefined> => this.send(pool, connection, query, limitMs);
      const answer = await (limit === undefined ? send() : limit.attempt(effect !== "none", send));
      this.onAnswer(pool);
      return answer;
    } finally {
      pool.release(connection);
    }
  }

  /** Returns after how many milliseconds the server has to cancel an attempt that is not urgent. */
  private timeLimit(pool: Pool, connection: Connection, { wasCancelled, hadSecondConnection }: Query): number {
    const maxUrgentWaitMs = this.maxUrgentWaitMs();
    if (maxUrgentWaitMs === Infinity) return Infinity;
    if (!wasCancelled) return Math.min(maxUrgentWaitMs, FIRST_LIMIT_MS);
    return hadSecondConnection && pool.reserve(connection) ? Infinity : maxUrgentWaitMs;
  }

  private async send(pool: Pool, connection: Connection, query: Query, limitMs: number): Promise<string | undefined> {
    const { statements, options } = query;
    const { effect, onSend, parameter } = options;
    const first = [parameter === undefined ? SET_TRANSACTION : SET_ISOLATION];
    let wait = query.waitOf(effect !== "once");
    if (limitMs < Infinity) {
      const cancelMs = Math.ceil(Math.min(limitMs, wait.timeoutMs));
      // Before a statement with a parameter, `SET LOCAL` would write a warning into the server's log.
      first.push(`${ON_PRIMARY} SELECT WHERE set_config('statement_timeout', '${cancelMs}', true) IS NULL`);
      wait = { ...wait, timeoutMs: Math.max(wait.timeoutMs, cancelMs + CANCEL_GRACE_MS) };
    }
    const run = (): Promise<string | undefined> => {
      onSend?.();
      if (parameter === undefined) return connection.query([...first, statements].join("; "), wait);
      return connection.queryAfter(first, `${ON_PRIMARY} ${statements}`, parameter, wait);
    };
    try {
      return await run().catch(async (error: unknown) => {
        if (this.hasSeenTables || !needsTables(error)) throw error;
        await connection.query(`${SET_TRANSACTION}; ${firstUseStatement(this.tables)}`, wait);
        return run();
      });
    } catch (error) {
      if (sqlStateOf(error) === CANCELLED && limitMs < Infinity) {
        query.wasCancelled = true;
        const reason = `a slow statement was cancelled, because this client needs its connection to renew its locks: allow it a second connection, or raise ttlMs`;
        throw new NodeFailure("rejected", `PostgreSQL at ${pool.endpoint}: ${reason}`, { keepsNode: true });
      }
      throw this.explain(pool, connection, error);
    }
  }

  /** Translates a statement's error, and closes the connections that it makes suspect. */
  private explain(pool: Pool, connection: Connection, error: unknown): NodeFailure | QuorateError {
    const { endpoint } = pool;
    if (sqlStateOf(error) === NO_PRIVILEGE) {
      const { database, user = "ROLE" } = connection.client;
      const advice = schemaAdvice(this.tables.part, `postgres://ADMIN@${endpoint}/${database}`, user);
      return new QuorateError("refused", `${advice} (${messageOf(error)})`);
    }
    if (needsTables(error)) {
      const remedy = `unless a restore is under way, run quorate schema ${this.tables.part} URL --apply`;
      const reason = `Quorate's tables have disappeared or were replaced: ${remedy} (${messageOf(error)})`;
      return new NodeFailure("rejected", `PostgreSQL at ${endpoint}: ${reason}`);
    }
    const failure = queryFailure(endpoint, error);
    if (failure instanceof NodeFailure && !failure.keepsNode) {
      connection.close();
      // After a failover, the other connections lead to the wrong server too. But locks may depend on one, and will
      // find that out.
      if (this.maxUrgentWaitMs() === Infinity) pool.closeIdle();
    }
    return failure;
  }

  private onAnswer(pool: Pool): void {
    const former = this.answered?.pool;
    this.answered = { pool, at: performance.now() };
    this.failure = undefined;
    this.hasSeenTables = true;
    // Another server is the primary now, so the former one has no more notifications for us.
    if (former !== pool) former?.closeIdle();
  }

  /**
   * Sends a trivial statement, and makes its connection listen if we want notifications. Resolves to whether the server
   * has answered. A failure needs no report, because the queries meet the same problem.
   */
  private async probe(pool: Pool): Promise<boolean> {
    let connection: Connection | undefined;
    try {
      connection = await pool.acquire({ isUrgent: false }, PROBE_WAIT);
      // A pooler would accept LISTEN, but deliver the notifications to whoever borrows the server's connection next. It
      // gives itself away by inventing the process id that the login reports.
      const processId = await connection.query("SELECT pg_backend_pid()", PROBE_WAIT);
      if (processId !== String(Reflect.get(connection.client, "processID"))) this.subscription = undefined;
      if (this.subscription !== undefined && !connection.isListening) {
        const { channel, onHint } = this.subscription;
        await connection.listen(channel, onHint, PROBE_WAIT);
        onHint();
      }
      return true;
    } catch {
      connection?.close();
      return false;
    } finally {
      if (connection !== undefined) pool.release(connection);
    }
  }

  private async open(server: Server, wait: Wait, onClose: (connection: Connection) => void): Promise<Connection> {
    const driver = await loadDriver();
    if (this.failover.isClosed) throw closed();
    let connection: Connection | undefined;
    try {
      connection = new Connection(driver, server, () => {
        this.connections.delete(connection!);
        onClose(connection!);
        if (!connection!.isListening || this.isListening) return;
        this.listenersClosed.abort();
        this.subscription?.onHint();
      });
      this.connections.add(connection);
      await connection.open(wait);
      await refuseSearchPath(connection, wait);
      return connection;
    } catch (error) {
      connection?.close();
      throw error instanceof QuorateError ? error : loginFailure(server.endpoint, error);
    }
  }
}
