/**
 * The gRPC server: its listening sockets, its routes, and the budgets and timers that all calls share.
 *
 * One port accepts every protocol that a client may begin with. gRPC over HTTP/2, with or without TLS, is served here.
 * HTTP/1.1 sockets are handed to `onHttp1`, and HTTP/2 requests that are not gRPC to `onHttpRequest`, if these options
 * are set.
 */

import type { Socket } from "node:net";

import {
  type Address,
  budgetBytes,
  heapPart,
  type Incoming,
  type PeerWarnings,
  Port,
  type PortLimits,
  type PortTls,
  SharedBudget,
  Turn,
} from "@quorate/net";

import { Http2Connection, type ConnectionHost } from "../http2/connection.ts";
import type { HeaderBlock } from "../http2/header-block.ts";
import { headersFrame } from "../http2/hpack-encoder.ts";
import { defaultLimits, type Http2Limits } from "../http2/limits.ts";
import { type HttpRequest, type HttpResponse, PlainRequest } from "../http2/plain-request.ts";
import { defaultFrameBytes, defaultWindow, flag } from "../http2/protocol.ts";
import { sniff, type Sniffed } from "../http2/sniff.ts";
import type { Http2Stream } from "../http2/stream.ts";
import { FlushQueue } from "../http2/flush-queue.ts";
import { ProtobufError } from "../protobuf/decode.ts";
import {
  type CallHost,
  type Route,
  type ServerCall,
  Http2Call,
  type StreamHandler,
  type UnaryHandler,
} from "./call.ts";
import { Deadlines } from "./deadlines.ts";
import { type CallPlan, planCall } from "./plan.ts";
import type { StatusCode } from "./status.ts";
import { Status } from "./status.ts";

/** Observes the start and the end of every call of a registered method. Its methods must be fast and must not throw. */
export interface CallObserver {
  onStarted(method: string, call: Pick<ServerCall, "metadata">): void;
  /** @param durationMs - Time from the arrival of the request's headers until its status was queued. */
  onHandled(method: string, code: StatusCode, durationMs: number): void;
}

/** Options of {@link GrpcServer}; all have defaults. */
export interface GrpcServerOptions {
  /** Limits of each connection. Omitted limits keep their defaults. */
  readonly limits?: Partial<Http2Limits>;
  /** Largest request message. Default 1.5 MiB + 512 KiB, like etcd. */
  readonly maxMessageBytes?: number;
  /** Memory for incomplete messages of all calls. Default 256 MiB. */
  readonly maxPartialBytes?: number;
  /** Memory for responses that wait for slow clients, over all connections. Default 512 MiB. */
  readonly maxQueuedBytes?: number;
  /** Limits of each listening port. Omitted limits keep their defaults. */
  readonly port?: Partial<PortLimits>;
  /**
   * Schedules the writing of responses. By default, responses are written once the current event-loop iteration has
   * handled all its input.
   */
  readonly turn?: Pick<Turn, "atEnd">;
  /** Logs connections that were refused or failed. */
  readonly warnings?: PeerWarnings;
  readonly observer?: CallObserver;
  /** Receives errors thrown by handlers, except for malformed requests. */
  readonly onError?: (error: unknown) => void;
  /**
   * Decides when the handshake of a new HTTP/2 connection is answered. Until `answer` is called, a gRPC client does not
   * consider the connection ready, and sends its calls elsewhere. By default it is answered at once.
   */
  readonly admit?: (socket: Socket, answer: () => void) => void;
  /** Receives connections that are not HTTP/2, with the bytes read so far. Without it they are closed. */
  readonly onHttp1?: (connection: Incoming, first: Buffer) => void;
  /** Receives HTTP/2 requests that are not gRPC. Without it they get status 415. */
  readonly onHttpRequest?: (request: HttpRequest, response: HttpResponse) => void | Promise<void>;
}

const keepAliveTickMs = 1_000;
/** Time for clients to read the GOAWAY before the connection is closed. */
const GOAWAY_MS = 1_000;

/**
 * A gRPC server.
 *
 * @example
 * const server = new GrpcServer();
 * server.unary("/demo.Echo/Say", (call, message) => call.respond(message));
 * await server.listen({ host: "127.0.0.1", port: 0 });
 */
