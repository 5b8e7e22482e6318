/**
 * The gateway connects clients to the replicated document store on one node. It opens no sockets itself, and gets time
 * and random numbers from its options, so that the simulator can run it too.
 */

import { ValueLost } from "@quorate/consensus";
import type { Group } from "@quorate/host";
import { type CallableGroup, Quota } from "@quorate/service";

import { ChangeFeed, type ChangeFeedOptions } from "../hooks/change-feed.ts";
import { HookCalls, type HookCallsOptions } from "../hooks/hook-calls.ts";
import { Editing, type EditOutcome } from "../rooms/editing.ts";
import { Rooms, type RoomsOptions } from "../rooms/rooms.ts";
import { Stateless, type StatelessOptions } from "../rooms/stateless.ts";
import type { DocumentResult } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { Dropping, type DroppingOptions } from "../storage/dropping.ts";
import { Loading, type LoadingOptions } from "../storage/loading.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import { Administration } from "./administration.ts";
import { Admission, type AdmissionOptions } from "./admission.ts";
import { Connection, type ConnectionOptions, type Handshake } from "./connection.ts";
import type { DocumentStats } from "./metrics.ts";
import { StoreCalls, type StoreCallsOptions } from "./store-calls.ts";

export interface GatewayOptions
  extends
    RoomsOptions,
    StoreCallsOptions,
    HookCallsOptions,
    AdmissionOptions,
    ChangeFeedOptions,
    Omit<LoadingOptions, "isOpen">,
    DroppingOptions,
    StatelessOptions,
    Pick<ConnectionOptions, "rate"> {
  readonly group: CallableGroup<DocumentResult> &
    Pick<
      Group<DocumentResult>,
      "listen" | "status" | "nowMs" | "quotaBytes" | "memoryQuotaBytes" | "fault" | "isCutOff" | "checkpoint"
    >;
  readonly documents: DocumentStore;
  /** Maximum size of all documents with their versions. */
  readonly quotaBytes: number;
  /**
   * Memory limit for the data that stays in memory even while documents are closed. Default: only `quotaBytes` applies.
   */
  readonly memoryQuotaBytes?: number;
  /** Called with the outcome of each client edit, for metrics. */
  readonly onOutcome: (outcome: EditOutcome["type"]) => void;
}

const TICK_MS = 5000;
/** Clients are disconnected after this many consecutive ticks without a leader. A normal election takes less time. */
const LEADERLESS_TICKS = 2;
/** After this long without an edit, a document is written to disk. It is also closed, unless a client has it open. */
const IDLE_MS = 30_000;
/** Time budget for one pass of writing and closing idle documents, so that the event loop is not blocked for long. */
const CLOSING_MS = 10;
/**
 * The gateway asks for a checkpoint each time this many bytes of idle documents have been written to disk, so that a
 * restart has less of the log to replay. If the in-memory index of all documents is larger than this, the gateway uses
 * the index's size instead.
 */
const REREAD_BYTES = 8 << 20;

export class DocumentGateway {
  /** The operator's commands. */
  readonly administration: Administration;
  readonly rooms: Rooms;
  readonly editing: Editing;
  readonly admission: Admission;
  readonly feed: ChangeFeed;
  readonly stateless: Stateless;
  readonly calls: StoreCalls;
  private readonly options: GatewayOptions;
  private readonly connections = new Map<Channel, Connection>();
  private readonly hooks: HookCalls;
  private readonly dropping: Dropping;
  private readonly stops: readonly (() => void)[];
  private nodes = 1;
  /** Number of successive ticks without a leader. */
  private leaderless = 0;
  /** The value of `documents.values.appendedBytes` when this gateway last asked for a checkpoint. */
  private checkpointedBytes = 0;
  private cancelClosing: (() => void) | undefined;

