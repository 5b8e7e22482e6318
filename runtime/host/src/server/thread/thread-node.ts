/**
 * Stands in for the node inside a service's worker thread. The service's processes run in this thread, with their own
 * drivers and timers. Their records and messages go through `ThreadProcesses` in the main thread to the node's log and
 * connections.
 */

import type { ReplicaVocabulary, VirtualLogVocabulary } from "@quorate/consensus";
import { type Checkpoint, MalformedInput, type NodeId, Reader, type Vocabulary, Writer } from "@quorate/kernel";
import { PeerWarnings, Turn } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";
import { Registry } from "@prometheus-io/client";

import { CLOCK_TOLERANCE_MS } from "../cluster-clock.ts";
import type { Driver, SharedLog, SharedTransport } from "../../core/driver.ts";
import { droppedIn } from "../dropped-entries.ts";
import type { Group } from "../../core/group/group.ts";
import { type GroupOptions, hostGroup } from "../../core/group/hosted-group.ts";
import { valuesIn } from "../values/value-directory.ts";
import { type Hosted, HostedProcess } from "../../core/hosted-process.ts";
import type { ProcessOptions } from "../../core/hosted-process.ts";
import type { Node } from "../node.ts";
import type { Channel, Remote } from "./channel.ts";
import { updateOf, isGroupOutput } from "../../core/group/node-group.ts";
import {
  type Environment,
  type FromThread,
  type MessageKind,
  processMs,
  type Slice,
  type ToThread,
} from "./messages.ts";

/** The part of a node that a service can use, whether it runs in the main thread or in a worker. */
export interface ServiceNode extends Pick<Node, "name" | "turn" | "logger" | "peers" | "replicate" | "host"> {
  readonly warnings: PeerWarnings;
  readonly clock: Pick<Node["clock"], "now" | "wallMs" | "isUnchecked">;
  readonly metrics: Pick<Node["metrics"], "registry" | "noted">;
}

export interface ThreadNodeOptions {
  readonly name: NodeId;
  readonly dataDir: string;
  readonly channel: Channel;
  readonly logger: Logger;
}

/**
 * A checkpoint or snapshot is sent to the main thread in batches. A batch ends at about this size, or after `SLICE_MS`
 * of work.
 */
const SLICE_BYTES = 1 << 20;
const SLICE_MS = 3;

export class ThreadNode implements ServiceNode {
  readonly name: NodeId;
  readonly turn: Turn = new Turn();
  readonly logger: Logger;
  readonly warnings: PeerWarnings;
  readonly clock: ServiceNode["clock"];
  readonly metrics: ServiceNode["metrics"];
  private readonly dataDir: string;
  private readonly channel: Channel;
  private readonly remote: Remote<FromThread>;
  private readonly hosted = new Map<number, Hosted>();
  private readonly groups = new Map<number, Group<unknown>>();
  private readonly sequences = new Map<number, Iterator<Uint8Array>>();
  private lastSequence = 0;
  /** The checkpoints that are still being written, by sequence id. */
  private readonly checkpoints = new Map<number, { id: number; records: Checkpoint<Uint8Array> }>();
  /**
   * The node's state as the main thread last sent it. The initial value is only a placeholder, because the first update
   * arrives before any other call.
   */
  private environment: Environment = { peers: new Map(), clockOffsetMs: 0, isClockUnchecked: true };
  private readonly writer = new Writer();
  private readonly transport: SharedTransport = {
    send: (to, id, codec, message, isUrgent = false) => {
      this.writer.length = 0;
      codec.write(this.writer, message);
      const kind = isUrgent ? kindOfUrgent(message) : "ordinary";
      this.remote.tell("send", id, to, new Uint8Array(this.writer.view()), kind);
    },
  };

  constructor({ name, dataDir, channel, logger }: ThreadNodeOptions) {
    const remote = channel.remote<FromThread>();
    this.name = name;
    this.dataDir = dataDir;
    this.logger = logger;
    this.channel = channel;
    this.remote = remote;
    this.warnings = new PeerWarnings((from, text, cause) => {
      remote.tell("warn", from, text, cause === undefined ? undefined : channel.plain(cause));
    });
    const environment = (): Environment => this.environment;
    this.clock = {
      now: () => performance.now(),
      wallMs: () => {
        const [ownMs, agreedMs] = [Date.now(), processMs() + environment().clockOffsetMs];
        return Math.abs(agreedMs - ownMs) <= CLOCK_TOLERANCE_MS ? ownMs : Math.round(agreedMs);
      },
      get isUnchecked() {
        return environment().isClockUnchecked;
      },
    };
    this.metrics = { registry: new Registry(), noted: (group, type) => remote.tell("noted", group, type) };
    channel.serve(this.methods());
  }

  get peers(): ReadonlyMap<NodeId, boolean> {
    return this.environment.peers;
  }

  /** Stops all processes, and reports the error to the node. */
  readonly fail = (error: unknown): void => {
    this.remote.tell("fail", this.channel.plain(error));
    for (const each of this.hosted.values()) each.stop();
  };

