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

/** Maximum number of requests that may wait for a checkpoint. They pile up while an incoming snapshot delays it. */
const MAX_WAITING = 1_000;
/** Estimated memory overhead of one log entry besides its data, in the log and during a restart. */
const ENTRY_BYTES = 512;
/**
 * Many small log entries can trigger a checkpoint even if their total size is small, but only when there are at least
 * this many.
 */
const MIN_ENTRIES = 100_000;
/**
 * If the state keeps growing, the next checkpoint is postponed. It is due at the latest when the log is this many times
 * as large as the last checkpoint (Raft thesis §5.1.2).
 */
const MAX_LOG_FACTOR = 4;
/**
 * The log in memory is shortened after at most this many new entries. If the state is small, this is also roughly the
 * number of entries that remain.
 */
const KEPT_ENTRIES = 10_000;
/** In a group with one member, the in-memory log is dropped whenever it has grown by this many bytes. */
const ALONE_BYTES = 1 << 20;

type Sized = Pick<StateMachine<unknown>, "sizeBytes" | "replayBytes" | "values" | "external">;

export class Checkpoints {
  /** Bytes of entries applied since the last checkpoint. */
  loggedBytes = 0;
  /** Whether the next checkpoint is due whatever the size of the log. */
  private isForced = false;
  /** Bytes of entries applied since the log in memory was last shortened. */
  private keptBytes = 0;
  /** Number of entries counted in `loggedBytes`. `keptEntries` counts those in `keptBytes`. */
  private loggedEntries = 0;
  private keptEntries = 0;
  /** The snapshot that was written as the last checkpoint. It is kept in order to know that checkpoint's size. */
  lastState: StateSource | undefined;
  /** The state machine's `replayBytes` and `sizeBytes` at the last checkpoint. */
  private lastReplayBytes = 0;
  private lastSizeBytes = 0;
  /**
   * The value of the state machine's `values.appendedBytes` when the last checkpoint began. That counter sums up all
   * large values written to disk.
   */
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

  /** Counts an applied entry of this size towards the next checkpoint. */
  logged(bytes: number): void {
    this.loggedBytes += bytes;
    this.keptBytes += bytes;
    this.loggedEntries++;
    this.keptEntries++;
  }

  /**
   * Decides whether to shorten the log in memory. Returns how many bytes to keep, or undefined if the log has not grown
   * enough since the last time.
   *
   * Entries are kept so that lagging members can catch up without a snapshot. A group with one member therefore keeps
   * none. A group with a small state keeps only the latest entries, because sending a snapshot is cheap.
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

  /** Makes a checkpoint due at once. Used when a checkpoint would free much disk space, or one was abandoned. */
  force(): void {
    this.isForced = true;
  }

  /**
   * Whether a checkpoint is due. The main reasons for one are:
   * - A checkpoint was requested.
   * - The log has grown as large as the state, on disk or in memory.
   * - A restart would take as long to replay the log as to load the state.
   * @param minBytes - Minimum size of the log for a checkpoint.
   */
  isDue(minBytes: number, machine: Sized = {}): boolean {
    if (this.requests.length > 0 || this.isForced || machine.external?.wantsCheckpoint === true) return true;
    if (this.loggedBytes >= minBytes && this.isSlowToReplay(machine)) return true;
    const lastBytes = this.lastBytes(machine);
    // Large values are stored in a separate file, which can grow fast even while the log stays small. Only a checkpoint
    // frees the space of replaced values, so that growth also triggers one.
    const appendedBytes = (machine.values?.appendedBytes ?? 0) - this.appendedBytes;
    if (appendedBytes >= MAX_LOG_FACTOR * Math.max(minBytes, lastBytes)) return true;
    if (!this.hasLogged(minBytes, lastBytes)) return false;
    // If the state has grown along with the log, wait longer. A checkpoint now would save no space, because it would be
    // as large as the log that it replaces.
    const grownBytes = (machine.sizeBytes ?? 0) - this.lastSizeBytes;
    return this.hasLogged(minBytes, Math.min(lastBytes + grownBytes, MAX_LOG_FACTOR * lastBytes));
  }

  /** Whether a checkpoint must not wait for its turn any longer, because the log has grown far too long. */
  isOverdue(minBytes: number, machine: Sized): boolean {
    const hasMany = this.loggedEntries >= MAX_LOG_FACTOR * Math.max(MIN_ENTRIES, this.lastBytes(machine) / ENTRY_BYTES);
    return hasMany || this.loggedBytes >= MAX_LOG_FACTOR * Math.max(minBytes, this.lastBytes(machine));
  }

  /** Size of the last checkpoint. An external state knows the size even before the driver has read all pieces. */
  private lastBytes({ external }: Sized): number {
    return external?.snapshotBytes ?? this.lastState?.length ?? 0;
  }

  private isSlowToReplay({ replayBytes = 0, sizeBytes = Infinity }: Sized): boolean {
    return replayBytes - this.lastReplayBytes > Math.max(sizeBytes, this.lastState?.length ?? 0);
  }

  private hasLogged(minBytes: number, bytes: number): boolean {
    const hasMany = this.loggedEntries >= Math.max(MIN_ENTRIES, bytes / ENTRY_BYTES);
    return hasMany || this.loggedBytes >= Math.max(minBytes, bytes);
  }

  /** Starts a checkpoint: resets the counters, and returns the waiting requests that it will answer. */
  begin(machine: Sized = {}): readonly RequestId[] {
    this.appendedBytes = machine.values?.appendedBytes ?? 0;
    const { requests } = this;
    this.requests = [];
    if (machine.external !== undefined) machine.external.wantsCheckpoint = false;
    this.isForced = false;
    this.loggedBytes = 0;
    this.loggedEntries = 0;
    return requests;
  }

  /** Remembers the sizes of the state that was just handed to the driver as a checkpoint. */
  offered(state: StateSource, machine: Sized = {}): void {
    this.lastState = state;
    this.lastSizeBytes = machine.sizeBytes ?? 0;
    this.lastReplayBytes = machine.replayBytes ?? 0;
  }
}

/**
 * Yields the records of a checkpoint: the node's incarnation, the state and the rest of the log. Each record is
 * generated only when the driver reads it.
 */
export class CheckpointRecords<L extends LogVocabulary> implements IterableIterator<ReplicaRecord<L>> {
  private readonly incarnation: number;
  private readonly state: StateSource;
  private readonly log: readonly L["Record"][];
  private stage: "boot" | "first" | "pieces" | "log" = "boot";
  private written = 0;

  constructor(incarnation: number, state: StateSource, log: readonly L["Record"][]) {
    this.incarnation = incarnation;
    this.state = state;
    this.log = log;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<ReplicaRecord<L>> {
    if (this.stage === "boot") {
      this.stage = "first";
      return { done: false, value: { type: "boot", incarnation: this.incarnation } };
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

  /** Called when the driver abandons the checkpoint. Closes the state's snapshot. */
  return(): IteratorResult<ReplicaRecord<L>> {
    if (this.stage !== "log") this.state.close();
    this.stage = "log";
    this.written = this.log.length;
    return { done: true, value: undefined };
  }
}
