/**
 * Runs transactions on the primary of a PostgreSQL database, directly or through a pooler.
 *
 * Each transaction is one plain text in one message, so none stays open while this process is frozen, and no state lives in a
 * connection. The text begins with `SET TRANSACTION`, which makes it independent of the database's default isolation level, and keeps
 * Pgpool-II from sending it to a standby. A statement with a parameter takes several messages, which go out in one write.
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
import { firstUseStatement, OUTDATED, schemaAdvice, type Tables } from "./tables.ts";
import { Turns } from "./turns.ts";

export interface QueryOptions extends Pick<RunOptions, "effect" | "isBackground" | "signal"> {
  /** The signal and the timeout of the application's call, if it has any. */
  readonly limit?: Limit | undefined;
  /** Replaces the database's timeout. */
  readonly timeoutMs?: number;
  /**
   * Urgent queries, such as renewals, have a dedicated connection, which other queries neither use nor close. They try each server only
   * once. Send one at a time.
   */
  readonly isUrgent?: boolean;
  /** The value of `$1` in a single statement. Use it for private data, because PostgreSQL logs the text of a statement that fails. */
  readonly parameter?: string;
  /** Called just before each attempt is sent. */
  readonly onSend?: () => void;
}

/** The connections to one server, either for urgent queries or for the others. A connection never changes its pool. */
interface Pool {
  readonly endpoint: string;
  readonly isUrgent: boolean;
  /**
   * The idle connections, each with the timer that will close it. A query takes the most recently used one, so that
   * surplus connections stay idle and are closed.
   */
  readonly idle: Map<Connection, NodeJS.Timeout>;
  /**
   * One callback for each attempt that waits for a connection. Call it with a connection to let the attempt go on, or
   * without one to make it fail.
   */
  readonly waiters: Set<(connection?: Connection) => void>;
  /** Whether a login is under way that may outlast its attempt. Only one may, so that hanging logins do not pile up. */
  hasLongLogin: boolean;
}

const BEGIN = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
/**
 * Takes the place of {@link BEGIN} before a statement with a parameter, where PostgreSQL would answer `SET TRANSACTION`
 * with a warning.
 */