export class GrpcServer implements CallHost, ConnectionHost, Sniffed {
  readonly limits: Http2Limits;
  readonly flushQueue: FlushQueue;
  readonly deadlines: Deadlines = new Deadlines();
  readonly maxMessageBytes: number;
  readonly partialMessages: SharedBudget;
  readonly queuedResponses: SharedBudget;
  /** The heap budget for the open streams of all connections. A single connection can take four fifths of it. */
  readonly streamHeap: SharedBudget = new SharedBudget(heapPart(1 / 8), 4);
  /** Bytes of request messages received, without framing. */
  receivedBytes = 0;
  /** Bytes of response messages sent, without framing. */
  sentBytes = 0;
  private readonly options: GrpcServerOptions;
  private readonly observer: CallObserver | undefined;
  private readonly routes = new Map<string, Route>();
  private readonly services = new Set<string>();
  private readonly connections = new Set<Http2Connection>();
  private readonly ports: Port[] = [];
  private keepAliveTimer: NodeJS.Timeout | undefined;
  private closing: Promise<void> | undefined;

  constructor(options: GrpcServerOptions = {}) {
    this.options = options;
    this.limits = checkLimits({ ...defaultLimits, ...options.limits });
    this.maxMessageBytes = options.maxMessageBytes ?? 2 << 20;
    this.partialMessages = new SharedBudget(options.maxPartialBytes ?? budgetBytes(256 << 20));
    this.queuedResponses = new SharedBudget(options.maxQueuedBytes ?? budgetBytes(512 << 20));
    this.observer = options.observer;
    this.flushQueue = new FlushQueue(options.turn ?? new Turn());
  }

  /**
   * Registers a method with one request and one response. `path` is `/package.Service/Method`. Register all methods
   * before the first client connects, because a connection may cache the fact that a path is unknown.
   */
  unary(path: string, handler: UnaryHandler): void {
    this.register({ path, unary: handler, stream: undefined });
  }

  /** Registers a method that streams in either direction or both. */
  stream(path: string, handler: StreamHandler): void {
    this.register({ path, unary: undefined, stream: handler });
  }

  /** Looks up the method at a path, so that a gateway for another protocol, such as JSON, can call its handler. */
  routeAt(path: string): Route | undefined {
    return this.routes.get(path);
  }

  get openConnections(): number {
    return this.connections.size;
  }

  /**
   * Listens at an address, with TLS if `tls` is given (set `requestCert` and `ca` to ask for client certificates). May
   * be called for several addresses.
   * @throws ListenError if the server cannot listen at the address.
   */
  async listen(address: Address, tls?: PortTls): Promise<Address> {
    // List HTTP/1.1 first, so that clients which offer both protocols, such as curl, get HTTP/1.1. gRPC clients offer
    // only h2.
    const alpnProtocols = ["http/1.1", "h2"];
    const port = new Port({
      onConnection: (incoming) => this.accept(incoming),
      tls,
      alpnProtocols,
      limits: this.options.port,
      warnings: this.options.warnings,
    });
    const bound = await port.listen(address);
    this.ports.push(port);
    return bound;
  }

  /**
   * Sends a GOAWAY on all connections, so that their clients connect again for their next calls. Running calls
   * continue, and new connections are accepted.
   */
  askToReconnect(): void {
    for (const connection of this.connections) connection.shutdown();
  }

  /**
   * Stops listening and sends a GOAWAY to all clients. Running calls get `graceMs` to finish, and then the connections
   * are cut. Resolves when all connections are closed.
   */
  close(graceMs: number): Promise<void> {
    this.closing ??= this.shutDown(graceMs);
    return this.closing;
  }

  onHttp2(incoming: Incoming, chunk: Buffer, offset: number): void {
    const { socket } = incoming;
    const answer = (): void => {
      if (socket.destroyed) return;
      const connection = new Http2Connection(this, socket);
      incoming.onDrain = () => connection.shutdown();
      this.connections.add(connection);
      this.startKeepAlive();
      socket.resume();
      connection.onChunk(chunk, offset);
    };
    incoming.handshakeDone();
    incoming.onDrain = () => socket.destroy();
    socket.pause();
    if (this.options.admit === undefined) answer();
    else this.options.admit(socket, answer);
  }

  onOther(incoming: Incoming, first: Buffer): void {
    if (this.options.onHttp1 === undefined) incoming.socket.destroy();
    else this.options.onHttp1(incoming, first);
  }

