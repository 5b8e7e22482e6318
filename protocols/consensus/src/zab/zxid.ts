/**
 * Transaction ids (zxids): an epoch and a counter of 32 bits each (paper, §III; ZooKeeper).
 *
 * Here the epoch is the entry's term, and the counter is its index modulo 2³². Unlike in ZooKeeper, counters therefore
 * do not restart at 1 in each epoch. In return, every zxid follows from term and index alone, even after a snapshot or
 * in another engine's log. Zxids grow along a history as long as an epoch ends when its counter is full (zab-B16).
 *
 * Counters are computed with `%` instead of bit operations, because an index has up to 53 bits.
 */

import { type Codec, invariant, MalformedInput, type Reader, type Writer } from "@quorate/kernel";

import type { Entry, Index, Term } from "../log/entry.ts";
import type { Log } from "../log/log.ts";

export interface Zxid {
  readonly epoch: Term;
  readonly counter: number;
}

/** Exclusive upper bound on each half of a zxid, the epoch and the counter. */
const HALF: number = 2 ** 32;

export const NO_ZXID: Zxid = Object.freeze({ epoch: 0, counter: 0 });

/** The zxid of the entry with that term and index. */
export function zxidOf(epoch: Term, index: Index): Zxid {
  invariant(epoch < HALF, "an epoch has 32 bits");
  return { epoch, counter: counterOf(index) };
}

/**
 * Returns an index modulo 2³². It avoids `%` for smaller indices, the common case, because `%` is slow on such large
 * numbers.
 */
function counterOf(index: Index): number {
  return index < HALF ? index : index % HALF;
}

/** Returns a negative number if `a` is before `b`, 0 if they are equal. */
export function compareZxids(a: Zxid, b: Zxid): number {
  return a.epoch === b.epoch ? a.counter - b.counter : a.epoch - b.epoch;
}

/** Whether the entry at `index` is the last one that its epoch can have. */
export function isCounterFull(index: Index): boolean {
  return counterOf(index) === HALF - 1;
}

/**
 * Converts a zxid's counter to a log index. Counters wrap at 2³², so this returns the highest matching index up to
 * `near`, or a negative number if there is none.
 */
export function indexAtOrBelow(near: Index, counter: number): Index {
  const above = counterOf(near) - counter;
  return near - (above < 0 ? above + HALF : above);
}

/** Returns the index of the entry with that zxid; `undefined` if the log does not hold it. */
export function indexIn(log: Log, { epoch, counter }: Zxid): Index | undefined {
  const index = indexAtOrBelow(log.lastIndex, counter);
  return index >= 0 && log.termAt(index) === epoch ? index : undefined;
}

/** The zxid of an entry of the log, or of the last compacted one. */
export function zxidIn(log: Log, index: Index): Zxid {
  const epoch = log.termAt(index);
  invariant(epoch !== undefined, "the entry is in the history");
  return zxidOf(epoch, index);
}

/**
 * Whether `entries`, which start at the zxid `first`, continue the log without a gap. Their epochs must not decrease,
 * and no epoch may go on after its counter is full.
 */
export function continues(log: Log, first: Zxid, entries: readonly Entry[]): boolean {
  let { lastTerm: epoch, lastIndex: index } = log;
  if (first.counter !== counterOf(index + 1) || first.epoch !== entries[0]?.term) return false;
  for (const { term } of entries) {
    if (term < epoch || term >= HALF) return false;
    if (term === epoch && isCounterFull(index)) return false;
    epoch = term;
    index++;
  }
  return true;
}

/** Encodes a zxid as ZooKeeper does: 64 bits, big-endian, with the epoch first. */
export const zxidCodec: Codec<Zxid> = {
  write(writer, { epoch, counter }) {
    writeHalf(writer, epoch);
    writeHalf(writer, counter);
  },
  read: (reader) => ({ epoch: readHalf(reader), counter: readHalf(reader) }),
};

function writeHalf(writer: Writer, value: number): void {
  invariant(value >= 0 && value < HALF && Number.isInteger(value), `${value} has 32 bits`);
  writer.byte(value >>> 24);
  writer.byte((value >>> 16) & 0xff);
  writer.byte((value >>> 8) & 0xff);
  writer.byte(value & 0xff);
}

function readHalf(reader: Reader): number {
  if (reader.left < 4) throw new MalformedInput("input ends within a zxid");
  let value = 0;
  for (let i = 0; i < 4; i++) value = value * 0x100 + reader.byte();
  return value;
}
