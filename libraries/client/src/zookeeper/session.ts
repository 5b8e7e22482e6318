/** A ZooKeeper session, which survives broken connections by reconnecting to any server of the ensemble. */

import {
  attemptMs,
  type ClientTls,
  closed,
  Connections,
  Failover,
  type Limit,
  NodeFailure,
  pause,
  QuorateError,
  requestMs,
} from "@quorate/calls";
import { notConnected } from "@quorate/calls/node";
import { ClientConnection, type Operation, type Reply, ROOT, type SessionKey, sync } from "@quorate/zookeeper/client";

import type { OnFailure } from "../backend.ts";

export interface EnsembleOptions {
  /** The servers' addresses, as `host:port`. */
  readonly endpoints: readonly string[];
  /** The path under which all keys are stored, such as `/app`. It is empty for the whole tree. */
  readonly chroot: string;
  readonly tls: ClientTls | undefined;
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** Timeout for a call, including all its retries. */
  readonly timeoutMs: number;
}

export interface SessionListener {
  /** Called when the leader has renewed the session. It is valid for `sessionMs`, counted from `askedAt`. */
  readonly onRenewed?: (askedAt: number, sessionMs: number) => void;
  /** Called when the session has expired. Without this handler, the next call starts a new session. */
  readonly onExpired?: () => void;
}

export interface CallOptions {
  /** Whether executing the call twice is harmless. */
  readonly mayRepeat: boolean;
  /** Whether the process may exit while the call is still pending. Default false. */
  readonly isBackground?: boolean;
  /** Once this signal aborts, the call is not retried. */
  readonly signal?: AbortSignal;
  /** The signal and the timeout of the application's call, if it has any. */
  readonly limit?: Limit | undefined;
  /**
   * Called after each attempt that has failed. It is not used together with `limit`, which records the reason itself.
   */
  readonly onFailure?: OnFailure | undefined;
}

/** Sends operations. It is either an {@link EnsembleSession}, or its view for one call of the application. */
export type Caller = Pick<EnsembleSession, "chroot" | "user" | "creations" | "call" | "callAll"> & {
  readonly limit?: Limit;
};

interface Route {
  readonly connection: ClientConnection;
  /**
   * When we sent the last renewal on this connection. Before the first renewal, it is when we sent the connect request.
   */
  askedAt: number;
}

/** A caller that is waiting for a watch event at or below `path`. */
interface Waiting {
  readonly path: string;
  readonly resolve: () => void;
}

const CONNECT_MS = 2000;
/** Number of renewals per session timeout. */
const RENEWALS = 4;

export class EnsembleSession {
  /** The directories that are being created, by their paths. */
  readonly creations: Map<string, Promise<void>> = new Map();
  /**
   * The session timeout: how long the session survives without a connection. The servers choose it, close to what we
   * requested.
   */
  private sessionMs: number;
  /** How much longer than `sessionMs` the servers keep the session. It is used for the lock-delay. */
  private readonly graceMs: number;
  private readonly options: EnsembleOptions;
  private readonly listener: SessionListener;
  private readonly connections: Connections<Route>;
  private readonly closing = new AbortController();
  /** Aborted once no request is left to send, which ends an attempt to connect. */
  private readonly dropping = new AbortController();
  private ended: Promise<void> | undefined;
  private key: SessionKey | undefined;
  private lastZxid = 0;
  private isKept = false;
  private readonly waiting = new Set<Waiting>();

  constructor(options: EnsembleOptions, sessionMs: number, listener: SessionListener = {}, graceMs = 0) {
    this.graceMs = graceMs;
    this.options = options;
    this.sessionMs = sessionMs;
    this.listener = listener;
    const failover = new Failover(options.endpoints, { isRandom: true });
    this.connections = new Connections(failover, (endpoint) => this.open(endpoint));
  }

  get chroot(): string {
    return this.options.chroot;
  }

  get user(): string | undefined {
    return this.options.user;
  }

  get isClosed(): boolean {
    return this.closing.signal.aborted;
  }

