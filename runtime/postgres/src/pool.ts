/**
 * The connections to one server. There is usually just one, on which the queries take turns, because the server's
 * connections belong to the application. Another is opened only while a slow statement keeps a query waiting, and no
 * query depends on getting it.
 *
 * We do not use `pg.Pool`, because it opens a connection for each concurrent query, and after a failover would hand out
 * its half-open connections one by one, each for a whole timeout. It also keeps the process alive during background
 * work.
 */

import { NodeFailure, startTimer } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";

import type { Connection, Wait } from "./connection.ts";

export interface PoolSize {
  /** Maximum number of connections that are opened for slow statements, including the first. */
  readonly connections: number;
  /** A statement counts as slow once it has run for this many milliseconds. */
  readonly slowMs: number;
}

export interface PoolOptions extends PoolSize {
  readonly endpoint: string;
  /** Logs in. `onClose` must be called when the connection has ended. */
  readonly open: (wait: Wait, onClose: (connection: Connection) => void) => Promise<Connection>;
}

export interface Borrower {
  readonly isUrgent: boolean;
  /** Called if the borrower has had the connection for `slowMs`. */
  readonly onSlow?: (() => void) | undefined;
}

interface Waiter extends Borrower {
  readonly wait: Wait;
  /**
   * Whether the waiter has started a login. Each starts at most one, so that a full server is not flooded with them.
   */
  hasTried: boolean;
  /** The error of that login, if it has failed. */
  failure?: unknown;
  readonly end: (connection: Connection | undefined) => void;
}

interface Slot {
  /** A `reserved` connection runs a statement without a time limit. */
  state: "idle" | "busy" | "slow" | "reserved";
  /** The timer that turns a busy connection into a slow one, or closes an idle one. */
  timer?: NodeJS.Timeout;
}

/** An additional connection is closed when it has been unused for this long. */
const SPARE_MS = 2000;
/**
 * The last connection is closed after this many unused periods of {@link SPARE_MS}, before a firewall may forget it,
 * unless it listens.
 */
const IDLE_PERIODS = 5;
/** How long a login may take, for example while a database that has scaled to zero wakes up. */
const LOGIN_MS = 30_000;

export class Pool {
  readonly endpoint: string;
  private readonly options: PoolOptions;
  /**
   * The open connections, oldest first. A query takes the oldest idle one, so that the others stay unused and are
   * closed.
   */
  private readonly slots = new Map<Connection, Slot>();
  private readonly waiters: Waiter[] = [];
  /**
   * The login that the waiters count on. They stop doing so when one of them has run out of time, because it may hang.
   */
  private login: Promise<unknown> | undefined;
  /** Whether a login is under way that may outlast its waiter. Only one may, so that hanging logins do not pile up. */
  private hasLongLogin = false;
  /**
   * Whether the last borrower was urgent. If so, another kind goes next, so that a busy lock cannot starve reads and
   * writes.
   */
  private wasUrgent = false;
  /**
   * Whether an urgent waiter has run out of time. All connections may be half-open then, so the next one may exceed
   * their limit.
   */
  private isStuck = false;
  /**
   * Why the last login has failed, if it has. It explains more than the timeout of a last attempt that had little time
   * left.
   */
  private loginError: unknown;

  constructor(options: PoolOptions) {
    this.endpoint = options.endpoint;
    this.options = options;
  }

  get hasIdle(): boolean {
    return this.firstIdle() !== undefined;
  }

  /**
   * Waits for a connection, which the caller must {@link release}.
   * @throws NodeFailure, or QuorateError if the login is refused.
   */
  acquire(borrower: Borrower, wait: Wait): Connection | Promise<Connection> {
    const idle = this.waiters.length === 0 ? this.firstIdle() : undefined;
    if (idle !== undefined) return this.lend(idle, borrower);
    return new Promise((resolve, reject) => {
      const end = (connection: Connection | undefined): void => {
        clearTimeout(timer);
        this.waiters.splice(this.waiters.indexOf(waiter), 1);
        if (connection === undefined) reject(this.failureOf(waiter));
        else resolve(this.lend(connection, waiter));
      };
      const waiter: Waiter = { ...borrower, wait, hasTried: false, end };
      const timer = startTimer(wait.timeoutMs, () => {
        this.login = undefined;
        this.isStuck ||= borrower.isUrgent;
        end(undefined);
        this.serve();
      });
      if (wait.isBackground) timer?.unref();
      this.waiters.push(waiter);
      this.grow();
    });
  }

  /**
   * Sets a borrowed connection aside for a statement without a time limit. That succeeds only if another connection is
   * left for the other queries, and that one then stays open.
   */
  reserve(connection: Connection): boolean {
    const slot = this.slots.get(connection);
    if (slot === undefined || this.slots.size < 2 || this.has("reserved")) return false;
    clearTimeout(slot.timer);
    slot.state = "reserved";
    return true;
  }

