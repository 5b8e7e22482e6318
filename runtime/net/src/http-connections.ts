/**
 * Serves HTTP/1.1 on connections that a {@link Port} has accepted. It also turns on the deadlines for headers and whole
 * requests, which `node:http` normally enforces only for servers that do their own listening.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";

import type { PeerWarnings } from "./peer-warnings.ts";
import type { Incoming } from "./port.ts";
import { endpoint, isTlsHello, NOT_TLS_HERE } from "./tls-faults.ts";

export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

export interface HttpOptions {
  /** Handles a request. If it throws or rejects, the error is logged and the connection is closed. */
  readonly handler: HttpHandler;
  readonly warnings?: PeerWarnings | undefined;
  /** Takes over a connection that has requested an upgrade to WebSocket. */
  readonly onUpgrade?: ((request: IncomingMessage, socket: Socket, head: Buffer) => void) | undefined;
  /** Time limit for receiving a request's headers. Default 5 s. */
  readonly headMs?: number | undefined;
  /** Time limit for receiving a whole request, including its body. Default: twice `headMs`. */
  readonly requestMs?: number | undefined;
  /** Time for which an idle connection stays open; 0 for no limit. Default 10 s. */
  readonly keepAliveMs?: number | undefined;
}

const KEEP_ALIVE_MS = 10_000;
const HEAD_BYTES = 16 << 10;
/** Maximum number of pipelined requests that may wait on one connection. */
const PIPELINED = 128;

interface ClientError extends Error {
  readonly code: string;
  readonly rawPacket?: Buffer;
}

const STATUSES: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: "431 Request Header Fields Too Large",
  ERR_HTTP_REQUEST_TIMEOUT: "408 Request Timeout",
};

/**
 * Only a request for WebSocket counts as a protocol upgrade. Java's client and `curl --http2` offer an upgrade to `h2c`
 * on ordinary requests, which `node:http` would otherwise send to the upgrade listener instead of the request handler.
 */
function asksForWebSocket(request: IncomingMessage): boolean {
  return /websocket/i.test(request.headers.upgrade ?? "");
}

export class HttpConnections {
  private readonly server: Server;
  private readonly warnings: PeerWarnings | undefined;
  private readonly open = new Map<Socket, Incoming>();
  private readonly latest = new WeakMap<Socket, ServerResponse>();
  private isDraining = false;
  private isChecking = false;
  private readonly pipelined = new WeakMap<Socket, number>();

  constructor(options: HttpOptions) {
    const { handler, warnings, onUpgrade, headMs = 5000, keepAliveMs = KEEP_ALIVE_MS } = options;
    const { requestMs = 2 * headMs } = options;
    this.warnings = warnings;
    const limits = {
      headersTimeout: headMs,
      requestTimeout: requestMs,
      keepAliveTimeout: keepAliveMs,
      connectionsCheckingInterval: headMs / 5,
      maxHeaderSize: HEAD_BYTES,
    };
    const shouldUpgradeCallback = (request: IncomingMessage) => onUpgrade !== undefined && asksForWebSocket(request);
    this.server = createServer({ ...limits, shouldUpgradeCallback }, (request, response) => {
      this.open.get(request.socket)?.handshakeDone();
      this.latest.set(request.socket, response);
      if (this.isDraining) response.setHeader("Connection", "close");
      const fail = (error: unknown): void => {
        warnings?.warn(endpoint(request.socket), "a request could not be handled", error);
        response.destroy();
      };
      const handle = (): void => {
        try {
          Promise.resolve(handler(request, response)).catch(fail);
        } catch (error) {
          fail(error);
        }
      };
      if (response.socket === null) this.defer(request.socket, response, handle);
      else handle();
    });
    if (onUpgrade !== undefined) {
      this.server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
        this.open.get(socket)?.handshakeDone();
        try {
          onUpgrade(request, socket, head);
        } catch (error) {
          warnings?.warn(endpoint(socket), "a request could not be handled", error);
          socket.destroy();
        }
      });
    }
    this.server.on("clientError", (error: ClientError, socket: Socket) => {
      this.onClientError(error, socket);
    });
  }

  /** Serves a connection. `first` contains the bytes already read from it. */
  accept(connection: Incoming, first?: Uint8Array): void {
    const { socket } = connection;
    // This event makes `node:http` check its deadlines every second. A port that nobody uses need not wake up for that.
    if (!this.isChecking) this.server.emit("listening");
    this.isChecking = true;
    this.open.set(socket, connection);
    socket.once("close", () => this.open.delete(socket));
    connection.onDrain = () => this.drain(socket);
    if (first !== undefined && first.length > 0) socket.unshift(first);
    this.server.emit("connection", socket);
    socket.resume();
  }

  /** Destroys all connections. */
  close(): void {
    this.server.close();
    for (const socket of this.open.keys()) socket.destroy();
  }

  /** Closes a connection now if it is idle, and otherwise after its last response. */
  private drain(socket: Socket): void {
    const response = this.latest.get(socket);
    if (response?.headersSent === false) response.setHeader("Connection", "close");
    if (!this.isDraining) this.server.closeIdleConnections();
    this.isDraining = true;
  }

  /**
   * Delays a pipelined request until the responses before it have been sent. Otherwise a few bytes of requests could
   * make the server buffer gigabytes of responses.
   */
  private defer(socket: Socket, response: ServerResponse, handle: () => void): void {
    const waiting = this.pipelined.get(socket) ?? 0;
    if (waiting >= PIPELINED) {
      if (!socket.destroyed) this.warnings?.warn(endpoint(socket), "too many pipelined requests");
      return void socket.destroy();
    }
    this.pipelined.set(socket, waiting + 1);
    response.once("socket", () => {
      this.pipelined.set(socket, this.pipelined.get(socket)! - 1);
      // Wait one event-loop iteration, because `node:http` has not finished attaching the socket to this response.
      setImmediate(() => {
        if (!socket.destroyed) handle();
      });
    });
  }

  private onClientError(error: ClientError, socket: Socket): void {
    const isTls = isTlsHello(error.rawPacket ?? Buffer.alloc(0));
    if (isTls) this.warnings?.warn(endpoint(socket), NOT_TLS_HERE);
    // Send the response that `node:http` would send if this event had no handler.
    const status = STATUSES[error.code] ?? "400 Bad Request";
    if (socket.writable) socket.write(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`);
    socket.destroy(error);
  }
}
