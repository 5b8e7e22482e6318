/**
 * Represents a worker thread's processes in the main thread. It passes their input to the `ThreadNode` in the worker,
 * and writes their records and sends their messages for them.
 *
 * A worker that is busy with one long task, such as a large document, sends no heartbeats, which would cause an
 * election. So meanwhile this class keeps repeating the last heartbeat that each process sent to each peer. That is
 * safe, because the network may duplicate any message (K3).
 */

import type { Codec, NodeId } from "@quorate/kernel";
import type { PeerWarnings } from "@quorate/net";
import type { CheckpointItem, CheckpointRecords } from "@quorate/storage";

import type { ClusterClock } from "../cluster-clock.ts";
import type { SharedLog, SharedTransport } from "../../core/driver.ts";
import type { NodeEvent } from "../../core/group/hosted-group.ts";
import type { Hosted } from "../../core/hosted-process.ts";
import type { NodeMetrics } from "../metrics.ts";
import type { GroupUpdate, NodeGroup } from "../../core/group/node-group.ts";
import type { Channel, Remote } from "./channel.ts";
import { GroupProxy } from "./group-proxy.ts";
import { type FromThread, processMs, type Slice, type ToThread } from "./messages.ts";

/** The parts of a node that the processes of a thread use. */
export interface ThreadDependencies {
  readonly node: {
    readonly peers: ReadonlyMap<NodeId, boolean>;
    readonly clock: ClusterClock;
    readonly metrics: NodeMetrics;
    readonly warnings: PeerWarnings;
  };
  readonly log: Omit<SharedLog, "checkpoint"> & { checkpoint(id: number, records: CheckpointRecords): void };
  readonly transport: SharedTransport;
  /** @throws HostError if the id is in use. */
  readonly add: (id: number, hosted: Hosted, group: NodeGroup | undefined) => void;
  readonly onEvent: (event: NodeEvent) => void;
  readonly onMembers: (committed: boolean) => void;
}

export interface ThreadOptions {
  readonly channel: Channel;
  /** Called when the thread cannot continue. The callback must suspend the thread's processes before it returns. */
  readonly onFailure: (error: unknown) => void;
  /** Called when the last of the thread's processes has stopped. */
  readonly onStopped: () => void;
}

/** What the main thread tracks for each running process in the worker. */
interface ProcessState {
  readonly proxy: GroupProxy | undefined;
  /** The log positions of the process's records that are not durable yet. `durable` counts those that are. */
  readonly logPositions: number[];
  durable: number;
  /** The last heartbeat that the process sent to each peer. */
  readonly heartbeats: Map<NodeId, Uint8Array>;
}

const POLL_MS = 100;
/**
 * While the worker thread is busy, the main thread repeats the worker's heartbeats for at most this long. After that,
 * the other members may elect new leaders.
 */
const REPEAT_MS = 30_000;
/**
 * Limit on the bytes of messages that are queued for a busy thread. Further messages are dropped, which protocols
 * tolerate (K3).
 */
const UNREAD_BYTES = 64 << 20;

const ENCODED: Codec<Uint8Array> = {
  write: (writer, bytes) => writer.raw(bytes),
  read: (reader) => reader.take(reader.left),
};

export class ThreadProcesses {
  private readonly dependencies: ThreadDependencies;
  private readonly options: ThreadOptions;
  private readonly remote: Remote<ToThread>;
  private readonly processes = new Map<number, ProcessState>();
  private readonly timer = setInterval(() => this.tick(), POLL_MS).unref();
  /** When the main thread sent the poll that the worker has not yet answered. Undefined if no poll is outstanding. */
  private polledMs: number | undefined;
  private unreadBytes = 0;

  constructor(dependencies: ThreadDependencies, options: ThreadOptions) {
    this.dependencies = dependencies;
    this.options = options;
    this.remote = options.channel.remote();
    options.channel.serve(this.methods());
    this.tick();
  }

  /** Number of processes that have not stopped. */
  get size(): number {
    return this.processes.size;
  }

  /** How long the worker thread has been unresponsive, measured from the oldest unanswered poll. */
  get busyMs(): number {
    return this.polledMs === undefined ? 0 : performance.now() - this.polledMs;
  }