  release(connection: Connection): void {
    const slot = this.slots.get(connection);
    if (slot === undefined) return;
    clearTimeout(slot.timer);
    slot.state = "idle";
    this.closeWhenUnused(connection, slot, 1);
    // Serve the next query only after the caller has handled its result. That result may grant the client a lock, and
    // from then on statements need a time limit, so that they cannot delay the lock's renewal.
    if (this.waiters.length > 0) setImmediate(() => this.serve());
  }

  /** Closes the connections that run no statement. */
  closeIdle(): void {
    for (const [connection, { state }] of this.slots) if (state === "idle") connection.close();
  }

  /** Makes all waiters fail. */
  close(): void {
    while (this.waiters.length > 0) this.waiters[0]!.end(undefined);
  }

  private serve(): void {
    for (let idle = this.firstIdle(); idle !== undefined && this.waiters.length > 0; idle = this.firstIdle()) {
      (this.waiters.find(({ isUrgent }) => isUrgent !== this.wasUrgent) ?? this.waiters[0]!).end(idle);
    }
    this.grow();
  }

  private lend(connection: Connection, { isUrgent, onSlow }: Borrower): Connection {
    const slot = this.slots.get(connection)!;
    this.wasUrgent = isUrgent;
    if (isUrgent) this.isStuck = false;
    clearTimeout(slot.timer);
    slot.state = "busy";
    const check = (): void => {
      if (slot.timer !== timer || !this.slots.has(connection)) return;
      slot.state = "slow";
      onSlow?.();
      this.grow();
    };
    // If the event loop was blocked, the answer may already be in the socket, so let Node read that first.
    const timer = (slot.timer = setTimeout(() => setImmediate(check), this.options.slowMs).unref());
    return connection;
  }

  /** Starts a login if a query waits, and no connection is likely to be free soon. */
  private grow(): void {
    if (this.login !== undefined || this.has("idle") || this.has("busy")) return;
    const hasRoom = this.slots.size < this.options.connections;
    const waiter = this.waiters.find(({ hasTried, isUrgent }) => !hasTried && (hasRoom || (isUrgent && this.isStuck)));
    if (waiter === undefined) return;
    waiter.hasTried = true;
    void this.addConnection(waiter);
  }

  private async addConnection(waiter: Waiter): Promise<void> {
    const login = (this.login = this.logIn(waiter.wait.timeoutMs));
    try {
      const connection = await login;
      this.loginError = undefined;
      if (!connection.isClosed) this.slots.set(connection, { state: "busy" });
      this.release(connection);
    } catch (error) {
      waiter.failure = this.loginError = error;
      // If there is another connection, the query waits for that.
      if (this.slots.size === 0 && this.waiters.includes(waiter)) waiter.end(undefined);
    }
    if (this.login === login) this.login = undefined;
    this.grow();
  }

  /**
   * A slow login cannot be told from one that hangs. So its waiter gives up in time, but the login goes on and serves a
   * later one.
   */
  private async logIn(timeoutMs: number): Promise<Connection> {
    const onClose = (connection: Connection): void => this.remove(connection);
    if (this.hasLongLogin) return this.options.open({ timeoutMs, isBackground: true }, onClose);
    this.hasLongLogin = true;
    const wait = { timeoutMs: Math.max(timeoutMs, LOGIN_MS), isBackground: true };
    return this.options.open(wait, onClose).finally(() => (this.hasLongLogin = false));
  }

  private remove(connection: Connection): void {
    clearTimeout(this.slots.get(connection)?.timer);
    if (!this.slots.delete(connection)) return;
    // The server may have room again.
    for (const waiter of this.waiters) waiter.hasTried = false;
    this.grow();
  }

  private closeWhenUnused(connection: Connection, slot: Slot, periods: number): void {
    slot.timer = setTimeout(() => {
      const isSpare = this.slots.size > 1 && !this.has("slow") && !this.has("reserved");
      const isExpired = this.slots.size === 1 && periods >= IDLE_PERIODS && !connection.isListening;
      if (isSpare || isExpired) connection.close();
      else this.closeWhenUnused(connection, slot, periods + 1);
    }, SPARE_MS).unref();
  }

  private failureOf({ failure, wait }: Waiter): unknown {
    const waited = `within ${Math.round(wait.timeoutMs)} ms`;
    const before = this.loginError === undefined ? "" : ` (before that: ${messageOf(this.loginError)})`;
    if (this.slots.size === 0)
      return failure ?? new NodeFailure("rejected", `PostgreSQL at ${this.endpoint}: no login ${waited}${before}`);
    const second = failure === undefined ? "" : `, and no other could be opened (${messageOf(failure)})`;
    // A server that is full or denies the login is running, so the other servers are no better.
    const keepsNode = failure !== undefined && (!(failure instanceof NodeFailure) || failure.keepsNode);
    return new NodeFailure("rejected", `PostgreSQL at ${this.endpoint}: no connection was free ${waited}${second}`, {
      keepsNode,
    });
  }

  private firstIdle(): Connection | undefined {
    for (const [connection, { state }] of this.slots) if (state === "idle") return connection;
    return undefined;
  }

  private has(wanted: Slot["state"]): boolean {
    for (const { state } of this.slots.values()) if (state === wanted) return true;
    return false;
  }
}