  /** Returns a view whose requests all obey `limit`. */
  within(limit: Limit | undefined): Caller {
    if (limit === undefined) return this;
    return {
      limit,
      chroot: this.chroot,
      user: this.user,
      creations: this.creations,
      call: (operation, options) => this.call(operation, { ...options, limit }),
      callAll: (operations, options) => this.callAll(operations, { ...options, limit }),
    };
  }

  /**
   * Sends one operation. Resolves to the reply, which may carry one of ZooKeeper's error codes.
   * @throws QuorateError if no server replies.
   */
  async call(operation: Operation, options: CallOptions): Promise<Reply> {
    return (await this.callAll([operation], options))[0];
  }

  /** Like {@link call}, but sends several operations to one server, which executes them in order. */
  async callAll<const Operations extends readonly Operation[]>(
    operations: Operations,
    { mayRepeat, isBackground = false, signal, limit, onFailure }: CallOptions,
  ): Promise<{ readonly [Index in keyof Operations]: Reply }> {
    const timeoutMs = requestMs(this.options.timeoutMs, limit);
    let attempts = 0;
    const deadline = performance.now() + timeoutMs;
    const attempt = ({ connection }: Route, leftMs: number): Promise<Reply[]> => {
      // Send nothing more once the session is closing, because the server would refuse requests that follow the close
      // request.
      if (this.closing.signal.aborted) throw closed();
      const requests = operations.map((each) => connection.request(each, isBackground));
      const waitMs = attemptMs(timeoutMs, leftMs, mayRepeat, ++attempts);
      return replyWithin(waitMs, connection, Promise.all(requests));
    };
    const effect = mayRepeat ? "none" : "once";
    const replies = await this.connections.run(attempt, { effect, deadline, isBackground, signal, onFailure }, limit);
    for (const { zxid } of replies) this.lastZxid = Math.max(this.lastZxid, zxid);
    // The cast is safe because there is one reply for each operation.
    return replies as { readonly [Index in keyof Operations]: Reply };
  }

