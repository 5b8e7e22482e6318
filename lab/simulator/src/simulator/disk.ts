/**
 * A node's simulated disk, which holds a checkpoint and the records after it. A crash loses the records that were not
 * yet reported durable, although the oldest of them may survive (a torn write). The disk can also be slow, stalled or
 * full, and it can be damaged as a whole or in parts. Protocols may assume that it has no other faults (kernel K14).
 */

import type { Position } from "@quorate/kernel";

/** How far a disk had come at one of its node's starts. */
export interface DiskState {
  readonly starts: number;
  /** Tells apart two copies that have started equally often. */
  readonly start: string;
  readonly position: Position;
}

/** The placeholder that stands in for a record whose bytes were lost. */
export interface Substitute<R> {
  /** The record that the process recovers instead. */
  readonly record: R;
  /**
   * The lost record held part of the replicated state, such as log entries. Their indices run from `from` up to, but
   * not including, `to`.
   */
  readonly from: number;
  readonly to: number;
}

/** A copy of the durable content of a disk. */
export interface DiskCopy<R> {
  readonly checkpointed: readonly R[];
  readonly records: readonly R[];
  readonly base: Position;
  readonly durable: Position;
  readonly starts: number;
}

/**
 * The disk is damaged in whole regions. Each region covers this many consecutive indices of the replicated state, such
 * as log entries.
 */
const REGION_INDICES = 8;

export class Disk<R> {
  checkpointed: readonly R[] = [];
  records: R[] = [];
  /** Position of the last record that the checkpoint replaces. */
  base: Position = 0;
  persisted: Position = 0;
  durable: Position = 0;
  /** Counts how often durable records were replaced or lost, so that a cached recovery can tell that it is outdated. */
  replaced = 0;
  /** Whether a write is in progress. */
  writing = false;
  stalled = false;
  /**
   * Set if a write should have completed while the disk was stalled. It is the log position of that write's last
   * record.
   */
  overdue: Position | undefined;
  /** Whether the next write fails, which stops the process. */
  full = false;
  /** Whether durable data was lost or changed, so that the node does not start. */
  damaged = false;
  /** The disk's identity and log position at the time that the node last started. */
  state: DiskState = { starts: 0, start: "", position: 0 };
  private readonly substitute: (record: R) => Substitute<R> | undefined;

  constructor(substitute: (record: R) => Substitute<R> | undefined) {
    this.substitute = substitute;
  }

  get unsynced(): number {
    return this.persisted - this.durable;
  }

  /**
   * Records that a process starts from this disk. The node's start count, `incarnation`, tells two starts apart even if
   * the disk was rolled back to the same copy for both.
   */
  start(incarnation: number): void {
    const starts = this.state.starts + 1;
    this.state = { starts, start: String(incarnation), position: this.durable };
  }

  copy(): DiskCopy<R> {
    const { checkpointed, base, durable, state } = this;
    const records = this.records.slice(0, durable - base);
    return { checkpointed, records, base, durable, starts: state.starts };
  }

  /** Replaces the disk's content by a copy. Call it only while the node is down. */
  restore({ checkpointed, records, base, durable, starts }: DiskCopy<R>): void {
    this.checkpointed = checkpointed;
    this.records = [...records];
    this.base = base;
    this.persisted = this.durable = durable;
    this.state = { ...this.state, starts };
    this.replaced++;
  }

  append(record: R): Position {
    this.records.push(record);
    return ++this.persisted;
  }

  /** Replaces all records up to `position` by `replacement`. */
  replace(replacement: readonly R[], position: Position): void {
    if (position < this.base) return; // A newer checkpoint has already completed, so this one is obsolete (K7).
    this.records.splice(0, position - this.base);
    this.base = position;
    this.checkpointed = replacement;
    this.replaced++;
  }

  /** Simulates a crash, which only the first `kept` unsynced records survive. */
  crash(kept: number): void {
    this.durable = Math.min(this.persisted, this.durable + kept);
    this.records.length = this.durable - this.base;
    this.persisted = this.durable;
    this.writing = false;
    this.overdue = undefined;
  }

  /**
   * The regions (ranges of the replicated state) that can be corrupted on this disk. They are those for which it holds
   * durable records.
   */
  get regions(): readonly number[] {
    const regions = new Set<number>();
    const durable = this.records.slice(0, this.durable - this.base);
    for (const record of [...this.checkpointed, ...durable]) {
      const region = regionOf(this.substitute(record));
      if (region !== undefined) regions.add(region);
    }
    return [...regions];
  }

  /**
   * Corrupts every durable record that lies entirely within this region of the replicated state. The process notices at
   * its next start.
   */
  corrupt(region: number): void {
    const left = (record: R): R => {
      const substitute = this.substitute(record);
      return substitute !== undefined && regionOf(substitute) === region ? substitute.record : record;
    };
    const durable = this.durable - this.base;
    this.replaced++;
    this.checkpointed = this.checkpointed.map(left);
    this.records = this.records.map((record, i) => (i < durable ? left(record) : record));
  }

  wipe(): void {
    this.checkpointed = [];
    this.records = [];
    this.base = this.persisted = this.durable = 0;
    this.damaged = false;
    this.replaced++;
  }

  /** The records for recovery, in order. */
  *recovery(): Generator<R> {
    yield* this.checkpointed;
    yield* this.records;
  }
}

/**
 * Returns the region (range of the replicated state) that a record lies in, or undefined if it does not lie within a
 * single one.
 */
function regionOf(substitute: Substitute<unknown> | undefined): number | undefined {
  if (substitute === undefined) return undefined;
  const region = Math.floor(substitute.from / REGION_INDICES);
  return substitute.to <= (region + 1) * REGION_INDICES ? region : undefined;
}
