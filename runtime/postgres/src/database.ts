/**
 * Runs transactions on the primary of a PostgreSQL database, directly or through a pooler.
 *
 * Each transaction is one plain text in one message, so none stays open while this process is frozen, and no state lives in a
 * connection. The text begins with `SET TRANSACTION`, which makes it independent of the database's default isolation level, and keeps
 * Pgpool-II from sending it to a standby.
 *
 * We do not use `pg.Pool`, because after a failover it would hand out its half-open connections one by one, each for a whole timeout. It
 * also keeps the process alive during background work.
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
  startTimer,
} from "@quorate/calls";
import { messageOf } from "@quorate/kernel";

import type { Server } from "./address.ts";
import { Connection, loadDriver, type Wait } from "./connection.ts";
import { loginFailure, queryFailure, sqlStateOf } from "./failures.ts";
import { schemaAdvice, type Tables, tableStatements } from "./tables.ts";
import { Turns } from "./turns.ts";

export interface QueryOptions extends Pick<RunOptions, "effect" | "isBackground" | "signal"> {
  /** The signal and the timeout of the application's call, if it has any. */
  readonly limit?: Limit | undefined;
  /** Replaces the database's timeout. */
  readonly timeoutMs?: number;
  /** An urgent query never waits behind others, and tries each server only once. Send one at a time, because each takes a connection. */
  readonly isUrgent?: boolean;
  /** Called just before each attempt is sent. */
  readonly onSend?: () => void;
}

/** An attempt that has found no idle connection. */
interface Waiter {
  readonly endpoint: string;
  readonly isUrgent: boolean;
  /** While its own login is under way, it takes only a new connection. Otherwise quick queries would start logins faster than those end. */
  isLoggingIn: boolean;
  /** Ends the wait. Without a connection, the attempt fails. */
  readonly end: (connection?: Connection) => void;
}

const BEGIN = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
/** How many queries run at once, besides an urgent one. */
const CONNECTIONS = 3;
/** An unused connection is closed after this time, before a firewall may forget it. */
const IDLE_MS = 10_000;
/** The interval at which the listening connection is tested, because nothing else would reveal that it is half-open. */
const HEARTBEAT_MS = 30_000;
/** How long a login may take, for example while a database that has scaled to zero wakes up. */
const LOGIN_MS = 30_000;
const LISTEN_WAIT = { timeoutMs: 10_000, isBackground: true };
/** The SQLSTATEs of a missing schema, table or function. */
const MISSING = new Set(["3F000", "42P01", "42883"]);
const NO_PRIVILEGE = "42501";

export class Database {
  /** Whether notifications arrive at the moment. */
  isListening = false;
  private readonly servers: readonly Server[];
  private readonly tables: Tables;
  private readonly timeoutMs: number;
  private readonly failover: Failover;
  private readonly turns = new Turns(CONNECTIONS);
  private readonly connections = new Set<Connection>();
  /** The unused connections, with the timers that close them. The last one is used first, so that the others can time out. */
  private readonly idle = new Map<Connection, NodeJS.Timeout>();
  private readonly waiters = new Set<Waiter>();
  /** The endpoints with a login under way that may outlast its attempt. There is one for each, so that hanging logins do not pile up. */
  private readonly longLogins = new Set<string>();
  /** How many connections are running a query. */
  private busy = 0;
  /** Whether a query has succeeded. Tables that are missing after that may be in the middle of a restore, which creating them would break. */
  private hasSeenTables = false;
  private listener: Connection | undefined;
  /** Why the latest attempt has failed, if it has. It explains the timeout of a query that never had its turn. */
  private failure: string | undefined;

  /**
   * @param tables - The tables to create if they are missing at first use.
   * @param timeoutMs - The timeout of a query, including its retries.
   */
  constructor(servers: readonly Server[], tables: Tables, timeoutMs: number) {
    this.servers = servers;
    this.tables = tables;
    this.timeoutMs = timeoutMs;
    this.failover = new Failover(servers.map(({ endpoint }) => endpoint));
  }