const SET_ISOLATION = "SET transaction_isolation = 'read committed'";
/** How many queries run at once, besides an urgent one. */
const CONNECTIONS = 3;
/** An unused connection is closed after this time, before a firewall may forget it. */
const IDLE_MS = 10_000;
/** The interval at which the listening connection is tested, because nothing else would reveal that it is half-open. */
const HEARTBEAT_MS = 30_000;
/** How long a login may take, for example while a database that has scaled to zero wakes up. */
const LOGIN_MS = 30_000;
const LISTEN_WAIT = { timeoutMs: 10_000, isBackground: true };
/** The SQLSTATEs of a missing schema, table or function, and of tables that need an upgrade. */
const MISSING = new Set(["3F000", "42P01", "42883", OUTDATED]);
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
  private readonly pools: Pool[] = [];
  /** Whether a query has succeeded. Tables that are missing or outdated after that may be in the middle of a restore, which changing them would break. */
  private hasSeenTables = false;
  /** The pool whose connection last served an urgent query, such as a lock's renewal. The next one goes to the same server. */
  private dedicated: Pool | undefined;
  private listener: Connection | undefined;
  /** Why the latest attempt has failed, if it has. It explains the timeout of a query that never had its turn. */
  private failure: string | undefined;

  /**
   * @param tables - The tables to create or upgrade at first use.
   * @param timeoutMs - The timeout of a query, including its retries.
   */
  constructor(servers: readonly Server[], tables: Tables, timeoutMs: number) {
    this.servers = servers;
    this.tables = tables;
    this.timeoutMs = timeoutMs;
    this.failover = new Failover(servers.map(({ endpoint }) => endpoint));
    for (const { endpoint } of servers) {
      for (const isUrgent of [false, true])
        this.pools.push({ endpoint, isUrgent, idle: new Map(), waiters: new Set(), hasLongLogin: false });
    }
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
      const pool = this.pools.find((each) => each.endpoint === endpoint && each.isUrgent === isUrgent)!;
      let connection: Connection | undefined;
      try {
        const taken = (connection = takeIdle(pool) ?? (await this.acquire(pool, waitOf(true))));
        const send = (): Promise<string | undefined> =>
          this.send(taken, statements, waitOf(effect !== "once"), options);
        const answer = await (limit === undefined ? send() : limit.attempt(effect !== "none", send));
        this.failure = undefined;
        this.hasSeenTables = true;
        if (isUrgent) this.dedicated = pool;
        // An ordinary query has succeeded on another server, so we take that one for the primary. Send urgent queries
        // there too. Otherwise we would write keys on the new primary, but renew locks on the old one.
        else if (endpoint !== this.dedicated?.endpoint) this.dedicated = undefined;
        return answer;
      } catch (error) {
        if (!(error instanceof NodeFailure)) throw error;
        this.failure = error.message;
        if (!isUrgent) throw error;
        // A retry within this query would go to whichever server the other queries have moved to meanwhile.
        if (error.stays) throw new QuorateError("unavailable", error.message);
        throw new NodeFailure(error.type, error.message, { isFinal: true });
      } finally {
        if (limit !== undefined) limit.failure = this.failure;
        if (connection !== undefined) addIdle(pool, connection);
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
      if (isUrgent) this.returnToDedicated();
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
    for (const { waiters } of this.pools) for (const end of waiters) end();
    for (const connection of this.connections) connection.close();
  }

  /**
   * Goes back to the dedicated connection's server, as long as that connection is open. Another query may have left that server only
   * because its own connection or login has failed, which must not cost the client its locks.
   */
  private returnToDedicated(): void {
    const { dedicated, failover } = this;
    if (dedicated === undefined || dedicated.idle.size === 0 || dedicated.endpoint === failover.current) return;
    failover.prefer(failover.endpoints.indexOf(dedicated.endpoint));
  }

  /**
   * Starts a login, and waits for a connection. A slow login cannot be told from one that hangs, so the attempt gives up at its
   * timeout, but the login goes on and serves a later attempt.
   */
  private acquire(pool: Pool, wait: Wait): Promise<Connection> {
    return new Promise((resolve, reject) => {
      let failure: unknown = loginFailure(pool.endpoint, `no login within ${Math.round(wait.timeoutMs)} ms`);
      const end = (connection?: Connection): void => {
        clearTimeout(timer);
        pool.waiters.delete(end);
        if (connection === undefined) reject(failure);
        else resolve(connection);
      };
      const timer = startTimer(wait.timeoutMs, end);
      if (wait.isBackground) timer?.unref();
      pool.waiters.add(end);
      this.logIn(pool, wait.timeoutMs).then(
        (connection) => {
          const [taker] = pool.waiters.has(end) ? [end] : pool.waiters;
          return taker === undefined ? addIdle(pool, connection) : taker(connection);
        },
        (error: unknown) => {
          failure = error;
          // If the server is full, a connection that has become idle meanwhile can still serve the attempt.
          if (pool.waiters.has(end)) end(error instanceof NodeFailure && error.stays ? takeIdle(pool) : undefined);
        },
      );
    });
  }

  private async logIn(pool: Pool, timeoutMs: number): Promise<Connection> {
    if (pool.hasLongLogin) return this.open(pool.endpoint, { timeoutMs, isBackground: true });
    pool.hasLongLogin = true;
    const wait = { timeoutMs: Math.max(timeoutMs, LOGIN_MS), isBackground: true };
    return this.open(pool.endpoint, wait).finally(() => (pool.hasLongLogin = false));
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
          for (const pool of this.pools) removeIdle(pool, connection!);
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
    { onSend, parameter, isUrgent = false }: QueryOptions,
  ): Promise<string | undefined> {
    const { endpoint } = connection.server;
    const run = (): Promise<string | undefined> => {
      onSend?.();
      if (parameter === undefined) return connection.query(`${BEGIN}; ${statements}`, wait);
      // The SQL comment tells Pgpool-II to send the statement to the primary.
      return connection.queryAfter(SET_ISOLATION, `/*NO LOAD BALANCE*/ ${statements}`, parameter, wait);
    };
    try {
      return await run().catch(async (error: unknown) => {
        if (this.hasSeenTables || !MISSING.has(sqlStateOf(error))) throw error;
        await connection.query(`${BEGIN}; ${firstUseStatement(this.tables)}`, wait);
        return run();
      });
    } catch (error) {
      if (sqlStateOf(error) === NO_PRIVILEGE) {
        const { database, user = "ROLE" } = connection.client;
        const advice = schemaAdvice(this.tables.part, `postgres://ADMIN@${endpoint}/${database}`, user);
        throw new QuorateError("refused", `${advice} (${messageOf(error)})`);
      }
      if (MISSING.has(sqlStateOf(error))) {
        const remedy = `unless a restore is under way, run quorate schema ${this.tables.part} URL --apply`;
        throw new NodeFailure(
          "rejected",
          `PostgreSQL at ${endpoint}: Quorate's tables have disappeared or were replaced: ${remedy} (${messageOf(error)})`,
        );
      }
      const failure = queryFailure(endpoint, error);
      if (failure instanceof NodeFailure && !failure.stays) {
        // After a failover, the other connections lead to the wrong server too.
        connection.close();
        this.listener?.close();
        for (const pool of this.pools) {
          if (isUrgent || !pool.isUrgent) for (const each of pool.idle.keys()) each.close();
        }
      }
      throw failure;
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

function takeIdle(pool: Pool): Connection | undefined {
  const connection = [...pool.idle.keys()].at(-1);
  if (connection !== undefined) removeIdle(pool, connection);
  return connection;
}

function addIdle({ idle }: Pool, connection: Connection): void {
  if (!connection.isClosed) idle.set(connection, setTimeout(() => connection.close(), IDLE_MS).unref());
}

function removeIdle({ idle }: Pool, connection: Connection): void {
  clearTimeout(idle.get(connection));
  idle.delete(connection);
}