  /**
   * Resolves on the next watch event at or below `path`, or when the signal aborts. A closed connection also counts as
   * an event, because events are missed while we are disconnected. The wait does not keep the process alive.
   */
  event(path: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.waiting.delete(waiting);
        signal.removeEventListener("abort", end);
        resolve();
      };
      const waiting = { path, resolve: end };
      this.waiting.add(waiting);
      signal.addEventListener("abort", end, { once: true });
      if (signal.aborted) end();
    });
  }

  /** Ends the session, with its ephemeral nodes. Without a connection, they disappear when it expires. */
  close(): Promise<void> {
    this.ended ??= this.end();
    return this.ended;
  }

  /** Closes the connection without ending the session, so that its ephemeral nodes stay until it expires. */
  abandon(): void {
    this.ended ??= Promise.resolve();
    this.closing.abort();
    this.connections.close();
    this.dropping.abort();
  }

  private async end(): Promise<void> {
    this.closing.abort();
    if (this.key !== undefined) {
      const options = { effect: "idempotent", deadline: performance.now() + CONNECT_MS } as const;
      const attempt = ({ connection }: Route) => replyWithin(CONNECT_MS, connection, connection.endSession());
      // Ignore a failure, which means that no server answers or that the session has already expired.
      await this.connections.run(attempt, options).catch(() => {});
    }
    this.abandon();
  }

  private async open(endpoint: string): Promise<Route> {
    const { tls } = this.options;
    const askedAt = performance.now();
    const { connection, session, sessionMs } = await ClientConnection.open(endpoint, {
      ...this.connectionOptions,
      session: this.key,
      lastZxid: this.lastZxid,
      onEvent: (path) => this.wake(path),
      onClose: () => this.wake(),
    }).catch(async (error: unknown) => {
      const failure = notConnected(endpoint, error, { tls, timeoutMs: CONNECT_MS });
      // A server closes the connection without a reason if it has not seen our last zxid, or has no leader. It may only
      // be lagging, or the ensemble may have lost data. `hasLostData` checks for lost data.
      const wasRefused = !this.dropping.signal.aborted && this.lastZxid > 0 && performance.now() - askedAt < CONNECT_MS;
      const isLost = wasRefused && failure.type !== "absent" && (await this.hasLostData(endpoint));
      throw isLost ? this.expire("the ensemble was restored or emptied") : failure;
    });
    if (session === undefined) {
      connection.close();
      throw this.expire("the session has expired");
    }
    this.key = session;
    if (sessionMs <= this.graceMs) {
      connection.close();
      throw new QuorateError("refused", `the servers limit sessions to ${sessionMs} ms: choose a shorter lock-delay`);
    }
    this.sessionMs = sessionMs - this.graceMs;
    this.listener.onRenewed?.(askedAt, this.sessionMs);
    if (!this.isKept) void this.keepAlive();
    return { connection, askedAt };
  }

  private get connectionOptions() {
    const { tls, user, password = "" } = this.options;
    const login = user === undefined ? undefined : `${user}:${password}`;
    return {
      tls,
      login,
      sessionMs: this.sessionMs + this.graceMs,
      timeoutMs: CONNECT_MS,
      signal: this.dropping.signal,
    };
  }

  /**
   * Whether the ensemble has lost changes that this session has seen. We find out by opening a temporary session. A
   * quorum must commit its creation, so the server that accepts it is up to date, and not merely lagging behind.
   */
  private async hasLostData(endpoint: string): Promise<boolean> {
    const options = { ...this.connectionOptions, lastZxid: 0, onEvent() {}, onClose() {} };
    try {
      const { connection } = await ClientConnection.open(endpoint, options);
      const replies = Promise.all([connection.request(sync(ROOT)), connection.endSession()]);
      const [{ zxid }] = await replyWithin(CONNECT_MS, connection, replies);
      return zxid < this.lastZxid;
    } catch {
      // The server is not serving anyone right now, so we cannot tell.
      return false;
    }
  }

  /** Forgets the session, so that the next attempt begins a new one. Returns the error for the current attempt. */
  private expire(reason: string): Error {
    this.key = undefined;
    this.lastZxid = 0;
    this.listener.onExpired?.();
    return this.isClosed ? closed() : new NodeFailure("rejected", reason);
  }

  /**
   * Renews the session until it is closed, and switches to another server if the current one does not answer.
   *
   * We send `sync` instead of a ping, because `sync` needs the leader. A server that is cut off from the others would
   * keep answering pings while the leader expires the session.
   */
  private async keepAlive(): Promise<void> {
    this.isKept = true;
    const { signal } = this.closing;
    const options = { effect: "none", signal, isBackground: true } as const;
    for (;;) {
      await pause(this.sessionMs / RENEWALS, options);
      if (signal.aborted) return;
      // This call has no deadline, so it fails only when the session is closed.
      await this.connections.run((route) => this.renew(route), options).catch(() => {});
    }
  }

  /**
   * Renews the session once. The reply proves only that the previous renewal reached the leader, not this one. A server
   * tells the leader about renewed sessions only at intervals, so it may be cut off after it replies but before it
   * reports this renewal.
   */
  private async renew(route: Route): Promise<void> {
    const { connection } = route;
    const askedAt = performance.now();
    await replyWithin(this.sessionMs / RENEWALS, connection, connection.request(sync(ROOT), true));
    this.listener.onRenewed?.(route.askedAt, this.sessionMs);
    route.askedAt = askedAt;
  }

  private wake(path?: string): void {
    for (const each of this.waiting) {
      if (path === undefined || path.startsWith(each.path)) each.resolve();
    }
  }
}

/**
 * Waits for a reply, and closes the connection if it takes longer than `ms`.
 * @throws NodeFailure if there is no reply.
 */
async function replyWithin<T>(ms: number, connection: ClientConnection, reply: Promise<T>): Promise<T> {
  const timer = setTimeout(() => connection.close(), ms).unref();
  try {
    return await reply;
  } catch (error) {
    throw new NodeFailure("unknown", (error as Error).message);
  } finally {
    clearTimeout(timer);
  }
}
