/**
 * Sends calls to an etcd cluster, failing over between its nodes. A write is retried only if it was certainly not
 * executed.
 */

import { setMaxListeners } from "node:events";

import {
  attemptMs,
  type Backoff,
  type ClientTls,
  closed,
  Connections,
  Failover,
  type Limit,
  NodeFailure,
  type PauseOptions,
  QuorateError,
  requestMs,
} from "@quorate/calls";
import { notConnected } from "@quorate/calls/node";
import { type EtcdMethod, METHODS } from "@quorate/etcd/wire";
import { type CallStatus, type Dial, GrpcConnection, type GrpcStream, type GrpcMethod } from "@quorate/grpc/client";

import { adviceFor, NoCluster } from "../addresses.ts";
import type { OnFailure } from "../backend.ts";
import { type Meaning, meaningOf } from "./failures.ts";

export interface EndpointsOptions {
  /** The nodes' addresses, as `host:port`. */
  readonly endpoints: readonly string[];
  readonly tls: ClientTls | undefined;
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** Timeout for a call, including all its retries. */
  readonly timeoutMs: number;
  /** Whether calls fail at once if no node accepts the first connection. Default: they wait for a node. */
  readonly failsFast?: boolean;
  /**
   * Whether the user gave no address. Calls then fail with {@link NoCluster} if all nodes refuse the first connection.
   */
  readonly isDefault?: boolean | undefined;
  /** Opens connections in place of TCP and HTTP/2. Only the simulator sets it. */
  readonly dial?: Dial;
  /** Only a test cluster sets this, to cut a client off. */
  readonly link?: Link | undefined;
}

/**
 * A client's access to the network. Its connections break when `signal` aborts, and new ones fail until it is replaced.
 */
export interface Link {
  readonly signal: AbortSignal;
}

export interface CallOptions {
  /** Whether executing the call twice is harmless. By default this is true only for reads. */
  readonly mayRepeat?: boolean;
  readonly timeoutMs?: number;
  /** Whether the process may exit while the call is still pending. Default false. */
  readonly isBackground?: boolean;
  /** Once this signal aborts, the call is not retried. */
  readonly signal?: AbortSignal;
  /** The signal and the timeout of the application's call, if it has any. */
  readonly limit?: Limit | undefined;
  /** Called just before each attempt is sent. */
  readonly onSend?: () => void;
  /**
   * Called after each attempt that has failed. It is not used together with `limit`, which records the reason itself.
   */
  readonly onFailure?: OnFailure;
}

/** What a unary call needs of a method. The codecs in txn.ts and range.ts offer no more than this. */
export interface UnaryMethod<Request, Response> extends GrpcMethod<Request, Response> {
  readonly isRead: boolean;
  readonly request: GrpcMethod<Request, Response>["request"] & {
    readonly create: (fields: Partial<Request>) => Request;
  };
}

/** An open connection, with the metadata for its calls. */
interface Route {
  readonly endpoint: string;
  readonly connection: GrpcConnection;
  readonly metadata: Readonly<Record<string, string>>;
  /** Number of streams that have been opened on this connection. */
  streams: number;
}

/** A gRPC stream. Call `leave` if its node stops serving, so that later calls go to another node. */
export interface OpenStream<Request, Response> extends GrpcStream<Request, Response> {
  readonly leave: () => void;
  /** Whether the stream's connection still takes calls. It does not after any call has given up on its node. */
  readonly isCurrent: () => boolean;
}

const CONNECT_MS = 2000;
/**
 * A connection is replaced after this many streams, because servers limit the open streams and the stream resets per
 * connection. Each watch uses a stream, which ends with a reset.
 */
const STREAMS = 1000;
/** With this metadata, a node that has no leader rejects a call before executing anything. */
const REQUIRE_LEADER = { hasleader: "true" };

export class Endpoints {
  private readonly options: EndpointsOptions;
  private readonly failover: Failover;
  private readonly connections: Connections<Route>;
  /** Aborted to close all connections, including those that are being opened or have been retired. */
  private readonly closing = new AbortController();
  private wasConnected = false;
  /** The default endpoints that have refused a connection since {@link NoCluster} was last thrown. */
  private readonly absent = new Set<string>();
  /** Calls that must finish before the connection is closed. */
  private readonly finishing = new Set<Promise<unknown>>();

  constructor(options: EndpointsOptions) {
    this.options = options;
    const { endpoints } = options;
    setMaxListeners(0, this.closing.signal);
    this.failover = new Failover(endpoints, { isRandom: true, advice: adviceFor(endpoints) });
    this.connections = new Connections(this.failover, (endpoint) => this.open(endpoint));
  }

  /** Timeout for a call, including all its retries. */
  get timeoutMs(): number {
    return this.options.timeoutMs;
  }