  openStream(connection: Http2Connection, id: number, headers: HeaderBlock): Http2Stream | undefined {
    // The cast is safe because only this function sets `memo`.
    const plan = (headers.memo ??= planCall(headers, this.routes, this.services)) as CallPlan;
    if (plan.route === undefined) return this.openOther(connection, id, headers, plan);
    const window = this.limits.streamWindow;
    const call = new Http2Call(this, plan.route, connection, id, window, headers);
    this.observer?.onStarted(plan.route.path, call);
    if (plan.code === Status.ok) call.begin(plan.timeoutMs);
    else call.finish(plan.code, plan.message);
    return call;
  }

  onConnectionClosed(connection: Http2Connection): void {
    this.connections.delete(connection);
    if (this.connections.size > 0) return;
    clearInterval(this.keepAliveTimer);
    this.keepAliveTimer = undefined;
  }

  onHandled(route: Route, code: StatusCode, durationMs: number): void {
    if (route !== unknownRoute) this.observer?.onHandled(route.path, code, durationMs);
  }

  onError(error: unknown): void {
    this.options.onError?.(error);
  }

  onThrown(error: unknown): { readonly code: StatusCode; readonly message: string } {
    if (error instanceof ProtobufError) {
      const message = `grpc: error unmarshalling request: ${error.message}`;
      return { code: Status.internal, message };
    }
    this.onError(error);
    return { code: Status.internal, message: "internal error" };
  }

  private register(route: Route): void {
    const match = /^\/([^/]+)\/[^/]+$/.exec(route.path);
    if (match === null) throw new TypeError(`"${route.path}" is not /package.Service/Method`);
    this.services.add(match[1]!);
    this.routes.set(route.path, route);
  }

  /** Opens a stream for a request without a route: either a gRPC call of an unknown method, or plain HTTP. */
  private openOther(connection: Http2Connection, id: number, headers: HeaderBlock, plan: CallPlan): Http2Stream {
    const window = this.limits.streamWindow;
    if (plan.httpStatus === 0) {
      const call = new Http2Call(this, unknownRoute, connection, id, window, headers);
      call.finish(plan.code, plan.message);
      return call;
    }
    const stream = new PlainRequest(connection, id, window, headers);
    const { onHttpRequest } = this.options;
    if (onHttpRequest === undefined) {
      const status = String(plan.httpStatus);
      connection.outbound.end(stream, headersFrame([[":status", status]], flag.endStream));
      return stream;
    }
    // Call the handler in a microtask, so that the connection has registered the stream by then.
    Promise.resolve()
      .then(() => onHttpRequest(stream.request, stream.response))
      .catch((error: unknown) => {
        this.onError(error);
        stream.response.destroy();
      });
    return stream;
  }

  private accept(incoming: Incoming): void {
    const { socket } = incoming;
    if ("alpnProtocol" in socket && socket.alpnProtocol === "http/1.1") {
      this.onOther(incoming, Buffer.alloc(0));
    } else sniff(incoming, this);
  }

  private async shutDown(graceMs: number): Promise<void> {
    const abort = setTimeout(() => {
      for (const connection of this.connections) connection.abort("server is stopping");
    }, graceMs);
    await Promise.all(this.ports.map((port) => port.close(graceMs + GOAWAY_MS)));
    clearTimeout(abort);
    this.deadlines.stop();
  }

  private startKeepAlive(): void {
    const { keepaliveMs, keepaliveTimeoutMs } = this.limits;
    if (keepaliveMs === 0 || this.keepAliveTimer !== undefined) return;
    const tick = Math.min(keepAliveTickMs, keepaliveMs / 2, keepaliveTimeoutMs / 2);
    this.keepAliveTimer = setInterval(() => {
      const now = performance.now();
      for (const connection of this.connections) connection.keepAlive(now);
    }, tick);
    this.keepAliveTimer.unref();
  }
}

/** The route of calls to unknown methods, which end immediately. */
const unknownRoute: Route = { path: "", unary: undefined, stream: undefined };

function checkLimits(limits: Http2Limits): Http2Limits {
  if (limits.streamWindow < defaultWindow || limits.connectionWindow < defaultWindow) {
    throw new RangeError(`windows smaller than ${defaultWindow} cannot be announced in time`);
  }
  if (limits.maxFrameBytes < defaultFrameBytes || limits.maxFrameBytes > 0xffffff) {
    throw new RangeError("maxFrameBytes is out of the range of RFC 9113 §6.5.2");
  }
  return limits;
}
