/**
 * The processes of a worker thread, on their node: passes events to the `ThreadNode` there, and carries out its effects.
 *
 * While the thread is busy with one long task, such as a large document, the node repeats the last heartbeat that each process has
 * sent to each peer. So a task that all members compute causes no election. This is safe, since the network may repeat any message (K3).
 */

import type { Codec, NodeId } from "@quorate/kernel";
import type { PeerWarnings } from "@quorate/net";
import type { CheckpointItem, CheckpointRecords } from "@quorate/storage";

import type { ClusterClock } from "../cluster-clock.ts";
import type { SharedLog, SharedTransport } from "../driver.ts";
import type { NodeEvent } from "../group/hosted-group.ts";
import type { Hosted } from "../hosted-process.ts";
import type { NodeMetrics } from "../metrics.ts";
import type { GroupFacts, NodeGroup } from "../group/node-group.ts";
import type { Channel, Far } from "./channel.ts";
import { GroupCopy } from "./group-copy.ts";
import { type FromThread, processMs, type Slice, type ToThread } from "./messages.ts";

/** The parts of a node that the processes of a thread use. */
export interface ThreadSurroundings {
  readonly node: {
    readonly peers: ReadonlyMap<NodeId, boolean>;
    readonly clock: ClusterClock;
    readonly metrics: NodeMetrics;
    readonly warnings: PeerWarnings;
  };
  readonly log: Omit<SharedLog, "checkpoint"> & {
    checkpoint(id: number, records: CheckpointRecords): void;
  };
  readonly transport: SharedTransport;
  /** @throws HostError if the id is in use. */
  readonly add: (id: number, hosted: Hosted, group: NodeGroup | undefined) => void;
  readonly onEvent: (event: NodeEvent) => void;
  readonly onMembers: (committed: boolean) => void;
}

export interface ThreadOptions {
  readonly channel: Channel;
  /** The thread cannot go on. Its processes must be suspended during this call. */
  readonly onFailure: (error: unknown) => void;
  /** The last of its processes has stopped. */
  readonly onStopped: () => void;
}

/** A process of the thread that has not stopped. */
interface Link {
  readonly copy: GroupCopy | undefined;
  /** Positions in the log of its records that are not durable yet, and the number of those that are. */
  readonly places: number[];
  durable: number;
  /** Its last heartbeat to each peer. */
  readonly heartbeats: Map<NodeId, Uint8Array>;
}

const POLL_MS = 100;
/** After this time in one task, the other members may replace the leaders of this thread. */
const REPEAT_MS = 30_000;
/** Messages for a busy thread; further ones are dropped (K3). */
const UNREAD_BYTES = 64 << 20;

const ENCODED: Codec<Uint8Array> = {
  write: (writer, bytes) => writer.raw(bytes),
  read: (reader) => reader.take(reader.left),
};

export class ThreadProcesses {
  private readonly surroundings: ThreadSurroundings;
  private readonly options: ThreadOptions;
  private readonly far: Far<ToThread>;
  private readonly links = new Map<number, Link>();
  private readonly timer = setInterval(() => this.tick(), POLL_MS).unref();
  /** Time of the tick that the thread has not answered yet. */
  private polledMs: number | undefined;
  private unreadBytes = 0;

  constructor(surroundings: ThreadSurroundings, options: ThreadOptions) {
    this.surroundings = surroundings;
    this.options = options;
    this.far = options.channel.far();
    options.channel.serve(this.methods());
    this.tick();
  }

  /** Number of processes that have not stopped. */
  get size(): number {
    return this.links.size;
  }

  /** For how long the thread has not answered. */
  get busyMs(): number {
    return this.polledMs === undefined ? 0 : performance.now() - this.polledMs;
  }

  /** Resolves when the thread has handled all earlier events and the copies of its groups are current, or it has ended. */
  poll(): Promise<void> {
    const { peers, clock } = this.surroundings.node;
    const time = {
      clockOffsetMs: clock.wallMs() - processMs(),
      isClockUnchecked: clock.isUnchecked,
    };
    return this.far.call("poll", { peers, ...time }).catch(() => {});
  }

