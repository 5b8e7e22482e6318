/**
 * The documents on one node: connects the replicated store with WebSocket clients. y-websocket clients use
 * `/documents/NAME`, hocuspocus clients `/documents`.
 */

import type { IncomingMessage } from "node:http";

import { GroupCalls, Quota, systemClock } from "@quorate/service";
import type { Driver, Group, Node } from "@quorate/host";
import type { AcceptUpgrade, AllowedOrigins } from "@quorate/http";
import { type ClientSocket, WebSocketPort } from "@quorate/http/websocket";
import type { Codec } from "@quorate/kernel";

import { type Access, openAccess } from "./access.ts";
import { Administration } from "./administration.ts";
import { Connection, nameFault, Unavailable } from "./connection.ts";
import { type DocumentStats, DocumentMetrics } from "./metrics.ts";
import { EDIT_BYTES, Editing } from "../rooms/editing.ts";
import { presenceCodec, PresenceLink, type PresenceVocabulary } from "../rooms/presence-link.ts";
import { Rooms } from "../rooms/rooms.ts";
import type { DocumentResult } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { CLOSE } from "../wire/close-codes.ts";

export interface DocumentServerOptions {
  readonly node: Node;
  readonly group: Group<DocumentResult>;
  readonly documents: DocumentStore;
  /** Id of a process on the node, for awareness states. */
  readonly presenceId: number;
  /** Default: everyone may read and write. */
  readonly access?: Access;
  /** Web pages on other hosts that may use documents. Default: none. */
  readonly origins?: AllowedOrigins;
  /** Maximum size of all documents in memory. Default: 1 GiB. */
  readonly quotaBytes?: number;
  /** Messages of a client in a second, beyond which it is read more slowly. Default: 500. */
  readonly rate?: number;
  /** Memory for messages of all clients that have arrived in part. Default: 256 MiB. */
  readonly partialBytes?: number;
  readonly onError: (error: unknown) => void;
}

/** Of WebSocket requests. */
const PATH = "/documents";

/**
 * Larger messages are not received, and their connection ends with a code after which clients send them again. So this
 * is much more than an edit may have.
 */
const MESSAGE_BYTES = 64 << 20;
const QUOTA_BYTES = 2 ** 30;
/**
 * Time for which an edit waits for a leader. Then its client connects again, which costs more than to wait; after 30 s
 * without a message it would do so by itself.
 */
const STORING_MS = 20_000;
const RATE = 500;
const TICK_MS = 5000;
/** Ticks between pings: a client that does not answer one before the next is gone. */
const PING_TICKS = 6;
/** Successive ticks without a leader after which clients are disconnected. An election takes less time. */
const LEADERLESS_TICKS = 2;
/** Time without an edit or a client after which only the stored form of a document is kept. */
const IDLE_MS = 30_000;
/** Time for that in one step. */
const UNLOADING_MS = 10;

/** Nothing is stored. */
const NO_RECORDS: Codec<never> = {
  write: () => {},
  read: () => {
    throw new Error("awareness states are not stored");
  },
};

export class DocumentServer {
  /** Takes over connections, by the beginning of their path. */
  readonly upgrades: ReadonlyMap<string, AcceptUpgrade>;
  /** For operators. */
  readonly administration: Administration;
  private readonly options: DocumentServerOptions;
  private readonly sockets: WebSocketPort;
  private readonly connections = new Set<Connection>();
  private readonly calls: GroupCalls<DocumentResult>;
  private readonly rooms: Rooms;
  private readonly editing: Editing;
  private readonly link: Driver<PresenceVocabulary>;
  private readonly metrics: DocumentMetrics;
  private readonly stops: readonly (() => void)[];
  /** Size of the documents. Measured at every tick; the edits since then are added. */
  private bytes = 0;
  private ticks = 0;
  private nodes = 1;
  /** Number of successive ticks without a leader. */
  private leaderless = 0;
  private unloading: NodeJS.Timeout | undefined;
  private isClosing = false;

