/** A session with an ensemble, over one connection after the other. */

import {
  type ClientTls,
  closed,
  Connections,
  Failover,
  NodeFailure,
  pause,
  QuorateError,
} from "@quorate/calls";
import { notConnected } from "@quorate/calls/node";
import {
  ClientConnection,
  type Operation,
  type Reply,
  ROOT,
  type SessionKey,
  sync,
} from "@quorate/zookeeper/client";

export interface EnsembleOptions {
  /** `host:port`. */
  readonly endpoints: readonly string[];
  /** The path below which the keys are, such as `/app`; empty for the whole tree. */
  readonly chroot: string;
  readonly tls: ClientTls | undefined;
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** Time for a call with all its attempts. */
  readonly timeoutMs: number;
}

export interface SessionListener {
  /** The leader has renewed the session after `askedAt`, for `sessionMs`. */
  readonly onRenewed?: (askedAt: number, sessionMs: number) => void;
  /** The session has expired. Without this handler, the next call begins another one. */
  readonly onExpired?: () => void;
}

export interface CallOptions {
  /** Whether a second execution does no harm. */
  readonly mayRepeat: boolean;
  /** Whether the process may end before the call. Default false. */
  readonly isBackground?: boolean;
  /** No further attempt begins after it has aborted. */
  readonly signal?: AbortSignal;
}

interface Route {
  readonly connection: ClientConnection;
  /** When the last renewal on this connection was sent, or the request that opened it. */
  askedAt: number;
}

/** Waits for an event at a path or below it. */
interface Waiting {
  readonly path: string;
  readonly resolve: () => void;
}

const CONNECT_MS = 2000;
/** The longest time of a timer. */
const MOST_MS = 2 ** 31 - 1;
/** Number of renewals per session timeout. */
const RENEWALS = 4;
/** A call that can be repeated is sent to another server after this part of its time. */
const ATTEMPTS = 3;

export class EnsembleSession {
  /** Time without a connection after which the session expires. The servers choose it, near the one that was requested. */
  private sessionMs: number;
  /** Further time for which the servers keep the session. */
  private readonly graceMs: number;
  private readonly options: EnsembleOptions;
  private readonly listener: SessionListener;
  private readonly connections: Connections<Route>;
  private readonly closing = new AbortController();
  private ended: Promise<void> | undefined;
  private key: SessionKey | undefined;
  private lastZxid = 0;
  private isKept = false;
  private readonly waiting = new Set<Waiting>();