  /**
   * Runs statements as one transaction, and returns the first value that the last of them has selected, as text.
   * @throws QuorateError `unavailable`, whose `outcome` says whether the transaction may have committed, `refused` or `closed`.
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
    const attempt = async (endpoint: string): Promise<string | undefined> => {
      attempts++;
      let connection: Connection | undefined;
      try {
        const taken = (connection = this.takeIdle(endpoint) ?? (await this.acquire(endpoint, waitOf(true), isUrgent)));
        const send = (): Promise<string | undefined> =>
          this.send(taken, statements, waitOf(effect !== "once"), options);
        const answer = await (limit === undefined ? send() : limit.attempt(effect !== "none", send));
        this.failure = undefined;
        this.hasSeenTables = true;
        return answer;
      } catch (error) {
        if (!(error instanceof NodeFailure)) throw error;
        this.failure = error.message;
        throw isUrgent ? new NodeFailure(error.type, error.message, { stays: error.stays, isFinal: true }) : error;
      } finally {
        if (limit !== undefined) limit.failure = this.failure;
        if (connection !== undefined) this.giveBack(connection);
      }
    };
    if (!isUrgent && !(await this.turns.begin({ timeoutMs, isBackground }))) {
      throw new QuorateError(
        "unavailable",
        this.failure ?? `PostgreSQL was busy with earlier calls for ${timeoutMs} ms`,
      );
    }
    try {
      limit?.signal.throwIfAborted();
      return await this.failover.run(attempt, { effect, deadline, isBackground, signal });
    } finally {
      if (!isUrgent) this.turns.end();
    }
  }

  /**
   * Listens to a channel until `close`, on a connection of its own. Behind a pooler it does nothing. Call it only once.
   * @param onHint - Gets each notification's payload. It is called without one whenever notifications may have been missed.
   */
  listen(channel: string, onHint: (payload?: string) => void): void {
    const backoff = this.failover.backoff();
    void detached(async () => {
      while (!this.failover.isClosed) {
        // A failure needs no report, because the caller polls, and its queries meet the same problem.
        const end = await this.listenOnce(channel, onHint).catch(() => "broken");
        this.listener?.close();
        if (end === "pooler") return;
        if (this.isListening) {
          this.isListening = false;
          backoff.reset();
          onHint();
        }
        await backoff.wait({ isBackground: true });
      }
    });
  }

  /** Closes all connections, so that pending queries fail. */
  close(): void {
    this.failover.close();
    for (const { end } of this.waiters) end();
    for (const connection of this.connections) connection.close();
  }

  private takeIdle(endpoint: string): Connection | undefined {
    const connection = [...this.idle.keys()].findLast(({ server }) => server.endpoint === endpoint);
    if (connection !== undefined) this.removeIdle(connection);
    return connection;
  }

  /**
   * Starts a login, and waits for a connection. A slow login cannot be told from one that hangs, so the attempt gives up at its
   * timeout, but the login goes on and serves a later attempt.
   */
  private acquire(endpoint: string, wait: Wait, isUrgent: boolean): Promise<Connection> {
    return new Promise((resolve, reject) => {
      let failure: unknown = loginFailure(endpoint, `no login within ${Math.round(wait.timeoutMs)} ms`);
      const end = (connection?: Connection): void => {
        clearTimeout(timer);
        this.waiters.delete(waiter);
        if (connection === undefined) reject(failure);
        else resolve(connection);
      };
      const timer = startTimer(wait.timeoutMs, end);
      if (wait.isBackground) timer?.unref();
      const waiter = { endpoint, isUrgent, isLoggingIn: true, end };
      this.waiters.add(waiter);
      this.logIn(endpoint, wait.timeoutMs).then(
        (connection) => {
          waiter.isLoggingIn = false;
          return this.giveBack(connection, true);
        },
        (error: unknown) => {
          if (!this.waiters.has(waiter)) return;
          waiter.isLoggingIn = false;
          failure = error;
          const isFull = error instanceof NodeFailure && error.stays;
          const idle = isFull ? this.takeIdle(endpoint) : undefined;
          // If the server is full, an urgent query waits for a busy connection, because a loop of other queries never leaves one idle.
          if (idle !== undefined || !(isFull && isUrgent && this.busy > 0)) end(idle);
        },
      );
    });
  }

  private async logIn(endpoint: string, timeoutMs: number): Promise<Connection> {
    if (this.longLogins.has(endpoint)) return this.open(endpoint, { timeoutMs, isBackground: true });
    this.longLogins.add(endpoint);
    try {
      return await this.open(endpoint, { timeoutMs: Math.max(timeoutMs, LOGIN_MS), isBackground: true });
    } finally {
      this.longLogins.delete(endpoint);
    }
  }

