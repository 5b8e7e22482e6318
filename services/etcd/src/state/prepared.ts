/**
 * The parts of atomic transactions that are prepared in this key space, and the locks that they hold until a
 * coordinator commits or aborts them.
 *
 * A key that a prepared transaction writes can be neither read nor written by others. A key that it has only read can
 * still be read. So a transaction that commits in several key spaces appears in all of them at one point in time.
 */

import { bytes, type Codec, encode, list, option, struct, text, uint } from "@quorate/kernel";

import { type Binary, endOf } from "../wire/binary.ts";
import { binaryCodec } from "./binary-codec.ts";
import { hashBytes } from "./checksum.ts";
import { RangeIndex } from "./range-index.ts";

/** A key, or a range of keys, as a transaction has read it. */
export interface PreparedRead {
  readonly key: Binary;
  /** The end of the range, or "" for a single key. */
  readonly rangeEnd: Binary;
  /** The store's revision at the time of the read. */
  readonly revision: number;
}

/** The part of a transaction in this key space. */
export interface PreparedWork {
  readonly tx: string;
  /**
   * Identifies the commit request that prepared this work. A client may send its commit request to several
   * coordinators, so one transaction can have several attempts.
   */
  readonly attempt: string;
  readonly reads: readonly PreparedRead[];
  readonly writes: readonly PreparedWrite[];
}

interface PreparedWrite {
  readonly key: Binary;
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** The lease to attach the key to, or "" for none. */
  readonly lease: string;
}

export const preparedCodec: Codec<PreparedWork> = struct<PreparedWork>({
  tx: text,
  attempt: text,
  reads: list(struct({ key: binaryCodec, rangeEnd: binaryCodec, revision: uint })),
  writes: list(struct({ key: binaryCodec, value: option(bytes), lease: text })),
});

/** Estimated memory of a transaction, and of each of its reads and writes, besides keys and values. */
const WORK_BYTES = 500;
const ITEM_BYTES = 200;

export class PreparedTable {
  /** Estimated memory of all that is prepared, in bytes. */
  footprint = 0;
  private sum = 0;
  private readonly works: Map<string, PreparedWork> = new Map();
  /** Keys that a transaction writes. */
  private readonly written: Set<Binary> = new Set();
  /** The single keys that prepared transactions have read, each with the number of such reads. */
  private readonly read: Map<Binary, number> = new Map();
  /** Ranges that transactions have read. */
  private readonly ranges: Set<PreparedRead> = new Set();

  get size(): number {
    return this.works.size;
  }

  /** A checksum of all that is prepared. */
  digest(): number {
    return this.sum;
  }

  get(tx: string): PreparedWork | undefined {
    return this.works.get(tx);
  }

  list(): readonly PreparedWork[] {
    return [...this.works.values()];
  }

  /** Records a prepared transaction and locks its keys. No other transaction may hold a conflicting lock. */
  add(work: PreparedWork): void {
    this.works.set(work.tx, work);
    this.footprint += footprintOf(work);
    this.sum = (this.sum + hashBytes(encode(preparedCodec, work))) | 0;
    for (const { key } of work.writes) this.written.add(key);
    for (const read of work.reads) {
      if (read.rangeEnd !== "") this.ranges.add(read);
      else this.read.set(read.key, (this.read.get(read.key) ?? 0) + 1);
    }
  }

  remove(work: PreparedWork): void {
    this.works.delete(work.tx);
    this.footprint -= footprintOf(work);
    this.sum = (this.sum - hashBytes(encode(preparedCodec, work))) | 0;
    for (const { key } of work.writes) this.written.delete(key);
    for (const read of work.reads) {
      if (this.ranges.delete(read)) continue;
      const left = this.read.get(read.key)! - 1;
      if (left === 0) this.read.delete(read.key);
      else this.read.set(read.key, left);
    }
  }

  /** Whether a prepared transaction will write a key under this lease. */
  needsLease(id: string): boolean {
    return this.list().some(({ writes }) => writes.some(({ lease }) => lease === id));
  }

  /**
   * Whether a transaction needs a key that another prepared transaction has locked. The locks are scanned only once,
   * because a scan for each of the transaction's keys could take seconds.
   */
  blocks({ reads, writes }: PreparedWork): boolean {
    const { written, read } = this;
    if (writes.some(({ key }) => written.has(key) || read.has(key))) return true;
    if (reads.some(({ key, rangeEnd }) => rangeEnd === "" && written.has(key))) return true;
    const ranges = reads.filter(({ rangeEnd }) => rangeEnd !== "");
    if (ranges.length > 0) {
      const index = new RangeIndex(ranges);
      for (const key of written) if (index.overlaps(key)) return true;
    }
    if (this.ranges.size > 0) {
      const index = new RangeIndex(writes);
      for (const { key, rangeEnd } of this.ranges) if (index.overlaps(key, rangeEnd)) return true;
    }
    return false;
  }

  /** Whether the key, or any key in the range, is locked against reads. */
  blocksRead(key: Binary, rangeEnd: Binary = ""): boolean {
    return this.written.size > 0 && includes(this.written, key, rangeEnd);
  }

  /** Whether the key, or any key in the range, is locked against writes. */
  blocksWrite(key: Binary, rangeEnd: Binary = ""): boolean {
    if (this.works.size === 0) return false;
    if (includes(this.written, key, rangeEnd) || includes(this.read, key, rangeEnd)) return true;
    for (const range of this.ranges) {
      if (isBefore(key, range.rangeEnd) && isBefore(range.key, rangeEnd || `${key}\0`)) return true;
    }
    return false;
  }
}

/** Estimated memory of a prepared transaction, in bytes. */
export function footprintOf({ reads, writes }: PreparedWork): number {
  let sum = WORK_BYTES + ITEM_BYTES * (reads.length + writes.length);
  for (const { key, rangeEnd } of reads) sum += key.length + rangeEnd.length;
  for (const { key, value } of writes) sum += key.length + (value?.length ?? 0);
  return sum;
}

function includes(locked: Pick<Set<Binary>, "has" | "keys">, key: Binary, rangeEnd: Binary): boolean {
  if (rangeEnd === "") return locked.has(key);
  for (const each of locked.keys()) {
    if (each >= key && isBefore(each, rangeEnd)) return true;
  }
  return false;
}

function isBefore(key: Binary, rangeEnd: Binary): boolean {
  const end = endOf(rangeEnd);
  return end === undefined || key < end;
}
