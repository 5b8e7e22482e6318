/**
 * Checkpoints of a replica: when one is due, which requests wait for it, and the
 * records that replace everything persisted so far (kernel K7).
 */

import type { RequestId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import type { LogVocabulary } from "../log/ordered-log.ts";
import type { ReplicaConfig } from "./config.ts";
import type { ReplicaRecord } from "./messages.ts";
import type { StateSource } from "./replicated-state.ts";
import type { StateMachine } from "./state-machine.ts";

/** Maximum number of requests that wait for a checkpoint, which an incoming snapshot delays. */
const MAX_WAITING = 1_000;
/** Memory of a small entry besides its data, in the log and during a restart. */
const ENTRY_BYTES = 512;
/** Minimum number of small entries after which a checkpoint is written. */
const MIN_ENTRIES = 100_000;
/** The log of a growing state becomes at most this many times as large as the last checkpoint (Raft thesis §5.1.2). */
const MAX_LOG_FACTOR = 4;
/** Number of small entries that stay in memory beside a small state, and after which the log is shortened again. */
const KEPT_ENTRIES = 10_000;
/** Log in memory that a single member drops at once. */
const ALONE_BYTES = 1 << 20;

type Sized = Pick<StateMachine<unknown>, "sizeBytes" | "replayBytes" | "values">;

export class Checkpoints {
  /** Bytes of entries applied since the last checkpoint. */
  private loggedBytes = 0;
  /** Bytes of entries applied since the log in memory was last shortened. */
  private keptBytes = 0;
  /** The numbers of these entries. */
  private loggedEntries = 0;
  private keptEntries = 0;
  /** The state in the last checkpoint, for its size. */
  lastState: StateSource | undefined;
  /** The state machine's `replayBytes` and `sizeBytes` at that time. */
  private lastReplayBytes = 0;
  private lastSizeBytes = 0;
  /** Bytes that the state had appended to its values when the last checkpoint began. */
  private appendedBytes = 0;
  private requests: RequestId[] = [];

  /** The number of requests that wait for the next checkpoint. */
  get waiting(): number {
    return this.requests.length;
  }

  /** Queues a request for a checkpoint. Returns false if the queue is full. */
  request(id: RequestId): boolean {
    if (this.requests.length >= MAX_WAITING) return false;
    this.requests.push(id);
    return true;
  }

  /** An entry of this size was applied. */
  logged(bytes: number): void {
    this.loggedBytes += bytes;
    this.keptBytes += bytes;
    this.loggedEntries++;
    this.keptEntries++;
  }

  /**
   * Returns how many bytes of the log should stay in memory, if it has grown enough since the last such result. No other
   * replica needs the log of a single member. With few writes and a small state, a short log is enough: it covers a long
   * time, and a snapshot is cheap.
   */
  shortenTo(
    { voters, outgoing, learners }: Configuration,
    { checkpointBytes, keepBytes }: ReplicaConfig,
  ): number | undefined {
    const isAlone = voters.length + outgoing.length + learners.length === 1;
    const maxBytes = isAlone ? Math.min(ALONE_BYTES, checkpointBytes) : checkpointBytes / 4;
    if (this.keptBytes <= maxBytes && this.keptEntries < KEPT_ENTRIES) return undefined;
    const recentBytes = (this.keptBytes / this.keptEntries) * KEPT_ENTRIES;
    const usefulBytes = Math.max(recentBytes, (this.lastState?.length ?? 0) / 4);
    this.keptBytes = 0;
    this.keptEntries = 0;
    return isAlone ? 1 : Math.min(keepBytes, usefulBytes);
  }

  /** Makes the next checkpoint due, because it would free much disk space. */
  hasten(): void {
    this.loggedBytes = Infinity;
  }

  /**
   * A checkpoint is due when the log has grown to the size of the state, on the disk or in memory, or takes as long to
   * replay as the state to read.
   *
   * @param minBytes - Minimum size of the log for a checkpoint.
   */
  isDue(minBytes: number, machine: Sized = {}): boolean {
    if (this.requests.length > 0) return true;
    if (this.loggedBytes >= minBytes && this.isSlowToReplay(machine)) return true;
    const lastBytes = this.lastState?.length ?? 0;
    // Small commands may replace large values, which only a checkpoint frees.
    const appendedBytes = (machine.values?.appendedBytes ?? 0) - this.appendedBytes;
    if (appendedBytes >= MAX_LOG_FACTOR * Math.max(minBytes, lastBytes)) return true;
    if (!this.hasLogged(minBytes, lastBytes)) return false;
    // If the state has grown with the log, a checkpoint would be as large as what it replaces.
    const grownBytes = (machine.sizeBytes ?? 0) - this.lastSizeBytes;
    return this.hasLogged(minBytes, Math.min(lastBytes + grownBytes, MAX_LOG_FACTOR * lastBytes));
  }

  private isSlowToReplay({ replayBytes = 0, sizeBytes = Infinity }: Sized): boolean {
    return replayBytes - this.lastReplayBytes > Math.max(sizeBytes, this.lastState?.length ?? 0);
  }

  private hasLogged(minBytes: number, bytes: number): boolean {
    const hasMany = this.loggedEntries >= Math.max(MIN_ENTRIES, bytes / ENTRY_BYTES);
    return hasMany || this.loggedBytes >= Math.max(minBytes, bytes);
  }

  /** Returns the requests that the current checkpoint answers, and clears the queue. */
  begin(machine: Sized = {}): readonly RequestId[] {
    this.appendedBytes = machine.values?.appendedBytes ?? 0;
    const { requests } = this;
    this.requests = [];
    this.loggedBytes = 0;
    this.loggedEntries = 0;
    return requests;
  }

  /** Sets the state that is written with the current checkpoint. */
  offered(state: StateSource, machine: Sized = {}): void {
    this.lastState = state;
    this.lastSizeBytes = machine.sizeBytes ?? 0;
    this.lastReplayBytes = machine.replayBytes ?? 0;
  }
}

/** The records of a checkpoint: the epoch, the state and the log. Generated only when the driver reads them. */
export class CheckpointRecords<L extends LogVocabulary> implements IterableIterator<
  ReplicaRecord<L>
> {
  private readonly epoch: number;
  private readonly state: StateSource;
  private readonly log: readonly L["Record"][];
  private stage: "boot" | "first" | "pieces" | "log" = "boot";
  private written = 0;

  constructor(epoch: number, state: StateSource, log: readonly L["Record"][]) {
    this.epoch = epoch;
    this.state = state;
    this.log = log;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<ReplicaRecord<L>> {
    if (this.stage === "boot") {
      this.stage = "first";
      return { done: false, value: { type: "boot", epoch: this.epoch } };
    }
    if (this.stage !== "log") {
      const first = this.stage === "first";
      const data = this.state.next();
      this.stage = data === undefined ? "log" : "pieces";
      if (data !== undefined) {
        return { done: false, value: { type: "piece", first, origin: undefined, data } };
      }
      this.state.close();
    }
    const record = this.log[this.written++];
    if (record === undefined) return { done: true, value: undefined };
    return { done: false, value: { type: "log", record } };
  }

  completed(): void {
    this.state.completed();
  }

  /** The driver abandons the checkpoint. */
  return(): IteratorResult<ReplicaRecord<L>> {
    if (this.stage !== "log") this.state.close();
    this.stage = "log";
    this.written = this.log.length;
    return { done: true, value: undefined };
  }
}
