/**
 * The network side of the documents service on one node. It hands HTTP requests and WebSockets to the gateway. Plain
 * requests and y-websocket clients use `/documents/NAME`, and Hocuspocus clients use `/documents`.
 */

import { randomInt } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";

import { type AcceptUpgrade, json, type Route, send } from "@quorate/http";
import { type ClientSocket, type UpgradeRequest, WebSocketPort } from "@quorate/http/websocket";
import { drain, type StateSize } from "@quorate/service";
import type { Registry } from "@prometheus-io/client";

import type { Application } from "../application.ts";
import type { Send } from "../client/content.ts";
import { contextText } from "../hooks/context.ts";
import { hookCall } from "../hooks/hook-calls.ts";
import { ContentRequests } from "../requests/content-requests.ts";
import { answerOverHttp, type RouteOptions } from "../requests/route.ts";
import type { Peers } from "../rooms/peer-link.ts";
import { type DocumentsSettings } from "../settings.ts";
import { move, type MoveEnd, type MoveOptions } from "../storage/moving.ts";
import { CLOSE } from "../wire/channel.ts";
import { roomOf } from "../wire/room-url.ts";
import type { Credentials } from "./access.ts";
import type { Administration, Answer } from "./administration.ts";
import { type Handshake, nameFault } from "./connection.ts";
import { DocumentGateway, type GatewayOptions } from "./gateway.ts";
import { Inquiries } from "./inquiries.ts";
import { DocumentMetrics, type DocumentStats } from "./metrics.ts";

export interface DocumentServerOptions
  extends Application, Pick<GatewayOptions, "log" | "documents" | "clock" | "atEnd" | "onHookFailure"> {
  readonly settings: DocumentsSettings;
  readonly peers: Peers;
  /** Lists all documents in the log. It is needed if the store holds only those that are in use. */
  readonly names?: MoveEnd["names"];
  /** Where the metrics go, if anybody can read them. */
  readonly registry?: Registry;
  /** Memory limit for partly received messages, across all clients. Default: 256 MiB. */
  readonly partialBytes?: number;
  readonly onError: (error: unknown) => void;
}

const PATH = "/documents";

/** Maximum length of a message. Other Yjs servers have the same limit, which is the default of the `ws` package. */
const MESSAGE_BYTES = 100 << 20;
/** Interval between pings. A client that sends nothing between two pings is considered gone. */
const PING_MS = 30_000;
/** The share of a shutdown's grace period for which clients stay connected, to get their last acknowledgements. */
const ACKNOWLEDGING_SHARE = 1 / 4;
/** How long a shutdown waits for clients to confirm the end of their connections. A sleeping laptop never does. */
const GOODBYE_MS = 1000;

export class DocumentServer {
  /** The handlers for WebSocket upgrades, by path prefix. */
  readonly upgrades: ReadonlyMap<string, AcceptUpgrade>;
  readonly routes: ReadonlyMap<string, Route>;
  /** The operator's commands. */
  readonly administration: Administration;
  readonly inquiries: Inquiries;
  private readonly sockets: WebSocketPort;
  /** For each upgrade request, the part of its URL after the service's path. */
  private readonly targets = new WeakMap<IncomingMessage, string>();
  private readonly clients = new Set<ClientSocket>();
  private readonly gateway: DocumentGateway;
  private readonly route: RouteOptions;
  private readonly moveEnd: MoveEnd;
  private readonly metrics: DocumentMetrics | undefined;
  private readonly stopPinging: () => void;
  private isClosing = false;

  constructor(options: DocumentServerOptions) {
    const { log, peers, registry, atEnd, documents, onError, settings, clock } = options;
    const origins = settings.documentsOrigins;
    const pages = { origins, allowsOwnHost: true, remedy: "see --documents-origins" };
    this.sockets = new WebSocketPort({
      pages,
      forbiddenCode: CLOSE.forbidden,
      messageBytes: MESSAGE_BYTES,
      partialBytes: options.partialBytes,
      onConnection: (client, request) => this.accept(client, request, roomOf(this.targets.get(request)!)),
    });
    const accept: AcceptUpgrade = (request, ...rest) => this.upgrade(request.url!.slice(PATH.length), request, ...rest);
    this.upgrades = new Map([[PATH, accept]]);
    const tell: Peers["tell"] = (message, to) => peers.tell(message, to);
    const gateway = new DocumentGateway({
      log,
      documents,
      rate: settings.documentsRate,
      clock,
      randomId,
      ...hooksOf(options),
      onOutcome: (outcome) => this.metrics?.count(outcome),
      onError,
      atEnd,
      nodes: () => peers.all().length + 1,
      tell,
    });
    this.gateway = gateway;
    const { names = () => Promise.resolve([...documents.documents.keys()]) } = options;
    this.moveEnd = { gateway, documents, names };
    this.inquiries = new Inquiries({ gateway, clock, peers: () => peers.all(), tell, randomId });
    this.administration = this.gateway.administration;
    const requests = new ContentRequests(documents, this.gateway);
    this.route = { pages, requests, updateBytes: MESSAGE_BYTES, wallMs: () => clock.wallMs() };
    const answer: Route["answer"] = (request) => answerOverHttp(request, request.url!.slice(PATH.length), this.route);
    this.routes = new Map([[`${PATH}/**`, { method: "ANY", answer }]]);
    peers.onOutput = (output) => {
      gateway.rooms.onPeer(output);
      this.inquiries.onPeer(output);
    };
    this.stopPinging = clock.every(PING_MS, () => {
      for (const client of this.clients) client.ping();
    });
    this.metrics = registry && new DocumentMetrics(registry, () => this.stats());
  }