  replicate<Result>(options: GroupOptions<Result>): Group<Result> {
    const { remote, name: self, transport, turn, metrics, logger, clock } = this;
    const { id } = options;
    const { group, hosted } = hostGroup(options, {
      self,
      valuesOf: valuesIn(this.dataDir),
      keepDropped: droppedIn(this.dataDir),
      log: this.log(),
      transport,
      turn,
      metrics,
      logger,
      clock,
      onEvent: (event) => remote.tell("event", event),
      onMembers: (committed) => {
        remote.tell("update", id, updateOf(group));
        remote.tell("members", committed);
      },
      onFatal: this.fail,
    });
    group.listen((output) => {
      if (isGroupOutput(output)) remote.tell("update", id, updateOf(group), output);
    });
    this.hosted.set(id, hosted);
    this.groups.set(id, group);
    remote.tell("add", id, updateOf(group));
    return group;
  }

  host<V extends Vocabulary>(options: ProcessOptions<V>): Driver<V> {
    const { name: self, transport, turn, fail: onFatal } = this;
    const hosted = new HostedProcess<V>({ ...options, self, log: this.log(), transport, turn, onFatal });
    this.hosted.set(options.group, hosted);
    this.remote.tell("add", options.group, undefined);
    return hosted.driver;
  }

  /**
   * Creates the log object for one process, which forwards records to the main thread. The positions that it returns
   * count only this process's records.
   */
  private log(): SharedLog {
    const { remote } = this;
    let count = 0;
    return {
      append: (id, record, placeholder, isHint) => {
        remote.tell("append", id, new Uint8Array(record), placeholder && new Uint8Array(placeholder), isHint);
        return ++count;
      },
      flush: () => remote.tell("flush"),
      checkpoint: (id, records) => {
        const sequence = this.open(records);
        this.checkpoints.set(sequence, { id, records });
        remote.tell("checkpoint", id, sequence);
      },
    };
  }

  private methods(): ToThread {
    const { hosted, groups, remote } = this;
    const sendUpdate = (id: number): void => remote.tell("update", id, updateOf(groups.get(id)!));
    return {
      recover: (id, record) => hosted.get(id)!.recover(record),
      defer: (id) => hosted.get(id)!.defer(),
      start: (id, diskId, admitted) => hosted.get(id)!.start(diskId, admitted),
      stop: (id) => hosted.get(id)!.stop(),
      closeFiles: (id) => hosted.get(id)!.close(),
      durable: (id, count) => hosted.get(id)!.onDurable(count),
      unreachable: (id, peer) => hosted.get(id)!.unreachable(peer),
      receive: (id, from, message) => {
        try {
          hosted.get(id)!.accept(from, new Reader(message));
        } catch (error) {
          if (!(error instanceof MalformedInput)) throw error;
          this.warnings.warn(from, `a malformed message was dropped: ${error.message}`);
        }
      },
      poll: (environment) => {
        this.environment = environment;
        for (const id of groups.keys()) sendUpdate(id);
      },
      askGroup: async (id, method, parameters) => {
        const group = groups.get(id)!;
        try {
          return (await Reflect.apply(group[method], group, parameters)) as unknown;
        } finally {
          sendUpdate(id);
        }
      },
      openState: (id) => {
        const { pieces, ...state } = groups.get(id)!.openState();
        return { ...state, sequence: this.open(pieces) };
      },
      nextSlice: (sequence) => sliceOf(this.sequences.get(sequence)!),
      endSequence: (sequence) => {
        this.sequences.get(sequence)?.return?.();
        this.sequences.delete(sequence);
      },
      checkpointed: (id, sequence) => {
        this.checkpoints.get(sequence)!.records.completed?.();
        for (const [earlier, each] of this.checkpoints) {
          if (each.id === id && earlier <= sequence) this.checkpoints.delete(earlier);
        }
      },
    };
  }

  private open(items: Iterable<Uint8Array>): number {
    this.sequences.set(++this.lastSequence, items[Symbol.iterator]());
    return this.lastSequence;
  }
}

function kindOfUrgent(message: unknown): MessageKind {
  // The cast is safe because only replicas send urgent messages.
  const { type } = message as ReplicaVocabulary<VirtualLogVocabulary, unknown>["Message"];
  return type === "log" ? "heartbeat" : "urgent";
}

function sliceOf(sequence: Iterator<Uint8Array>): Slice {
  const items: Uint8Array[] = [];
  const deadline = performance.now() + SLICE_MS;
  for (let bytes = 0; bytes < SLICE_BYTES && (bytes === 0 || performance.now() < deadline);) {
    const next = sequence.next();
    if (next.done === true) return { items, isLast: true };
    // Copy the item, because the next one may reuse its buffer.
    items.push(new Uint8Array(next.value));
    // An empty item means that a backup is waiting for a value to be repaired. Stop here, because the repair needs this
    // thread's event loop.
    if (next.value.length === 0) break;
    bytes += next.value.length;
  }
  return { items, isLast: false };
}