  /**
   * Resolves when the thread has handled all earlier events and has sent its groups' current status, or when it has
   * exited.
   */
  poll(): Promise<void> {
    const { peers, clock } = this.dependencies.node;
    const time = { clockOffsetMs: clock.wallMs() - processMs(), isClockUnchecked: clock.isUnchecked };
    return this.remote.call("poll", { peers, ...time }).catch(() => {});
  }

  /** Stops polling. Call this when the thread has exited. */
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
    const { transport } = this.dependencies;
    for (const [id, { heartbeats }] of this.processes) {
      for (const [to, message] of heartbeats) transport.send(to, id, ENCODED, message, true);
    }
  }

  private methods(): FromThread {
    const { node, log, transport, onEvent, onMembers } = this.dependencies;
    const { channel, onFailure } = this.options;
    const { processes } = this;
    // The worker thread may keep running a process briefly after the main thread has stopped it. Its further records
    // and messages are dropped, as in a crash.
    return {
      add: (id, update) => this.add(id, update),
      append: (id, record, placeholder, isHint) => {
        processes.get(id)?.logPositions.push(log.append(id, record, placeholder, isHint));
      },
      flush: () => {
        if (processes.size > 0) log.flush();
      },
      checkpoint: (id, sequence) => {
        const completed = (): void => this.remote.tell("checkpointed", id, sequence);
        if (processes.has(id)) log.checkpoint(id, Object.assign(this.records(sequence), { completed }));
      },
      send: (id, to, message, kind) => {
        if (kind === "heartbeat") processes.get(id)?.heartbeats.set(to, message);
        if (processes.has(id)) transport.send(to, id, ENCODED, message, kind !== "ordinary");
      },
      update: (id, update, output) => processes.get(id)?.proxy?.update(update, output),
      members: onMembers,
      noted: (group, type) => node.metrics.noted(group, type),
      event: onEvent,
      warn: (from, text, cause) => node.warnings.warn(from, text, cause && channel.errorOf(cause)),
      fail: (error) => onFailure(channel.errorOf(error)),
    };
  }

  private add(id: number, update: GroupUpdate | undefined): void {
    const { remote, processes } = this;
    const proxy = update && new GroupProxy(update, remote);
    const state: ProcessState = { proxy, logPositions: [], durable: 0, heartbeats: new Map() };
    const hosted: Hosted = {
      // Copy records and messages before sending them, because their buffers are reused.
      recover: (record) => remote.tell("recover", id, new Uint8Array(record)),
      recovered: () => this.poll(),
      defer: () => remote.tell("defer", id),
      start: (diskId, admitted) => remote.tell("start", id, diskId, admitted),
      stop: () => {
        remote.tell("stop", id);
        if (processes.delete(id) && processes.size === 0) this.options.onStopped();
      },
      // The call fails if the thread exits first. That is harmless, because exiting closes the files too.
      close: () => remote.call("closeFiles", id).catch(() => {}),
      onDurable: (logPosition) => {
        const count = state.logPositions.findLastIndex((each) => each <= logPosition) + 1;
        state.durable += state.logPositions.splice(0, count).length;
        if (count > 0) remote.tell("durable", id, state.durable);
      },
      unreachable: (peer) => remote.tell("unreachable", id, peer),
      accept: (from, reader) => {
        if (this.unreadBytes > UNREAD_BYTES) return;
        this.unreadBytes += reader.left;
        remote.tell("receive", id, from, new Uint8Array(ENCODED.read(reader)));
      },
    };
    this.dependencies.add(id, hosted, proxy?.group);
    processes.set(id, state);
  }

  private records(sequence: number): Iterator<CheckpointItem> {
    const { remote, options } = this;
    const end = (): IteratorResult<CheckpointItem> => {
      remote.tell("endSequence", sequence);
      return { done: true, value: undefined };
    };
    let slice: Slice = { items: [], isLast: false };
    let at = 0;
    const load = async (): Promise<void> => {
      slice = await remote.call("nextSlice", sequence);
      at = 0;
    };
    return {
      next: () => {
        if (at < slice.items.length) return { value: slice.items[at++]! };
        // If fetching a batch fails, `onFailure` suspends the process, which abandons this checkpoint.
        return slice.isLast ? end() : { value: load().catch(options.onFailure) };
      },
      return: end,
    };
  }
}
