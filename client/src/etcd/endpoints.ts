/** Calls to any node of an etcd cluster. A write is repeated only if it was certainly not executed. */

import { type EtcdMethod, METHODS } from "@quorate/etcd/wire";
import { Status } from "@quorate/grpc";
import {
  type CallStatus,
  GrpcConnection,
  type GrpcStream,
  type GrpcTls,
} from "@quorate/grpc/client";

import { closed, QuorateError } from "../errors.ts";
import { Failover } from "../failover.ts";
import type { Backoff, PauseOptions } from "../time.ts";

export interface EndpointsOptions {
  /** `host:port`. */
  readonly endpoints: readonly string[];
  readonly tls: GrpcTls | undefined;
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** Time for a call with all its attempts. */
  readonly timeoutMs: number;
}

export interface CallOptions {
  /** Whether a second execution does no harm. Default: for reads. */
  readonly mayRepeat?: boolean;
  readonly timeoutMs?: number;
  /** Whether the process may end before the call. Default false. */
  readonly isBackground?: boolean;
}

/** An open connection, with the metadata for its calls. */
interface Route {
  readonly connection: GrpcConnection;
  readonly metadata: Readonly<Record<string, string>>;
}

/** A stream, and a function to call when its node does not serve. */
export interface OpenStream<Request, Response> extends GrpcStream<Request, Response> {
  readonly leave: () => void;
}

const CONNECT_MS = 2000;
/** A call that can be repeated is sent to another node after this part of its time. */
const ATTEMPTS = 3;
/** A node without a leader rejects calls with this metadata, before it executes anything. */
const REQUIRE_LEADER = { hasleader: "true" };
/** Rejections with a status that could also mean an unknown outcome. */
const NOT_EXECUTED = /no leader|too many requests|not capable|key is locked/;
/** Rejections after which a new connection can help: its node was busy, or its token is no longer valid. */
const PASSING = /too many requests|invalid auth token|revision of auth store is old/;

export class Endpoints {
  private readonly options: EndpointsOptions;
  private readonly failover: Failover<Route>;
  /** Calls that end before the connection is closed. */
  private readonly finishing = new Set<Promise<unknown>>();

  constructor(options: EndpointsOptions) {
    this.options = options;
    this.failover = new Failover(options.endpoints, (endpoint) => this.open(endpoint));
  }

  /** Time for a call with all its attempts. */
  get timeoutMs(): number {
    return this.options.timeoutMs;
  }

  /** @throws QuorateError */
  async call<Request, Response>(
    method: EtcdMethod<Request, Response>,
    fields: Partial<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    const { mayRepeat = method.isRead, isBackground = false } = options;
    const { timeoutMs = this.options.timeoutMs } = options;
    const message = method.request.create(fields);
    const deadline = performance.now() + timeoutMs;
    const backoff = this.backoff();
    let isUnknown = false;
    let rejected: CallStatus | undefined;
    for (;;) {
      const route = await this.failover
        .connected(deadline, backoff, { isBackground })
        .catch((error: unknown): never => {
          // A node that has rejected the call gives a better reason than those that do not answer.
          const isSilence = error instanceof QuorateError && error.code === "unavailable";
          throw isSilence && rejected !== undefined
            ? this.failure(rejected, isUnknown && !method.isRead)
            : error;
        });
      const { connection, metadata } = route;
      const leftMs = Math.max(1, deadline - performance.now());
      const { response, ...status } = await connection.unary(method, message, {
        timeoutMs: mayRepeat ? Math.min(leftMs, timeoutMs / ATTEMPTS) : leftMs,
        metadata,
        isBackground,
      });
      if (response !== undefined) return response;
      isUnknown ||= status.isUnknown && !NOT_EXECUTED.test(status.message);
      const isPassing = this.isPassing(status);
      // Also if this call cannot be repeated: the next one would wait for the same node.
      if (isPassing) this.leave(route);
      if (!isPassing || (isUnknown && !mayRepeat) || performance.now() > deadline) {
        throw this.failure(status, isUnknown && !method.isRead);
      }
      rejected = status;
      await backoff.wait({ isBackground });
    }
  }

  /**
   * Opens a stream to a node that is there. Tries for `timeoutMs`.
   * @throws QuorateError
   */
  async stream<Request, Response>(
    method: EtcdMethod<Request, Response>,
    backoff: Backoff,
    { timeoutMs = this.options.timeoutMs, ...options }: PauseOptions & { timeoutMs?: number } = {},
  ): Promise<OpenStream<Request, Response>> {
    const route = await this.failover.connected(performance.now() + timeoutMs, backoff, options);
    const { isBackground = false } = options;
    const stream = route.connection.stream(method, { metadata: route.metadata, isBackground });
    return { ...stream, leave: () => this.leave(route) };
  }

  backoff(): Backoff {
    return this.failover.backoff();
  }

  /** Whether another attempt can succeed. */
  isPassing({ code, message, isUnknown }: CallStatus): boolean {
    return isUnknown || code === Status.unavailable || PASSING.test(message);
  }

  failure(status: CallStatus, isUnknown: boolean): QuorateError {
    const outcome = isUnknown ? "unknown" : "never";
    if (this.failover.isClosed) return closed(outcome);
    const code = this.isPassing(status) ? "unavailable" : "refused";
    return new QuorateError(code, status.message, outcome);
  }

  /** Waits for a call, whatever becomes of it, and keeps the connection open until then. */
  async finish(call: Promise<unknown>): Promise<void> {
    const ended = call.catch(() => {});
    this.finishing.add(ended);
    await ended;
    this.finishing.delete(ended);
  }

  /** Closes the connection. Calls that wait fail, except those of {@link finish}. */
  async close(): Promise<void> {
    await Promise.all(this.finishing);
    this.failover.close();
  }

  private async open(endpoint: string): Promise<Route> {
    const { tls } = this.options;
    const connection = await GrpcConnection.open(endpoint, { tls, timeoutMs: CONNECT_MS });
    const metadata = { ...REQUIRE_LEADER, ...(await this.logIn(connection)) };
    return { connection, metadata };
  }

  private async logIn(connection: GrpcConnection): Promise<{ readonly token?: string }> {
    const { user: name, password = "" } = this.options;
    if (name === undefined) return {};
    const { response, ...status } = await connection.unary(
      METHODS.authenticate,
      { name, password },
      { timeoutMs: CONNECT_MS },
    );
    if (response !== undefined) return { token: response.token };
    if (status.message.includes("authentication is not enabled")) return {};
    connection.close();
    throw this.isPassing(status) ? new Error(status.message) : this.failure(status, false);
  }

  /** Uses the next endpoint for further calls. Running ones continue. */
  private leave(route: Route): void {
    route.connection.retire();
    this.failover.leave(route);
  }
}
