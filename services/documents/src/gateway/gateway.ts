/**
 * The gateway connects clients to the document store and its log on one node. It opens no sockets itself, and gets time
 * and random numbers from its options, so that the simulator can run it too.
 */

import { ValueLost } from "@quorate/consensus";
import { withoutDeleted } from "@quorate/crdt/document";

import { ChangeFeed, type ChangeFeedOptions } from "../hooks/change-feed.ts";
import { HookCalls, type HookCallsOptions } from "../hooks/hook-calls.ts";
import type { DocumentLog } from "../log/log.ts";
import { Editing, type EditOutcome } from "../rooms/editing.ts";
import { Rooms, type RoomsOptions } from "../rooms/rooms.ts";
import { Stateless, type StatelessOptions } from "../rooms/stateless.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { moveFault, whileOpen } from "../storage/moved-log.ts";
import { Unloading, type UnloadingOptions } from "../storage/unloading.ts";
import { Loading, type LoadingOptions } from "../storage/loading.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import { Administration } from "./administration.ts";
import { DocumentOpener, type DocumentOpenerOptions } from "./document-opener.ts";
import { Connection, type ConnectionOptions, type Handshake } from "./connection.ts";
import type { DocumentStats } from "./metrics.ts";

export interface GatewayOptions
  extends
    Omit<RoomsOptions, "documents">,
    HookCallsOptions,
    DocumentOpenerOptions,
    ChangeFeedOptions,
    LoadingOptions,
    UnloadingOptions,
    StatelessOptions,
    Pick<ConnectionOptions, "rate"> {
  readonly log: DocumentLog;
  readonly documents: DocumentStore;
  /** Returns a random integer below 2^32. */
  readonly randomId: () => number;
  /** Called with the outcome of each client edit, for metrics. */
  readonly onOutcome: (outcome: EditOutcome["type"]) => void;
}

const TICK_MS = 5000;
/**
 * Clients are disconnected after this many consecutive ticks without a leader, or without the database. A normal
 * election takes less time.
 */
const LEADERLESS_TICKS = 2;
/** After this long without an edit, a document is written to disk. It is also closed, unless a client has it open. */
const IDLE_MS = 30_000;
/** Time budget for one pass of writing and closing idle documents, so that the event loop is not blocked for long. */
const CLOSING_MS = 10;

export class DocumentGateway {
  /** The operator's commands. */
  readonly administration: Administration;
  readonly rooms: Rooms;
  readonly editing: Editing;
  readonly loading: Loading;
  readonly opener: DocumentOpener;
  readonly feed: ChangeFeed;
  readonly stateless: Stateless;
  readonly log: DocumentLog;
  private readonly options: GatewayOptions;
  private readonly connections = new Map<Channel, Connection>();
  private readonly hooks: HookCalls;
  private readonly unloading: Unloading;
  private readonly stops: readonly (() => void)[];
  private nodes = 1;
  /** Number of successive ticks without a leader. */
  private leaderless = 0;
  private cancelClosing: (() => void) | undefined;

  constructor(options: GatewayOptions) {
    const { log, documents, clock } = options;
    this.options = options;
    this.log = log;
    this.editing = new Editing(documents, log, clock, options.onOutcome);
    this.rooms = new Rooms({
      ...options,
      nodes: () => this.nodes,
      onOpenElsewhere: (names) => names.forEach((name) => this.unloading.onUse(name)),
    });
    this.unloading = new Unloading(options, log, this.rooms);
    this.hooks = new HookCalls(options);
    this.loading = new Loading(
      { ...options, onUse: (name) => this.unloading.onUse(name) },
      this.hooks,
      log,
      this.editing,
    );
    this.opener = new DocumentOpener(options, this.hooks, log, this.loading);
    this.stateless = new Stateless(options, this.rooms, this.hooks);
    this.feed = new ChangeFeed(options, this.hooks, log);
    this.administration = new Administration({
      ...options,
      log: whileOpen(log, documents),
      loading: this.loading,
      feed: this.feed,
    });
    documents.onAwaited = (name) => this.feed.onAwaited(name);
    documents.onDelivered = (receipt) => this.feed.onDelivered(receipt);
    documents.onUpdate = (name, update) => {
      if (this.rooms.isOpen(name)) this.rooms.onUpdate(name, withoutDeleted(documents.read(name), update));
      this.feed.onChange(name);
    };
    documents.onUnload = (name) => this.rooms.disconnect(name);
    documents.onRevoked = () => this.checkRevoked();
    documents.onInstall = () => {
      for (const name of this.rooms.names()) {
        if (documents.documents.get(name)?.isUnloaded === true) this.rooms.disconnect(name);
      }
      this.rooms.resend((name) => documents.read(name).encode(), options.onError);
    };
    log.start({
      isOpen: (name) => this.rooms.isOpen(name),
      onLead: (isLeader) => {
        this.feed.lead(isLeader);
        this.unloading.lead(isLeader);
      },
      onFetched: (name) => this.feed.onChange(name),
      onFault: (reason) => this.disconnect(reason),
    });
    this.stops = [this.unloading.close, clock.every(TICK_MS, () => this.tick())];
  }