  /** The thread has ended. */
  close(): void {
    clearInterval(this.timer);
  }

  private tick(): void {
    if (this.polledMs !== undefined) {
      if (this.busyMs < REPEAT_MS) this.repeatHeartbeats();
      return;
    }
    this.polledMs = performance.now();
    void this.poll().finally(() => {
      this.polledMs = undefined;
      this.unreadBytes = 0;
    });
  }

  private repeatHeartbeats(): void {
    const { transport } = this.surroundings;
    for (const [id, { heartbeats }] of this.links) {
      for (const [to, message] of heartbeats) transport.send(to, id, ENCODED, message, true);
    }
  }

  private methods(): FromThread {
    const { node, log, transport, onEvent, onMembers } = this.surroundings;
    const { channel, onFailure } = this.options;
    const { links } = this;
    // A process that has stopped here may have taken further steps in the thread. They are lost, as in a crash.
    return {
      add: (id, facts) => this.add(id, facts),
      append: (id, record, placeholder) => {
        links.get(id)?.places.push(log.append(id, record, placeholder));
      },
      flush: () => {
        if (links.size > 0) log.flush();
      },
      checkpoint: (id, sequence) => {
        const completed = (): void => this.far.tell("checkpointed", id, sequence);
        if (links.has(id)) log.checkpoint(id, { ...this.records(sequence), completed });
      },
      send: (id, to, message, kind) => {
        if (kind === "heartbeat") links.get(id)?.heartbeats.set(to, message);
        if (links.has(id)) transport.send(to, id, ENCODED, message, kind !== "ordinary");
      },
      facts: (id, facts, output) => links.get(id)?.copy?.update(facts, output),
      members: onMembers,
      noted: (group, type) => node.metrics.noted(group, type),
      event: onEvent,
      warn: (from, text, cause) => node.warnings.warn(from, text, cause && channel.errorOf(cause)),
      fail: (error) => onFailure(channel.errorOf(error)),
    };
  }

  private add(id: number, facts: GroupFacts | undefined): void {
    const { far, links } = this;
    const copy = facts && new GroupCopy(facts, far);
    const link: Link = { copy, places: [], durable: 0, heartbeats: new Map() };
    const hosted: Hosted = {
      // The bytes of records and messages are overwritten later.
      recover: (record) => far.tell("recover", id, new Uint8Array(record)),
      recovered: () => this.poll(),
      defer: () => far.tell("defer", id),
      start: (diskId) => far.tell("start", id, diskId),
      stop: () => {
        far.tell("stop", id);
        if (links.delete(id) && links.size === 0) this.options.onStopped();
      },
      // It fails if the thread ends first, which closes them, too.
      close: () => far.call("closeFiles", id).catch(() => {}),
      onDurable: (place) => {
        const count = link.places.findLastIndex((each) => each <= place) + 1;
        link.durable += link.places.splice(0, count).length;
        if (count > 0) far.tell("durable", id, link.durable);
      },
      unreachable: (peer) => far.tell("unreachable", id, peer),
      accept: (from, reader) => {
        if (this.unreadBytes > UNREAD_BYTES) return;
        this.unreadBytes += reader.left;
        far.tell("receive", id, from, new Uint8Array(ENCODED.read(reader)));
      },
    };
    this.surroundings.add(id, hosted, copy?.group);
    links.set(id, link);
  }

  private records(sequence: number): Iterator<CheckpointItem> {
    const { far, options } = this;
    const end = (): IteratorResult<CheckpointItem> => {
      far.tell("endSequence", sequence);
      return { done: true, value: undefined };
    };
    let slice: Slice = { items: [], isLast: false };
    let at = 0;
    const load = async (): Promise<void> => {
      slice = await far.call("nextSlice", sequence);
      at = 0;
    };
    return {
      next: () => {
        if (at < slice.items.length) return { value: slice.items[at++]! };
        // The suspension of the process abandons the checkpoint.
        return slice.isLast ? end() : { value: load().catch(options.onFailure) };
      },
      return: end,
    };
  }
}