  /** Passes a connection to the urgent waiter or else to the oldest, or keeps it for later. */
  private giveBack(connection: Connection, isNew: boolean = false): void {
    if (connection.isClosed) return;
    const takers = [...this.waiters].filter(
      ({ endpoint, isLoggingIn }) => endpoint === connection.server.endpoint && (isNew || !isLoggingIn),
    );
    const taker = takers.find(({ isUrgent }) => isUrgent) ?? takers[0];
    if (taker === undefined) this.idle.set(connection, setTimeout(() => connection.close(), IDLE_MS).unref());
    else taker.end(connection);
  }

  private removeIdle(connection: Connection): void {
    clearTimeout(this.idle.get(connection));
    this.idle.delete(connection);
  }

  private async open(endpoint: string, wait: Wait, onClose?: () => void): Promise<Connection> {
    const driver = await loadDriver();
    if (this.failover.isClosed) throw closed();
    let connection: Connection | undefined;
    try {
      connection = new Connection(
        driver,
        this.servers.find((server) => server.endpoint === endpoint)!,
        () => {
          this.connections.delete(connection!);
          this.removeIdle(connection!);
          onClose?.();
        },
      );
      this.connections.add(connection);
      await connection.open(wait);
      return connection;
    } catch (error) {
      connection?.close();
      throw loginFailure(endpoint, error);
    }
  }

  private async send(
    connection: Connection,
    statements: string,
    wait: Wait,
    { onSend }: QueryOptions,
  ): Promise<string | undefined> {
    const { endpoint } = connection.server;
    const run = (): Promise<string | undefined> => {
      onSend?.();
      return connection.query(`${BEGIN}; ${statements}`, wait);
    };
    this.busy++;
    try {
      return await run().catch(async (error: unknown) => {
        if (this.hasSeenTables || !MISSING.has(sqlStateOf(error))) throw error;
        await connection.query([BEGIN, ...tableStatements(this.tables)].join(";\n"), wait);
        return run();
      });
    } catch (error) {
      if (sqlStateOf(error) === NO_PRIVILEGE) {
        const { database, user = "ROLE" } = connection.client;
        const advice = schemaAdvice(this.tables.part, `postgres://ADMIN@${endpoint}/${database}`, user);
        throw new QuorateError("refused", `${advice} (${messageOf(error)})`);
      }
      if (this.hasSeenTables && MISSING.has(sqlStateOf(error))) {
        const remedy = `unless a restore is under way, restart this process or run quorate schema ${this.tables.part} URL --apply`;
        throw new NodeFailure(
          "rejected",
          `PostgreSQL at ${endpoint}: Quorate's tables have disappeared: ${remedy} (${messageOf(error)})`,
        );
      }
      const failure = queryFailure(endpoint, error);
      if (failure instanceof NodeFailure && !failure.stays) {
        // After a failover, the other connections lead to the wrong server too.
        for (const each of [connection, this.listener, ...this.idle.keys()]) each?.close();
      }
      throw failure;
    } finally {
      this.busy--;
    }
  }

  /** Listens until the connection breaks, and then rejects. */
  private async listenOnce(channel: string, onHint: (payload?: string) => void): Promise<"pooler"> {
    const ended = new AbortController();
    const connection = (this.listener = await this.open(this.failover.current, LISTEN_WAIT, () => ended.abort()));
    // A pooler would accept LISTEN, but deliver the notifications to whoever borrows the server's connection next. It gives itself away
    // by inventing the process id that the login reports.
    const processId = await connection.query("SELECT pg_backend_pid()", LISTEN_WAIT);
    if (processId !== String(Reflect.get(connection.client, "processID"))) return "pooler";
    connection.client.on("notification", ({ payload = "" }) => onHint(payload));
    await connection.query(`LISTEN ${channel}`, LISTEN_WAIT);
    this.isListening = true;
    onHint();
    for (;;) {
      await pause(HEARTBEAT_MS, { signal: ended.signal, isBackground: true });
      await connection.query(`LISTEN ${channel}`, LISTEN_WAIT);
    }
  }
}