  /** Returns the statistics for the node's status and metrics. */
  stats(): DocumentStats {
    const { rooms, connections, options } = this;
    const { size: documents, storedBytes: bytes, memoryBytes, openBytes } = options.documents;
    const memory = memoryBytes + openBytes;
    const undelivered = options.change === undefined ? 0 : options.documents.changes.pending.size;
    return { documents, bytes, memory, open: rooms.size, connections: connections.size, undelivered };
  }

  /**
   * Serves a client until {@link onClose} is called. The caller must pass the socket's messages to the returned
   * connection.
   */
  accept(socket: Channel, handshake: Handshake): Connection {
    const { rooms, editing, opener, options } = this;
    const connection = new Connection({
      ...options,
      ...handshake,
      socket,
      rooms,
      editing,
      opener,
      onStateless: (session, payload) => this.stateless.receive(session, payload),
    });
    this.connections.set(socket, connection);
    const fault = moveFault(options.documents) || options.log.fault;
    if (fault === "") connection.start();
    else socket.close(CLOSE.tryLater, fault);
    return connection;
  }

  onClose(socket: Channel): void {
    this.connections.get(socket)?.onClose();
    this.connections.delete(socket);
  }

  /** Disconnects all clients before a shutdown, so that they move to other nodes. */
  dismissClients(): void {
    for (const socket of this.connections.keys()) socket.close(CLOSE.restart, "this node is stopping");
  }

  /** Shuts the gateway down. */
  close(): void {
    this.dismissClients();
    for (const stop of this.stops) stop();
    this.cancelClosing?.();
    this.feed.close();
    this.hooks.close();
    this.log.close();
    this.rooms.close();
  }

  private tick(): void {
    this.nodes = this.options.nodes();
    this.rooms.expire();
    this.closeIdle();
    this.checkLeader();
    for (const connection of this.connections.values()) connection.tick();
  }

  /**
   * Disconnects all clients if this node has been cut off for a while, so that they try other nodes. Readers here
   * would otherwise miss all edits without any error.
   */
  private checkLeader(): void {
    this.leaderless = this.options.log.isCutOff ? this.leaderless + 1 : 0;
    if (this.leaderless >= LEADERLESS_TICKS) this.disconnect(this.log.unreachable);
  }

  private checkRevoked(): void {
    // A move's marks are revocations too. The editors that it disconnects keep their unacknowledged edits, and send
    // them again once they reach an open log.
    const fault = moveFault(this.options.documents);
    if (fault !== "") return this.disconnect(fault);
    const { revocations } = this.options.documents;
    for (const connection of this.connections.values()) connection.checkRevoked(revocations);
  }

  private disconnect(reason: string): void {
    for (const socket of this.connections.keys()) socket.close(CLOSE.tryLater, reason);
  }

  /** Writes idle documents to disk and closes them. If the time budget runs out, it continues after a pause. */
  private closeIdle(): void {
    const { documents, log, clock } = this.options;
    const beforeMs = log.nowMs - IDLE_MS;
    const deadline = clock.now() + CLOSING_MS;
    let changedBytes = 0;
    for (const document of documents.openDocuments()) {
      if (document.changedMs >= beforeMs) {
        changedBytes += document.size;
        continue;
      }
      try {
        if (this.rooms.isOpen(document.name)) documents.store(document);
        else documents.close(document);
      } catch (error) {
        // A document that is damaged on disk needs no handling here, because the replica fetches it from another
        // member.
        if (!(error instanceof ValueLost)) throw error;
      }
      if (clock.now() <= deadline) continue;
      this.cancelClosing?.();
      this.cancelClosing = clock.after(10 * CLOSING_MS, () => this.closeIdle());
      return;
    }
    log.onIdle?.(changedBytes);
  }
}
