/** The WebSocket connections of a service: checks the origin of pages, and limits the memory that clients can hold. */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import { budgetBytes, SharedBudget } from "@quorate/net";
import { WebSocket, WebSocketServer } from "ws";

import { type AllowedPages, pageRefusal } from "../allowed-pages.ts";
import { type AcceptUpgrade, refuseUpgrade } from "../upgrades.ts";
import { type Buffers, ClientSocket } from "./client-socket.ts";

/** The parts of an HTTP upgrade request that a service needs. The requests of Express and Fastify have them too. */
export type UpgradeRequest = Pick<IncomingMessage, "headers" | "url" | "socket">;

export interface WebSocketPortOptions {
  readonly pages: AllowedPages;
  /**
   * If set, a connection from a forbidden page is accepted and then closed with this code, because browsers show
   * scripts no other kind of refusal. By default, the upgrade is refused with status 403.
   */
  readonly forbiddenCode?: number;
  /** Maximum length of a client's message. A longer message closes its connection. */
  readonly messageBytes: number;
  /** Memory for the messages of all clients that have arrived in part. Default: 256 MiB. */
  readonly partialBytes?: number | undefined;
  /** Memory for the unsent messages of all clients. Default: 1 GiB. */
  readonly unsent?: SharedBudget;
  /** A client with more unsent bytes than this is disconnected as too slow. Default: 16 MiB. */
  readonly backlogBytes?: number;
  readonly onConnection: (client: ClientSocket, request: IncomingMessage) => void;
}

/** Idle time after which TCP keepalive probes begin. They detect connections to machines that have failed. */
const PROBE_MS = 30_000;
/** The close code "policy violation". */
const FORBIDDEN = 1008;

export class WebSocketPort {
  private readonly options: WebSocketPortOptions;
  private readonly server: WebSocketServer;
  private readonly buffers: Buffers;

  constructor(options: WebSocketPortOptions) {
    this.options = options;
    this.server = new WebSocketServer({ noServer: true, maxPayload: options.messageBytes });
    this.buffers = {
      partial: new SharedBudget(options.partialBytes ?? budgetBytes(256 << 20)),
      unsent: options.unsent ?? new SharedBudget(budgetBytes(2 ** 30)),
      backlogBytes: options.backlogBytes ?? 16 << 20,
    };
  }

  /** Accepts a WebSocket upgrade. Pass it as an HTTP port's `onUpgrade`, or to an `upgradeRouter`. */
  readonly accept: AcceptUpgrade = (request, socket, head) => {
    const { pages, forbiddenCode, onConnection } = this.options;
    const refusal = pageRefusal(request, pages);
    if (refusal !== undefined && forbiddenCode === undefined) {
      return refuseUpgrade(socket, "403 Forbidden", refusal);
    }
    this.server.handleUpgrade(request, socket, head, (connection) => {
      const client = this.clientOf(connection, socket, refusal);
      if (client !== undefined) onConnection(client, request);
    });
  };

  /**
   * Takes over a WebSocket that another server of the `ws` package has accepted, such as a web framework's. That
   * server's limit on the length of a message applies, and it counts the connection among its own.
   * @returns The client, or undefined if it has gone or its web page's origin is not allowed. `onConnection` is not
   *   called.
   * @throws TypeError if the arguments are not such a WebSocket and its request.
   */
  adopt(connection: object, request: UpgradeRequest): ClientSocket | undefined {
    if (!isWebSocket(connection) || !("socket" in request)) {
      throw new TypeError("expected a WebSocket of the ws package, version 8.4 or later, and its HTTP request");
    }
    if (connection.readyState !== WebSocket.OPEN) return undefined;
    connection.binaryType = "nodebuffer";
    // The application may have paused the socket, so that no message was lost while it awaited something.
    connection.resume();
    return this.clientOf(connection, request.socket, pageRefusal(request, this.options.pages));
  }

  /** Number of open connections. */
  get connections(): number {
    return this.server.clients.size;
  }

  /** Ends all connections at once. */
  terminate(): void {
    for (const connection of this.server.clients) connection.terminate();
  }

  private clientOf(connection: WebSocket, socket: Socket, refusal: string | undefined): ClientSocket | undefined {
    const client = new ClientSocket(connection, socket, this.buffers);
    if (refusal !== undefined) {
      client.close(this.options.forbiddenCode ?? FORBIDDEN, refusal);
      return undefined;
    }
    socket.setKeepAlive(true, PROBE_MS);
    return client;
  }
}

/** Recognizes a WebSocket by its methods, because the application's `ws` may be another installation than ours. */
function isWebSocket(value: object): value is WebSocket {
  return ["on", "ping", "pause", "terminate"].every((name) => typeof Reflect.get(value, name) === "function");
}