  constructor(options: GatewayOptions) {
    const { group, documents, clock } = options;
    this.options = options;
    this.calls = new StoreCalls(options);
    const quota = new Quota(documents, group, options);
    this.editing = new Editing(documents, this.calls, quota, clock, options.onOutcome);
    this.rooms = new Rooms({
      ...options,
      nodes: () => this.nodes,
      onOpenElsewhere: (names) => names.forEach((name) => this.dropping.onUse(name)),
    });
    this.dropping = new Dropping(options, this.calls, this.rooms);
    this.hooks = new HookCalls(options);
    const loading = new Loading(
      { ...options, onUse: (name) => this.dropping.onUse(name), isOpen: (name) => this.rooms.isOpen(name) },
      this.hooks,
      this.calls,
      this.editing,
    );
    this.admission = new Admission(options, this.hooks, this.calls, loading);
    this.stateless = new Stateless(options, this.rooms, this.hooks);
    this.feed = new ChangeFeed(
      { ...options, change: options.change && loading.merging(options.change) },
      this.hooks,
      this.calls,
    );
    this.administration = new Administration({ ...options, calls: this.calls, loading, feed: this.feed });
    documents.onAwaited = (name) => this.feed.onAwaited(name);
    documents.onDelivered = (receipt) => this.feed.onDelivered(receipt);
    documents.onUpdate = (name, update) => {
      this.rooms.onUpdate(name, update);
      this.feed.onChange(name);
    };
    documents.onUnload = (name) => this.rooms.sendAway(name);
    documents.onRevoked = () => this.checkRevoked();
    documents.onInstall = () => {
      this.checkpointedBytes = 0;
      for (const name of this.rooms.names()) {
        if (documents.documents.get(name)?.isUnloaded === true) this.rooms.sendAway(name);
      }
      this.rooms.resend((name) => documents.read(name).encode(), options.onError);
    };
    const stopListening = group.listen(({ type }) => {
      if (type === "fault" && group.fault !== "") this.sendAway(group.fault);
      if (type === "role" || type === "restored" || type === "caughtUp") {
        // Call the `change` hook only on a leader that has caught up. A restarted leader that is still replaying its
        // log would report older content than it did before the restart.
        const { role, hasCaughtUp } = group.status();
        this.feed.lead(role === "leader" && hasCaughtUp);
        this.dropping.lead(role === "leader" && hasCaughtUp);
      }
      if (type === "restored") this.checkRevoked();
    });
    const stopRefreshing = (): void => loading.close();
    this.stops = [stopListening, stopRefreshing, this.dropping.close, clock.every(TICK_MS, () => this.tick())];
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
    const { rooms, editing, admission, options } = this;
    const connection = new Connection({
      ...options,
      ...handshake,
      socket,
      rooms,
      editing,
      admission,
      onStateless: (session, payload) => this.stateless.receive(session, payload),
    });
    this.connections.set(socket, connection);
    if (options.group.fault === "") connection.start();
    else socket.close(CLOSE.tryLater, options.group.fault);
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
    this.calls.close();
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
    this.leaderless = this.options.group.isCutOff ? this.leaderless + 1 : 0;
    if (this.leaderless >= LEADERLESS_TICKS) this.sendAway("this node has no leader");
  }

  private checkRevoked(): void {
    const { revocations } = this.options.documents;
    for (const connection of this.connections.values()) connection.checkRevoked(revocations);
  }

  private sendAway(reason: string): void {
    for (const socket of this.connections.keys()) socket.close(CLOSE.tryLater, reason);
  }

  /** Writes idle documents to disk and closes them. If the time budget runs out, it continues after a pause. */
  private closeIdle(): void {
    const { documents, group, clock } = this.options;
    const beforeMs = group.nowMs - IDLE_MS;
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
    if (changedBytes < REREAD_BYTES) this.shortenLog();
  }

  /**
   * Asks for a checkpoint once enough idle documents have been written to disk. Only a checkpoint lets the log drop
   * their edits, and while nobody edits, no regular checkpoint becomes due.
   */
  private shortenLog(): void {
    const { documents, group } = this.options;
    const { appendedBytes } = documents.values;
    const leastBytes = Math.max(REREAD_BYTES, documents.memoryBytes);
    if (appendedBytes - this.checkpointedBytes < leastBytes) return;
    this.checkpointedBytes = appendedBytes;
    // Ignore a failure, which only means that the log stays long.
    group.checkpoint().catch(() => {});
  }
}
