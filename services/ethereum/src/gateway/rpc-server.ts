/** Serves JSON-RPC over both HTTP and WebSocket on one port. */

import type { IncomingMessage, ServerResponse } from "node:http";

import {
  type AllowedOrigins,
  type AllowedPages,
  HttpPort,
  pageRefusal,
  readText,
  textFrame,
  UnreadResponses,
} from "@quorate/http";
import { type ClientSocket, WebSocketPort } from "@quorate/http/websocket";
import type { Address, PeerWarnings, PortTls } from "@quorate/net";

import type { ExecutionClient } from "../execution-client.ts";
import type { Dispatcher } from "../rpc/dispatcher.ts";
import { FilterBudget } from "../rpc/filter-budget.ts";
import { Subscriptions } from "../rpc/subscriptions.ts";

export interface RpcServerOptions {
  readonly client: ExecutionClient;
  readonly dispatcher: Dispatcher;
  /** The origins of the web pages that may use the port. */
  readonly origins: AllowedOrigins;
  readonly tls?: PortTls | undefined;
  readonly warnings?: PeerWarnings | undefined;
  /** The maximum size of a request. Default: 5 MiB. */
  readonly requestBytes?: number | undefined;
}

const REQUEST_BYTES = 5 << 20;
/** A WebSocket client with more unsent bytes than this counts as too slow for its subscriptions. */
const UNSENT_BYTES = 32 << 20;
/** Maximum number of concurrent calls on one WebSocket connection. */
const IN_FLIGHT = 100;
/**
 * How long an idle HTTP connection stays open. It exceeds clients' own idle timeouts, so that the server never closes a
 * connection just as a request arrives.
 */
const KEEP_ALIVE_MS = 75_000;
/** The WebSocket close code "Try Again Later". */
const TRY_LATER = 1013;

export class RpcServer {
  private readonly options: RpcServerOptions;
  private readonly port: HttpPort;
  private readonly subscribed = new FilterBudget();
  private readonly pages: AllowedPages;
  private readonly unread = new UnreadResponses();
  private readonly sockets: WebSocketPort;
  private readonly closings = new WeakMap<IncomingMessage["socket"], AbortSignal>();
  /**
   * One function for each WebSocket client. It closes the connection once the client's running calls have been
   * answered.
   */
  private readonly clients = new Set<(reason: string) => void>();
  /** Why the server currently refuses all calls, or "" if it is serving. */
  private fault = "";

  constructor(options: RpcServerOptions) {
    this.options = options;
    const { origins, tls, warnings } = options;
    this.pages = { origins, extensions: true, remedy: "see --ethereum-origins" };
    this.sockets = new WebSocketPort({
      pages: this.pages,
      messageBytes: options.requestBytes ?? REQUEST_BYTES,
      unsent: this.unread.budget,
      backlogBytes: UNSENT_BYTES,
      onConnection: (socket, request) => this.serve(socket, clientOf(request), this.closingOf(request)),
    });
    this.port = new HttpPort({
      handler: (request, response) => this.onRequest(request, response),
      onUpgrade: this.sockets.accept,
      keepAliveMs: KEEP_ALIVE_MS,
      tls,
      warnings,
    });
  }

  /** Number of open WebSocket connections. */
  get connections(): number {
    return this.sockets.connections;
  }

  /**
   * Starts serving, and returns the bound address.
   * @throws ListenError if the address cannot be bound.
   */
  listen(address: Address): Promise<Address> {
    return this.port.listen(address);
  }

  /**
   * Turns clients away with the given reason, so that they switch to other nodes. HTTP requests get a 503, and
   * WebSockets are closed. Call it with "" to serve again.
   */
  setFault(fault: string): void {
    this.fault = fault;
    if (fault !== "") for (const leave of this.clients) leave(fault);
  }

  /** Stops listening, and gives running calls up to `graceMs` to finish. */
  async close(graceMs: number = 0): Promise<void> {
    const closed = this.port.close(graceMs);
    for (const leave of this.clients) leave("this node is stopping");
    await closed;
    this.sockets.terminate();
  }

  private async onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, headers } = request;
    const { origin } = headers;
    const refusal = pageRefusal(request, this.pages);
    if (refusal !== undefined) return end(response, 403, `${refusal}\n`);
    if (origin !== undefined) {
      response.setHeader("Access-Control-Allow-Origin", origin);
      response.setHeader("Vary", "Origin");
    }
    if (method === "OPTIONS") {
      response.setHeader("Access-Control-Allow-Methods", "POST, GET");
      response.setHeader("Access-Control-Allow-Headers", headers["access-control-request-headers"] ?? "*");
      response.setHeader("Access-Control-Max-Age", "600");
      return end(response, 204, "");
    }
    if (this.fault !== "") return end(response, 503, `${this.fault}\n`);
    if (method !== "POST") return end(response, 200, "");
    const text = await readText(request, this.options.requestBytes ?? REQUEST_BYTES);
    if (typeof text !== "string") {
      response.setHeader("Connection", "close");
      return end(response, text.status, `${text.error}\n`);
    }
    const answer = await this.options.dispatcher.answer(text, {
      address: clientOf(request),
      signal: this.closingOf(request),
    });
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

  /**
   * Returns a signal that is aborted when the request's connection closes. All requests on a connection share it, which
   * is cheaper.
   */
  private closingOf({ socket }: IncomingMessage): AbortSignal {
    const known = this.closings.get(socket);
    if (known !== undefined) return known;
    const closing = new AbortController();
    if (socket.destroyed) closing.abort();
    socket.once("close", () => closing.abort());
    this.closings.set(socket, closing.signal);
    return closing.signal;
  }

  private serve(socket: ClientSocket, address: string, signal: AbortSignal): void {
    const { client, dispatcher } = this.options;
    const { connection } = socket;
    const send = (text: string): void => socket.write(textFrame(text));
    const subscriptions = new Subscriptions(client, send, this.subscribed);
    let running = 0;
    let farewell = "";
    const leave = (reason: string): void => {
      farewell = reason;
      if (running === 0 || this.fault !== "") socket.close(TRY_LATER, reason);
    };
    const isLeaving = (): boolean => farewell !== "";
    if (this.fault !== "") return leave(this.fault);
    this.clients.add(leave);
    const answer = async (request: string): Promise<void> => {
      if (isLeaving()) return;
      running++;
      if (running >= IN_FLIGHT) connection.pause();
      const { promise: answered, resolve: onAnswered } = Promise.withResolvers<void>();
      const response = await dispatcher.answer(request, { address, signal, methods: subscriptions.methods(answered) });
      running--;
      if (connection.isPaused) connection.resume();
      if (response !== undefined) send(response);
      onAnswered();
      if (isLeaving()) leave(farewell);
    };
    // The type annotation is safe because ws delivers text messages as a `Buffer` by default.
    connection.on("message", (data: Buffer) => void answer(data.toString("utf8")));
    connection.on("close", () => {
      this.clients.delete(leave);
      subscriptions.close();
    });
  }
}

function clientOf({ socket }: IncomingMessage): string {
  return socket.remoteAddress ?? "";
}

function end(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { "Content-Length": Buffer.byteLength(body) });
  response.end(body);
}
