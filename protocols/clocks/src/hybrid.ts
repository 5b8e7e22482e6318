/**
 * Hybrid logical clocks (Kulkarni et al., _Logical physical clocks_, 2014): stamps that increase along causal chains
 * like Lamport's, and stay close to physical time.
 *
 * - If a happened before b, a's stamp is smaller. Two actors may create the same stamp, so ties are broken by the
 *   actor.
 * - `ms` is never behind the wall clock of the node that made the stamp, and never ahead of the furthest wall clock
 *   in the system. A stamp that is more than `maxAheadMs` ahead is rejected, since otherwise one wrong clock would
 *   affect all others.
 * - No stamp may be repeated after a restart with a wall clock that was set back. So the clock reserves time:
 *   before it creates a stamp, it persists a ceiling above it, and after a restart it begins at the ceiling. By the
 *   kernel's write-ahead rule (K4), later effects wait for this record.
 */

import { type Codec, invariant, MalformedInput, struct, uint, union } from "@quorate/kernel";

import { type Actor, actorCodec, compareActors } from "./actor.ts";
import { ClockError, countable } from "./errors.ts";

export interface HybridStamp {
  /** Milliseconds of the wall clock, or of the most advanced clock among received stamps. */
  readonly ms: number;
  /** Distinguishes stamps of the same millisecond. Below {@link COUNTS}. */
  readonly count: number;
  readonly actor: Actor;
}

/** Counts are below this value. The next stamp increments `ms` instead. */
export const COUNTS = 0x1_0000;

/** The record of a hybrid clock: all stamps before the restart are below `ms`. */
export interface CeilingRecord {
  readonly type: "ceiling";
  readonly ms: number;
}

/** The destination of records: the kernel's `Context`, or an object that makes them durable before stamps are sent. */
export interface Disk<Record> {
  persist(record: Record): unknown;
}

/** For clocks with stamps that are not compared across a restart. */
export const noDisk: Disk<unknown> = Object.freeze({
  persist() {
    // Stamps are not compared across a restart.
  },
});

export interface HybridOptions {
  /** How far a remote stamp may be ahead of the wall clock. At least twice the skew of healthy clocks. */
  readonly maxAheadMs: number;
  /**
   * How far ahead a ceiling is set. One record is written per this time span, and up to this much time is skipped at
   * a restart.
   */
  readonly reserveMs: number;
}

export const HYBRID_DEFAULTS: HybridOptions = Object.freeze({
  maxAheadMs: 60_000,
  reserveMs: 1_000,
});

/**
 * The clock of one actor. Mutable, plain data.
 *
 * @example
 * const clock = new HybridClock("n1");
 * clock.tick(5000, noDisk);
 * clock.tick(4000, noDisk).ms; // 5000
 */
export class HybridClock {
  readonly actor: Actor;
  readonly options: HybridOptions;
  /** The last created or received stamp. */
  ms = 0;
  count = 0;
  /** All stamps with a lower `ms` are covered by a record. */
  ceiling = 0;

  constructor(actor: Actor, options: HybridOptions = HYBRID_DEFAULTS) {
    invariant(options.reserveMs >= 1, "a clock reserves at least a millisecond");
    this.actor = actor;
    this.options = options;
  }

  /** Continues after a restart: every new stamp is later than all earlier ones. */
  recover(record: CeilingRecord): void {
    if (record.ms <= this.ms) return;
    this.ms = this.ceiling = record.ms;
    this.count = 0;
  }

  /**
   * A local event, or the sending of a message.
   *
   * @param wallMs - The wall clock, in milliseconds.
   * @throws ClockError `overflow`
   */
  tick(wallMs: number, disk: Disk<CeilingRecord>): HybridStamp {
    return this.advance(Math.max(this.ms, wall(wallMs)), disk, undefined);
  }

  /**
   * The receipt of a message: an event later than the sending.
   *
   * @throws ClockError `ahead` or `overflow`, and the clock does not change
   */
  receive(stamp: HybridStamp, wallMs: number, disk: Disk<CeilingRecord>): HybridStamp {
    this.check(stamp, wallMs);
    return this.advance(Math.max(this.ms, stamp.ms, wall(wallMs)), disk, stamp);
  }

  /** Checks that a stamp is not too far ahead of the wall clock. @throws ClockError `ahead` */
  check(stamp: { readonly ms: number }, wallMs: number): void {
    const aheadMs = stamp.ms - wallMs;
    if (aheadMs <= this.options.maxAheadMs) return;
    throw new ClockError(
      "ahead",
      `a stamp is ${aheadMs} ms ahead, more than ${this.options.maxAheadMs}; check the sender's clock`,
    );
  }

  /** Creates the first stamp at `ms` or later that follows the last one and `remote`. */
  private advance(
    ms: number,
    disk: Disk<CeilingRecord>,
    remote: HybridStamp | undefined,
  ): HybridStamp {
    let count = 0;
    if (ms === this.ms) count = this.count + 1;
    if (ms === remote?.ms) count = Math.max(count, remote.count + 1);
    if (count >= COUNTS) {
      ms += 1;
      count = 0;
    }
    countable(ms + this.options.reserveMs);
    if (ms >= this.ceiling) {
      this.ceiling = ms + this.options.reserveMs;
      disk.persist({ type: "ceiling", ms: this.ceiling });
    }
    this.ms = ms;
    this.count = count;
    return { ms, count, actor: this.actor };
  }
}

function wall(ms: number): number {
  invariant(ms >= 0 && ms <= Number.MAX_SAFE_INTEGER, "wall clocks count milliseconds from 1970");
  return Math.floor(ms);
}

/**
 * A total order that is consistent with causality: by time, by count, then by actor.
 *
 * @example
 * const clock = new HybridClock("n1");
 * compareHybrid(clock.tick(5000, noDisk), clock.tick(4000, noDisk)) < 0; // true
 */
export function compareHybrid(a: HybridStamp, b: HybridStamp): number {
  return a.ms - b.ms || a.count - b.count || compareActors(a.actor, b.actor);
}

const countCodec: Codec<number> = {
  write: (writer, count) => uint.write(writer, count),
  read(reader) {
    const count = uint.read(reader);
    if (count >= COUNTS) throw new MalformedInput("count of a hybrid stamp too large");
    return count;
  },
};

export const hybridCodec: Codec<HybridStamp> = struct<HybridStamp>({
  ms: uint,
  count: countCodec,
  actor: actorCodec,
});

export const ceilingCodec: Codec<CeilingRecord> = union<CeilingRecord>({
  ceiling: [1, { ms: uint }],
});