  constructor(
    options: EnsembleOptions,
    sessionMs: number,
    listener: SessionListener = {},
    graceMs = 0,
  ) {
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

  get isClosed(): boolean {
    return this.closing.signal.aborted;
  }

  /**
   * Resolves to the reply, which can have an error code.
   * @throws QuorateError
   */
  async call(operation: Operation, options: CallOptions): Promise<Reply> {
    return (await this.callAll([operation], options))[0];
  }

  /** The same for several operations, which one server executes in their order. */
  async callAll<const Operations extends readonly Operation[]>(
    operations: Operations,
    { mayRepeat, isBackground = false, signal }: CallOptions,
  ): Promise<{ readonly [Index in keyof Operations]: Reply }> {
    const { timeoutMs } = this.options;
    const deadline = performance.now() + timeoutMs;
    const attempt = ({ connection }: Route, leftMs: number): Promise<Reply[]> => {
      // A server would refuse what follows the request that ends the session.
      if (this.closing.signal.aborted) throw closed();
      const requests = operations.map((each) => connection.request(each, isBackground));
      const waitMs = mayRepeat ? Math.min(leftMs, timeoutMs / ATTEMPTS) : leftMs;
      return replyWithin(waitMs, connection, Promise.all(requests));
    };
    const effect = mayRepeat ? "none" : "once";
    const replies = await this.connections.run(attempt, { effect, deadline, isBackground, signal });
    for (const { zxid } of replies) this.lastZxid = Math.max(this.lastZxid, zxid);
    // There is one for each operation.
    return replies as { readonly [Index in keyof Operations]: Reply };
  }

  /**
   * Resolves at the next event of a watch at `path` or below it, and when the signal aborts. The events during a loss of the
   * connection are missing, so its end counts as one.
   * @param isBackground - Whether the process may end before.
   */
  event(path: string, signal: AbortSignal, isBackground: boolean): Promise<void> {
    return new Promise((resolve) => {
      // The connection does not keep the process alive.
      const awaited = isBackground ? undefined : setInterval(() => {}, MOST_MS);
      const end = (): void => {
        clearInterval(awaited);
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

  private async end(): Promise<void> {
    this.closing.abort();
    if (this.key !== undefined) {
      const options = { effect: "idempotent", deadline: performance.now() + CONNECT_MS } as const;
      const attempt = ({ connection }: Route) =>
        replyWithin(CONNECT_MS, connection, connection.endSession());
      // It fails if no server answers, or if the session has expired.
      await this.connections.run(attempt, options).catch(() => {});
    }
    this.connections.close();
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
      // A server that has lost changes closes the connection without a reason, like one that lags behind or has no leader.
      const wasRefused = this.lastZxid > 0 && performance.now() - askedAt < CONNECT_MS;
      const isLost = wasRefused && failure.type !== "absent" && (await this.hasGoneBack(endpoint));
      throw isLost ? this.expire("the ensemble was restored or emptied") : failure;
    });
    if (session === undefined) {
      connection.close();
      throw this.expire("the session has expired");
    }
    this.key = session;
    if (sessionMs <= this.graceMs) {
      connection.close();
      throw new QuorateError(
        "refused",
        `the servers limit sessions to ${sessionMs} ms: choose a shorter lock-delay`,
      );
    }
    this.sessionMs = sessionMs - this.graceMs;
    this.listener.onRenewed?.(askedAt, this.sessionMs);
    if (!this.isKept) void this.keepAlive();
    return { connection, askedAt };
  }

  private get connectionOptions() {
    const { tls, user, password = "" } = this.options;
    const login = user === undefined ? undefined : `${user}:${password}`;
    return { tls, login, sessionMs: this.sessionMs + this.graceMs, timeoutMs: CONNECT_MS };
  }

  /**
   * Whether the ensemble has lost changes that this session has seen. A temporary session finds that out: a quorum has to
   * commit its creation, so the server that accepts it knows all changes that the ensemble has, and does not merely lag behind.
   */
  private async hasGoneBack(endpoint: string): Promise<boolean> {
    const options = { ...this.connectionOptions, lastZxid: 0, onEvent() {}, onClose() {} };
    try {
      const { connection } = await ClientConnection.open(endpoint, options);
      const replies = Promise.all([connection.request(sync(ROOT)), connection.endSession()]);
      const [{ zxid }] = await replyWithin(CONNECT_MS, connection, replies);
      return zxid < this.lastZxid;
    } catch {
      // The server serves nobody at the moment.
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
   * Renews the session until it is closed. A server that does not answer is left. It does not answer a ping but a `sync`, for
   * which it needs the leader: a server that is cut off from the others answers pings while the leader lets the session expire.
   */
  private async keepAlive(): Promise<void> {
    this.isKept = true;
    const { signal } = this.closing;
    const options = { effect: "none", signal, isBackground: true } as const;
    for (;;) {
      await pause(this.sessionMs / RENEWALS, options);
      if (signal.aborted) return;
      // Without a deadline it fails only when the session is closed.
      await this.connections.run((route) => this.renew(route), options).catch(() => {});
    }
  }

  /**
   * A server forwards renewals to the leader at intervals, and may be cut off before
   * the next one. So an answer confirms only the renewal before it.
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

/** Closes the connection if the reply is late. @throws NodeFailure without a reply */
async function replyWithin<T>(
  ms: number,
  connection: ClientConnection,
  reply: Promise<T>,
): Promise<T> {
  const timer = setTimeout(() => connection.close(), ms).unref();
  try {
    return await reply;
  } catch (error) {
    throw new NodeFailure("unknown", (error as Error).message);
  } finally {
    clearTimeout(timer);
  }
}