  constructor(options: DocumentServerOptions) {
    const { node, group, documents, onError, quotaBytes = QUOTA_BYTES } = options;
    this.options = options;
    this.sockets = new WebSocketPort({
      pages: { origins: options.origins ?? [], ofOwnHost: true, remedy: "see --documents-origins" },
      forbiddenCode: CLOSE.forbidden,
      messageBytes: MESSAGE_BYTES,
      partialBytes: options.partialBytes,
      onConnection: (client, request) => this.accept(client, request),
    });
    this.upgrades = new Map([[PATH, this.sockets.accept]]);
    this.calls = new GroupCalls(group, {
      onError,
      commandBytes: EDIT_BYTES,
      timeoutMs: STORING_MS,
    });
    this.administration = new Administration(documents, this.calls);
    const quota = new Quota(() => this.bytes, quotaBytes);
    this.editing = new Editing(documents, this.calls, quota, (outcome) =>
      this.metrics.count(outcome),
    );
    this.rooms = new Rooms({
      atEnd: (write) => node.turn.atEnd(write),
      now: () => systemClock.now(),
      nodes: () => this.nodes,
      tell: (message, to = [...node.peers.keys()]) => {
        if (to.length > 0) this.link.request({ to, message }, () => {});
      },
    });
    this.link = node.host<PresenceVocabulary>({
      group: options.presenceId,
      name: "presence in documents",
      process: new PresenceLink(),
      messages: presenceCodec,
      records: NO_RECORDS,
      onOutput: (output) => this.rooms.onPeer(output),
      onNote: () => {},
      onError,
      stopped: "done",
    });
    documents.onUpdate = (name, update) => {
      this.bytes += update.length;
      this.rooms.onUpdate(name, update);
    };
    const stopListening = group.listen(({ type }) => {
      if (type !== "restored") return;
      this.bytes = documents.bytes;
      this.rooms.resend((name) => this.editing.read(name).encode()).catch(onError);
    });
    this.stops = [stopListening, systemClock.every(TICK_MS, () => this.tick())];
    this.metrics = new DocumentMetrics(node.metrics.registry, () => this.stats());
  }

  /** For the status of the node. */
  stats(): DocumentStats {
    const { rooms, bytes, connections, options } = this;
    const documents = options.documents.size;
    return { documents, bytes, open: rooms.size, connections: connections.size };
  }

  private accept(client: ClientSocket, request: IncomingMessage): void {
    const { pathname, searchParams } = new URL(request.url ?? "/", "http://node");
    const name = decoded(pathname.slice(PATH.length + 1));
    if (this.isClosing) return client.close(CLOSE.restart, "this node is stopping");
    const fault = name === "" ? "" : nameFault(name);
    if (fault !== "") return client.close(CLOSE.malformed, fault);
    const schema = Number(searchParams.get("schema") ?? 0);
    if (!Number.isSafeInteger(schema) || schema < 0) {
      return client.close(CLOSE.malformed, "schema must be a whole number");
    }
    const served = this.serve(client, schema);
    if (name !== "") served.openOnly(name, searchParams.get("token") ?? "");
  }

  /** Waits for edits that are being stored, then sends the clients to other nodes. */
  async close(graceMs: number): Promise<void> {
    this.isClosing = true;
    const deadline = performance.now() + graceMs;
    while (this.editing.isBusy && performance.now() < deadline) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    this.sockets.closeAll(CLOSE.restart, "this node is stopping");
    for (const stop of this.stops) stop();
    clearTimeout(this.unloading);
    this.calls.close();
    this.rooms.close();
    this.metrics.close();
  }

  private serve(socket: ClientSocket, schema: number): Connection {
    const { access = openAccess, rate = RATE, onError } = this.options;
    const connection = new Connection({
      socket,
      rooms: this.rooms,
      editing: this.editing,
      access,
      caughtUp: () => this.caughtUp(),
      schema,
      rate,
      now: () => systemClock.now(),
      onError,
    });
    this.connections.add(connection);
    socket.connection.once("close", () => this.connections.delete(connection));
    return connection;
  }

  private caughtUp(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.calls.read("linearizable", ({ type }) => {
        if (type === "done") resolve();
        else reject(new Unavailable("this node does not reach a majority"));
      });
    });
  }

  private tick(): void {
    const { documents, node } = this.options;
    this.bytes = documents.bytes;
    this.nodes = node.peers.size + 1;
    this.rooms.expire();
    this.unload();
    this.checkLeader();
    for (const connection of this.connections) connection.tick();
    if (++this.ticks % PING_TICKS > 0) return;
    for (const connection of this.connections) connection.ping();
  }

  /** Sends the clients to other nodes if this one is cut off: readers would miss all edits without an error. */
  private checkLeader(): void {
    this.leaderless = this.options.group.status().leader === undefined ? this.leaderless + 1 : 0;
    if (this.leaderless < LEADERLESS_TICKS) return;
    this.sockets.closeAll(CLOSE.tryLater, "this node has no leader");
  }

  /** Keeps only the stored form of idle documents. Those that are left follow after a pause. */
  private unload(): void {
    const beforeMs = this.options.group.nowMs - IDLE_MS;
    const deadline = performance.now() + UNLOADING_MS;
    const { documents } = this.options;
    for (const document of documents.documents.values()) {
      if (!document.isOpen || document.changedMs >= beforeMs) continue;
      if (this.rooms.isOpen(document.name)) continue;
      documents.close(document);
      if (performance.now() <= deadline) continue;
      clearTimeout(this.unloading);
      this.unloading = setTimeout(() => this.unload(), 10 * UNLOADING_MS);
      return;
    }
  }
}

/** The name in a path; control characters in it are refused later. */
function decoded(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return "\0";
  }
}