  /** The sentence that tells a caller that the log cannot be reached. */
  get unreachable(): string {
    return this.gateway.log.unreachable;
  }

  /** Returns the statistics for the node's status. */
  stats(): DocumentStats {
    return this.gateway.stats();
  }

  /** The size of all documents, and their quotas. */
  size(): StateSize {
    return this.gateway.editing.quota.size();
  }

  /**
   * Takes over a connection that asks for a WebSocket upgrade.
   * @param target - The request's URL without the service's path.
   */
  upgrade(target: string, request: IncomingMessage, socket: Socket, head: Buffer): void {
    this.targets.set(request, target);
    this.sockets.accept(request, socket, head);
  }

  /**
   * Takes over a WebSocket that the application's framework has already accepted.
   * @param name - The document of a y-websocket client, or "" for a Hocuspocus client.
   * @throws TypeError if the socket is not from the `ws` package.
   */
  adopt(socket: object, request: UpgradeRequest, name: string): void {
    const client = this.sockets.adopt(socket, request);
    const { parameters } = roomOf(request.url ?? "");
    if (client !== undefined) this.accept(client, request, { name, parameters });
  }

  /**
   * Answers a plain HTTP request that arrived at the application's own server.
   * @param target - The request's URL without the service's path.
   */
  handle(target: string, request: IncomingMessage, response: ServerResponse): void {
    void answerOverHttp(request, target, this.route)
      .catch((error: unknown) => json(500, { error: String(error) }))
      .then((answer) => send(request, response, answer))
      .catch(() => response.destroy());
  }

  /**
   * Returns a function through which the application itself reads and edits documents, without authentication.
   * @param user - The author recorded for its edits.
   * @param context - What the `load` and `change` hooks get as their `context`.
   * @throws TypeError if the context is not a short JSON value.
   */
  trusted(user?: string, context?: unknown): Send {
    return this.route.requests.trusted(user, contextText(context));
  }

  /** Copies the documents, deletions and revocations into another server's log. */
  moveTo(target: DocumentServer, options: MoveOptions): Promise<Answer<undefined>> {
    return move(this.moveEnd, target.moveEnd, options);
  }

  /** Sends a stateless message to all clients of a document. */
  broadcast(name: string, payload: string): void {
    this.gateway.stateless.broadcast(name, payload);
  }

  private accept(client: ClientSocket, request: UpgradeRequest, room: ReturnType<typeof roomOf>): void {
    const { name, parameters: searchParams } = room;
    if (this.isClosing) return client.close(CLOSE.restart, "this node is stopping");
    const fault = name === "" ? "" : nameFault(name);
    if (fault !== "") return client.close(CLOSE.malformed, fault);
    const schema = Number(searchParams.get("schema") ?? 0);
    if (!Number.isSafeInteger(schema) || schema < 0) {
      return client.close(CLOSE.malformed, "schema must be a whole number");
    }
    const only = name === "" ? undefined : { name, token: searchParams.get("token") ?? "" };
    const parameters = Object.fromEntries(searchParams);
    this.serve(client, { schema, only, parameters, headers: request.headers });
  }

  /**
   * Shuts down gracefully, within `graceMs`. It acknowledges the edits in progress, disconnects the clients so that
   * they move to other nodes, and waits until the `change` hook has received all changes.
   */
  async close(graceMs: number): Promise<void> {
    this.isClosing = true;
    const { editing, feed } = this.gateway;
    this.route.requests.close();
    const deadline = performance.now() + graceMs;
    await drain(() => editing.isBusy, graceMs * ACKNOWLEDGING_SHARE);
    // Disconnect the clients before the last deliveries. While people keep typing, there would always be a newer edit.
    this.gateway.dismissClients();
    feed.flush();
    await drain(() => editing.isBusy || feed.isBusy, deadline - performance.now());
    await drain(() => this.clients.size > 0, Math.min(GOODBYE_MS, deadline - performance.now()));
    for (const client of this.clients) client.connection.terminate();
    this.inquiries.close();
    this.gateway.close();
    this.stopPinging();
    this.metrics?.close();
  }

  private serve(client: ClientSocket, handshake: Handshake): void {
    const connection = this.gateway.accept(client, handshake);
    this.clients.add(client);
    // Binary messages arrive as a Buffer by default.
    client.connection.on("message", (data: Buffer) => connection.onMessage(data));
    client.connection.once("close", () => {
      this.clients.delete(client);
      this.gateway.onClose(client);
    });
  }
}

export function randomId(): number {
  return randomInt(1, 2 ** 32);
}

/** Wraps the application's hooks in the callback style that the gateway uses. */
function hooksOf(options: DocumentServerOptions) {
  const { access, hooks, settings, clock, onHookFailure } = options;
  return {
    authorize: hookCall((request: Credentials & { readonly document: string }) =>
      access(request.document, request, clock.wallMs()),
    ),
    load: hooks.load && hookCall(hooks.load),
    change: hooks.change && hookCall(hooks.change),
    stateless: hooks.stateless && hookCall(hooks.stateless),
    hookMs: settings.documentsHookMs,
    unloadMs: settings.documentsUnloadMs,
    changeMs: settings.documentsChangeMs,
    changeCalls: settings.documentsChangeCalls,
    onHookFailure,
  };
}