  /**
   * Sends a unary call, and retries it on other nodes where that is safe.
   * @throws QuorateError if the call is refused or no node serves it in time.
   */
  async call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    fields: Partial<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    const { mayRepeat = method.isRead, isBackground = false, signal, limit, onFailure } = options;
    const { timeoutMs = requestMs(this.options.timeoutMs, limit) } = options;
    const message = method.request.create(fields);
    const deadline = performance.now() + timeoutMs;
    const effect = method.isRead ? "none" : mayRepeat ? "idempotent" : "once";
    let [isUnknown, attempts] = [false, 0];
    const attempt = async ({ endpoint, connection, metadata }: Route, leftMs: number): Promise<Response> => {
      options.onSend?.();
      const status = await connection.unary(method, message, {
        timeoutMs: attemptMs(timeoutMs, leftMs, mayRepeat, ++attempts),
        extendsTimeout: method.path === METHODS.range.path,
        // etcd's proxy does not answer a renewal once the client has ended its side of the stream.
        staysOpen: method.path === METHODS.leaseKeepAlive.path,
        metadata,
        isBackground,
      });
      if (status.response !== undefined) return status.response;
      const meaning = this.meaningOf(status);
      isUnknown ||= meaning.isUnknown;
      if (!meaning.isTransient) throw this.failure(status, isUnknown && !method.isRead, `${endpoint}: `);
      throw new NodeFailure(meaning.isUnknown ? "unknown" : "rejected", `${endpoint}: ${status.message}`);
    };
    return this.connections.run(attempt, { effect, deadline, isBackground, signal, onFailure }, limit);
  }

  /**
   * Opens a stream to any reachable node, trying for up to `timeoutMs`.
   * @throws QuorateError if no connection can be opened.
   */
  async stream<Request, Response>(
    method: EtcdMethod<Request, Response>,
    { timeoutMs = this.options.timeoutMs, ...options }: PauseOptions & { timeoutMs?: number } = {},
    limit?: Limit,
  ): Promise<OpenStream<Request, Response>> {
    const deadline = performance.now() + timeoutMs;
    const route = await this.connections.run(async (open) => open, { ...options, effect: "none", deadline }, limit);
    const { isBackground = false } = options;
    const stream = route.connection.stream(method, { metadata: route.metadata, isBackground });
    if (++route.streams === STREAMS) this.connections.replace(route);
    return { ...stream, leave: () => this.connections.failOver(route), isCurrent: () => route.connection.isOpen };
  }

  backoff(): Backoff {
    return this.failover.backoff();
  }

  meaningOf(status: CallStatus): Meaning {
    return meaningOf(status, this.options.user !== undefined);
  }

  /** @param prefix - What the error's message says before the server's. */
  failure(status: CallStatus, isUnknown: boolean, prefix = ""): QuorateError {
    const outcome = isUnknown ? "unknown" : "never";
    if (this.failover.isClosed) return closed(outcome);
    const reason = prefix + status.message;
    if (reason.endsWith("has been compacted")) return new QuorateError("compacted", reason, outcome);
    return new QuorateError(this.meaningOf(status).isTransient ? "unavailable" : "refused", reason, outcome);
  }

  /** Waits for a call to succeed or fail, and keeps the connection open until then. */
  async finish(call: Promise<unknown>): Promise<void> {
    const ended = call.catch(() => {});
    this.finishing.add(ended);
    await ended;
    this.finishing.delete(ended);
  }

  /** Closes the connection. Pending calls fail, except those passed to {@link finish}, which are awaited first. */
  async close(): Promise<void> {
    await Promise.all(this.finishing);
    this.connections.close();
    this.closing.abort();
  }

  private async open(endpoint: string): Promise<Route> {
    const { tls, dial, link, failsFast = false, isDefault = false } = this.options;
    const signal = link === undefined ? this.closing.signal : AbortSignal.any([this.closing.signal, link.signal]);
    const options = { tls, dial, timeoutMs: CONNECT_MS, signal };
    const connection = await GrpcConnection.open(endpoint, options).catch((error: unknown) => {
      const failure = notConnected(endpoint, error, options, failsFast && !this.wasConnected);
      if (isDefault && !this.wasConnected && failure.type === "absent") this.absent.add(endpoint);
      if (this.absent.size < this.options.endpoints.length) throw failure;
      this.absent.clear();
      throw new NoCluster();
    });
    this.wasConnected = true;
    const metadata = { ...REQUIRE_LEADER, ...(await this.logIn(connection)) };
    return { endpoint, connection, metadata, streams: 0 };
  }

  private async logIn(connection: GrpcConnection): Promise<{ readonly token?: string }> {
    const { user: name, password = "" } = this.options;
    if (name === undefined) return {};
    const { response, ...status } = await connection.unary(
      METHODS.authenticate,
      { name, password },
      { timeoutMs: Math.max(CONNECT_MS, attemptMs(this.timeoutMs, Infinity, true, 1)) },
    );
    if (response !== undefined) return { token: response.token };
    if (status.message.includes("authentication is not enabled")) return {};
    connection.close();
    if (this.meaningOf(status).isTransient) throw new NodeFailure("rejected", status.message);
    throw this.failure(status, false);
  }
}
