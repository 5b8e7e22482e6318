/** JSON-RPC over HTTP and WebSocket, at one port. */

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";

import { HttpPort, limitPartialMessages, readText, UnreadResponses } from "@quorate/http";
import { type Address, type PeerWarnings, type PortTls, SharedBudget } from "@quorate/net";
import { WebSocket, WebSocketServer } from "ws";

import type { ExecutionClient } from "../execution-client.ts";
import type { Dispatcher } from "../rpc/dispatcher.ts";
import { FilterBudget } from "../rpc/filter-budget.ts";
import { Subscriptions } from "../rpc/subscriptions.ts";
import { type AllowedOrigins, isAllowed } from "./origins.ts";

export interface RpcServerOptions {
  readonly client: ExecutionClient;
  readonly dispatcher: Dispatcher;
  /** Web pages that may use the port. */
  readonly origins: AllowedOrigins;
  readonly tls?: PortTls | undefined;
  readonly warnings?: PeerWarnings | undefined;
}

const REQUEST_BYTES = 5 << 20;
/** Memory for the WebSocket messages of all connections that have arrived in part. */
const PARTIAL_BYTES = 256 << 20;
/** Unsent bytes beyond which a WebSocket client is too slow for its subscriptions. */
const UNSENT_BYTES = 32 << 20;
/** Calls of one WebSocket connection that run at the same time. */
const IN_FLIGHT = 100;
/**
 * Longer than the connections of clients stay idle: one that this end closes while a request arrives
 * makes the request fail.
 */
const KEEP_ALIVE_MS = 75_000;
const TOO_SLOW = 1008;

export class RpcServer {
  private readonly options: RpcServerOptions;
  private readonly port: HttpPort;
  private readonly subscribed = new FilterBudget();
  private readonly partial = new SharedBudget(PARTIAL_BYTES);
  private readonly unread = new UnreadResponses();
  private readonly sockets = new WebSocketServer({ noServer: true, maxPayload: REQUEST_BYTES });

  constructor(options: RpcServerOptions) {
    this.options = options;
    const { tls, warnings } = options;
    this.port = new HttpPort({
      handler: (request, response) => this.onRequest(request, response),
      onUpgrade: (request, socket, head) => this.onUpgrade(request, socket, head),
      keepAliveMs: KEEP_ALIVE_MS,
      tls,
      warnings,
    });
  }

  /** Number of open WebSocket connections. */
  get connections(): number {
    return this.sockets.clients.size;
  }

  /** @throws ListenError */
  listen(address: Address): Promise<Address> {
    return this.port.listen(address);
  }

  async close(): Promise<void> {
    for (const socket of this.sockets.clients) socket.terminate();
    await this.port.close();
  }

  private async onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, headers } = request;
    const { origin } = headers;
    if (!isAllowed(origin, this.options.origins)) {
      return end(response, 403, `pages of ${origin} are not allowed: see --ethereum-origins\n`);
    }
    if (origin !== undefined) {
      response.setHeader("Access-Control-Allow-Origin", origin);
      response.setHeader("Vary", "Origin");
    }
    if (method === "OPTIONS") {
      response.setHeader("Access-Control-Allow-Methods", "POST, GET");
      response.setHeader(
        "Access-Control-Allow-Headers",
        headers["access-control-request-headers"] ?? "*",
      );
      response.setHeader("Access-Control-Max-Age", "600");
      return end(response, 204, "");
    }
    if (method !== "POST") return end(response, 200, "");
    const text = await readText(request, REQUEST_BYTES);
    if (typeof text !== "string") {
      response.setHeader("Connection", "close");
      return end(response, text.status, `${text.error}\n`);
    }
    const answer = await this.options.dispatcher.answer(text, clientOf(request));
    if (!this.unread.admits(response, answer?.length ?? 0)) {
      return end(
        response,
        503,
        "the request was executed, but there is no room for its response: request less data at a time\n",
      );
    }
    response.setHeader("Content-Type", "application/json");
    end(response, 200, answer ?? "");
  }

  private onUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    if (!isAllowed(request.headers.origin, this.options.origins)) {
      socket.end("HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n");
      return;
    }
    this.sockets.handleUpgrade(request, socket, head, (connection) => {
      limitPartialMessages(connection, socket, this.partial);
      this.serve(connection, socket, clientOf(request));
    });
  }

  private serve(connection: WebSocket, socket: Socket, address: string): void {
    const { client, dispatcher } = this.options;
    const send = (text: string): void => {
      if (connection.readyState !== WebSocket.OPEN) return;
      const isSlow = connection.bufferedAmount > UNSENT_BYTES;
      const onSent = isSlow ? undefined : this.unread.hold(socket, text.length);
      if (onSent === undefined) connection.close(TOO_SLOW, "the client reads too slowly");
      else connection.send(text, onSent);
    };
    const subscriptions = new Subscriptions(client, send, this.subscribed);
    let running = 0;
    const answer = async (request: string): Promise<void> => {
      running++;
      if (running >= IN_FLIGHT) connection.pause();
      let onAnswered = (): void => {};
      const answered = new Promise<void>((resolve) => (onAnswered = resolve));
      const response = await dispatcher.answer(request, address, subscriptions.methods(answered));
      running--;
      if (connection.isPaused) connection.resume();
      if (response !== undefined) send(response);
      onAnswered();
    };
    // ws passes text as a Buffer by default.
    connection.on("message", (data: Buffer) => void answer(data.toString("utf8")));
    connection.on("error", () => connection.terminate());
    connection.on("close", () => subscriptions.close());
  }
}

function clientOf({ socket }: IncomingMessage): string {
  return socket.remoteAddress ?? "";
}

function end(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { "Content-Length": Buffer.byteLength(body) });
  response.end(body);
}
