/**
 * A segment of the change log: up to 1024 changes in revision order, each in one *slot*. The keys and small values of
 * all changes are in one buffer, and their numbers are in typed arrays. For a large value, the segment holds only a
 * reference and the length.
 *
 * One JavaScript object and one `Uint8Array` per change would take about 250 bytes and slow down the garbage collector.
 * Here, the first change to a key takes 24 bytes besides its key and value. As soon as one key in the segment has an
 * earlier or a later change, each slot takes 24 more bytes for its key's history, and until a compaction another 24 for
 * pointers into that history.
 *
 * A change is identified by its *sequence number*, which is never reused. In a dense segment the slot follows from this
 * number. After a compaction has removed changes, `sequences` lists the remaining ones.
 */

import type { ValueRef } from "@quorate/consensus";
import { demand, type Writer } from "@quorate/kernel";

import { type Binary, binaryOf, copyBinary } from "../wire/binary.ts";

/** Number of sequence numbers per segment. */
export const SEGMENT_SLOTS = 1024;
/** A segment is full when its keys and values have this many bytes. */
export const SEGMENT_BYTES = 262_144;
/**
 * A long read adds up the cost of the changes that it reads ({@link Segment.readCostAt}), and pauses each time the sum
 * reaches this value.
 */
export const STEP_COST: number = 1 << 20;
/** One disk access counts as much as reading this many bytes from memory. See {@link Segment.readCostAt}. */
const DISK_COST = STEP_COST / 16;

/**
 * Columns of `numbers`: the change's position within its revision, the end offsets of its key and of its value in
 * `bytes`, and its hash.
 */
const NUMBERS = 4;
const SUB = 0;
const KEY_END = 1;
const END = 2;
const HASH = 3;

/**
 * Columns of `history`: the key's create revision, its version, and the revision of its next change (0 if there is none
 * yet).
 */
const HISTORY = 3;
const CREATE = 0;
const VERSION = 1;
const UNTIL = 2;

/** Columns of `ancestry`, which {@link Ancestry} describes. */
const ANCESTRY = 3;
const PREVIOUS = 0;
const JUMP = 1;
const DEPTH = 2;

/** Columns of `stored`: the reference and the length of a large value. */
const STORED = 2;
const REF = 0;
const LENGTH = 1;

/**
 * The most memory that a slot takes besides its key and value: all of the columns above, its revision and its lease.
 */
const SLOT_BYTES = 4 * NUMBERS + 8 * (HISTORY + ANCESTRY + STORED + 2);

/** A segment's content as plain arrays, for snapshots. The fields of {@link Segment} describe them. */
export interface Columns {
  readonly first: number;
  readonly sequences: Float64Array | undefined;
  readonly revisions: Float64Array;
  readonly numbers: Uint32Array;
  readonly history: Float64Array | undefined;
  readonly ancestry: Float64Array | undefined;
  readonly stored: Float64Array | undefined;
  readonly leases: readonly { readonly slot: number; readonly id: string }[];
  readonly bytes: Uint8Array;
}

/** A change to a key. */
export interface Change {
  readonly key: Binary;
  readonly revision: number;
  /** The change's position among the changes of the same revision. */
  readonly sub: number;
  /** The revision that created the key; 0 for a deletion. */
  readonly create: number;
  /** Number of puts since the key was created; 0 for a deletion. */
  readonly version: number;
  /** The id of the key's lease, or "" for none. */
  readonly lease: string;
  readonly value: Uint8Array;
}

/** A change's links to the earlier changes of the same key. */
export interface Ancestry {
  /** Sequence number of the previous change. */
  readonly previous: number;
  /** Sequence number of a much earlier change, which lets a search skip many versions. */
  readonly jump: number;
  /** Number of earlier changes. */
  readonly depth: number;
}

export class Segment {
  /** Sequence number of the change in slot 0, as long as compaction has removed no change from this segment. */
  readonly first: number;
  /** Number of used slots. */
  count = 0;
  /** Number of changes that are deletions, or that a later change to the same key has superseded. */
  superseded = 0;
  /** Total size in bytes of the large values of all slots, and of those in superseded slots. */
  storedBytes = 0;
  supersededBytes = 0;
  /** Estimated memory of the superseded slots in bytes, which compaction can free. */
  supersededFootprint = 0;
  /**
   * The sequence number of each slot, ascending. It is `undefined` as long as the numbers are consecutive from `first`.
   */
  sequences: number[] | undefined;
  private revisions: Float64Array;
  private numbers: Uint32Array;
  /**
   * For each change, its key's create revision and version, and the revision of the key's next change. To save memory,
   * it is `undefined` as long as every change here is a put and the only change to its key.
   */
  private history: Float64Array | undefined;
  /**
   * For each change, its links to earlier changes of the same key. To save memory, it is `undefined` as long as no
   * change here has a readable predecessor.
   */
  private ancestry: Float64Array | undefined;
  /** The reference and length of each slot's large value. It is `undefined` as long as no slot has a large value. */
  private stored: Float64Array | undefined;
  /** The key and the small value of each slot, one after the other. */
  private bytes: Buffer;
  /** The leases of puts by slot. Slots without a lease may be missing. */
  private readonly leases: string[] = [];

  constructor(first: number, slots: number, byteLength: number) {
    this.first = first;
    this.revisions = new Float64Array(slots);
    this.numbers = new Uint32Array(slots * NUMBERS);
    this.bytes = Buffer.alloc(byteLength);
  }

  /**
   * Builds a full segment from the arrays in a snapshot, without copying them.
   * @throws MalformedInput if the arrays do not fit together.
   */
  static of(columns: Columns): Segment {
    const { first, sequences, revisions, numbers, history, ancestry, stored, leases, bytes } = columns;
    const count = revisions.length;
    const fits = (column: { length: number } | undefined, width: number): boolean =>
      column === undefined || column.length === count * width;
    demand(count > 0 && count <= SEGMENT_SLOTS && first % SEGMENT_SLOTS === 0, "an impossible segment");
    demand(
      fits(sequences, 1) &&
        fits(numbers, NUMBERS) &&
        fits(history, HISTORY) &&
        fits(ancestry, ANCESTRY) &&
        fits(stored, STORED),
      "the columns of a segment differ in length",
    );
    const segment = new Segment(first, 0, 0);
    segment.count = count;
    segment.sequences = sequences && Array.from(sequences);
    segment.revisions = revisions;
    segment.numbers = numbers;
    segment.history = history;
    segment.ancestry = ancestry;
    segment.stored = stored;
    segment.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (const { slot, id } of leases) segment.leases[slot] = id;
    demand(segment.byteLength === bytes.length, "a segment lacks some of its keys or values");
    for (let slot = 0; slot < count; slot++) {
      const earlier = Math.max(segment.previousAt(slot), segment.jumpAt(slot));
      const hasLengths = segment.keyLengthAt(slot) >= 0 && segment.smallLengthAt(slot) >= 0;
      demand(hasLengths && earlier < segment.sequenceAt(slot), "an impossible change");
      segment.tally(slot);
    }
    return segment;
  }

  /**
   * Returns the segment's content as it was at a revision, which must not be before the first slot's. The arrays are
   * only valid until the next change.
   */
  columnsAt(revision: number): Columns {
    let { count } = this;
    while (this.modAt(count - 1) > revision) count--;
    const history = this.history?.slice(0, count * HISTORY);
    if (history !== undefined) {
      for (let at = UNTIL; at < history.length; at += HISTORY) {
        if (history[at]! > revision) history[at] = 0;
      }
    }
    return {
      first: this.first,
      sequences: this.sequences && Float64Array.from(this.sequences).subarray(0, count),
      revisions: this.revisions.subarray(0, count),
      numbers: this.numbers.subarray(0, count * NUMBERS),
      history,
      ancestry: this.ancestry?.subarray(0, count * ANCESTRY),
      stored: this.stored?.subarray(0, count * STORED),
      leases: this.leases.flatMap((id, slot) => (slot < count ? [{ slot, id }] : [])),
      bytes: this.bytes.subarray(0, this.startOf(count)),
    };
  }

  /** The slot of a sequence number, or -1 if its change has been removed. */
  slotOf(sequence: number): number {
    const { sequences } = this;
    if (sequences === undefined) {
      const slot = sequence - this.first;
      return slot >= 0 && slot < this.count ? slot : -1;
    }
    let low = 0;
    let high = sequences.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sequences[middle]! < sequence) low = middle + 1;
      else high = middle;
    }
    return sequences[low] === sequence ? low : -1;
  }

  sequenceAt(slot: number): number {
    return this.sequences === undefined ? this.first + slot : this.sequences[slot]!;
  }

  modAt(slot: number): number {
    return this.revisions[slot]!;
  }

  subAt(slot: number): number {
    return this.numbers[slot * NUMBERS + SUB]!;
  }

  createAt(slot: number): number {
    return this.history === undefined ? this.revisions[slot]! : this.history[slot * HISTORY + CREATE]!;
  }

  /** Number of puts since the key was created; 0 for a deletion. */
  versionAt(slot: number): number {
    return this.history === undefined ? 1 : this.history[slot * HISTORY + VERSION]!;
  }

  /** Sequence number of the key's previous change; 0 if there is none. */
  previousAt(slot: number): number {
    return this.ancestry === undefined ? 0 : this.ancestry[slot * ANCESTRY + PREVIOUS]!;
  }

  jumpAt(slot: number): number {
    return this.ancestry === undefined ? 0 : this.ancestry[slot * ANCESTRY + JUMP]!;
  }

  depthAt(slot: number): number {
    return this.ancestry === undefined ? 0 : this.ancestry[slot * ANCESTRY + DEPTH]!;
  }

  /**
   * Whether the change in this slot was still its key's latest change at `revision`. `revision` must not be earlier
   * than the change itself.
   */
  isNewestAt(slot: number, revision: number): boolean {
    const until = this.history === undefined ? 0 : this.history[slot * HISTORY + UNTIL]!;
    return until === 0 || until > revision;
  }

  /** Marks a slot as superseded by recording the revision of its key's next change. */
  supersede(slot: number, revision: number): void {
    const history = this.openHistory();
    history[slot * HISTORY + UNTIL] = revision;
    if (history[slot * HISTORY + VERSION] !== 0) this.tallySuperseded(slot);
  }

  hashAt(slot: number): number {
    return this.numbers[slot * NUMBERS + HASH]!;
  }

  leaseAt(slot: number): string {
    return this.leases[slot] ?? "";
  }

  keyAt(slot: number): Binary {
    return binaryOf(this.bytes, this.startOf(slot), this.numbers[slot * NUMBERS + KEY_END]);
  }

  /** Appends a slot's key to `writer`. Keys are short, so a loop is faster than creating a view to copy from. */
  writeKeyAt(slot: number, writer: Writer): void {
    const start = this.startOf(slot);
    const length = this.keyLengthAt(slot);
    writer.reserve(length);
    const from = this.bytes;
    const { bytes: into, length: offset } = writer;
    for (let at = 0; at < length; at++) into[offset + at] = from[start + at]!;
    writer.length = offset + length;
  }

  keyLengthAt(slot: number): number {
    return this.numbers[slot * NUMBERS + KEY_END]! - this.startOf(slot);
  }

  /**
   * Compares a slot's key to `key` without creating a string, and returns a negative number, 0 or a positive number.
   */
  compareKey(slot: number, key: Binary): number {
    const { bytes } = this;
    const start = this.startOf(slot);
    const size = this.numbers[slot * NUMBERS + KEY_END]! - start;
    const length = Math.min(size, key.length);
    for (let at = 0; at < length; at++) {
      const difference = bytes[start + at]! - key.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return size - key.length;
  }

  valueLengthAt(slot: number): number {
    return this.smallLengthAt(slot) + this.storedLengthAt(slot);
  }

  /** The reference of a large value; 0 for a small one. */
  refAt(slot: number): ValueRef {
    return this.stored === undefined ? 0 : this.stored[slot * STORED + REF]!;
  }

  /** The length of a large value; 0 for a small one. */
  private storedLengthAt(slot: number): number {
    return this.stored === undefined ? 0 : this.stored[slot * STORED + LENGTH]!;
  }

  /** The length of a small value; 0 for a large one. */
  smallLengthAt(slot: number): number {
    return this.numbers[slot * NUMBERS + END]! - this.numbers[slot * NUMBERS + KEY_END]!;
  }

  /**
   * Estimates the work of reading a slot's key and value, as their size in bytes plus a surcharge for a disk access.
   */
  readCostAt(slot: number): number {
    const access = this.refAt(slot) === 0 ? 0 : DISK_COST;
    return this.keyLengthAt(slot) + this.valueLengthAt(slot) + access;
  }

  /** Returns a small value as a view of the segment's buffer. The view stays valid, since buffers are never reused. */
  smallValueAt(slot: number): Uint8Array {
    const { buffer, byteOffset } = this.bytes;
    const start = byteOffset + this.numbers[slot * NUMBERS + KEY_END]!;
    return new Uint8Array(buffer, start, this.smallLengthAt(slot));
  }

  /** Size of all keys and small values in bytes. */
  get byteLength(): number {
    return this.startOf(this.count);
  }

  /** Memory that the segment uses, in bytes. */
  get footprint(): number {
    const { bytes, revisions, numbers, history, ancestry, stored, leases } = this;
    const wide =
      revisions.length + (history?.length ?? 0) + (ancestry?.length ?? 0) + (stored?.length ?? 0) + leases.length;
    return bytes.length + 8 * wide + 4 * numbers.length;
  }

  /** The offset in `bytes` at which a slot's key begins. */
  private startOf(slot: number): number {
    return slot === 0 ? 0 : this.numbers[(slot - 1) * NUMBERS + END]!;
  }

  /**
   * Appends a change.
   * @param ancestry - The links to the key's earlier changes, or `undefined` for its first change.
   * @param ref - The reference of the value if it is large, and otherwise 0.
   * @returns The change's slot.
   */
  append(change: Change, hash: number, ancestry: Ancestry | undefined, ref: ValueRef): number {
    const { key, revision, create, version, lease, value } = change;
    const slot = this.count;
    const start = this.byteLength;
    const keyEnd = start + key.length;
    const end = ref === 0 ? keyEnd + value.length : keyEnd;
    this.makeRoom(slot, end);
    copyBinary(key, this.bytes, start);
    if (ref === 0) this.bytes.set(value, keyEnd);
    else this.store(slot, ref, value.length);
    this.revisions[slot] = revision;
    const { numbers } = this;
    const row = slot * NUMBERS;
    numbers[row + SUB] = change.sub;
    numbers[row + KEY_END] = keyEnd;
    numbers[row + END] = end;
    numbers[row + HASH] = hash;
    if (this.history !== undefined || create !== revision || version !== 1) {
      const history = this.openHistory();
      const at = slot * HISTORY;
      history[at + CREATE] = create;
      history[at + VERSION] = version;
    }
    if (ancestry !== undefined) this.link(slot, ancestry.previous, ancestry.jump, ancestry.depth);
    this.tally(slot);
    if (lease !== "") this.leases[slot] = lease;
    this.count = slot + 1;
    return slot;
  }

  /** Copies a slot of an older segment with its sequence number. This segment must have room for it. */
  adopt(from: Segment, slot: number, compactRevision: number): void {
    const start = this.byteLength;
    const [fromStart, fromEnd] = [from.startOf(slot), from.startOf(slot + 1)];
    const at = this.count;
    this.bytes.set(from.bytes.subarray(fromStart, fromEnd), start);
    this.revisions[at] = from.revisions[slot]!;
    const row = at * NUMBERS;
    this.numbers.set(from.numbers.subarray(slot * NUMBERS, (slot + 1) * NUMBERS), row);
    this.numbers[row + KEY_END]! += start - fromStart;
    this.numbers[row + END]! += start - fromStart;
    if (from.history !== undefined) {
      const kept = from.history.subarray(slot * HISTORY, (slot + 1) * HISTORY);
      this.openHistory().set(kept, at * HISTORY);
    } else if (this.history !== undefined) this.startHistory(this.history, at);
    if (from.modAt(slot) > compactRevision && from.previousAt(slot) !== 0) {
      this.link(at, from.previousAt(slot), from.jumpAt(slot), from.depthAt(slot));
    }
    const lease = from.leaseAt(slot);
    if (lease !== "") this.leases[at] = lease;
    this.sequences ??= [];
    this.sequences.push(from.sequenceAt(slot));
    if (from.refAt(slot) !== 0) this.store(at, from.refAt(slot), from.storedLengthAt(slot));
    this.tally(at);
    this.count = at + 1;
  }

  /** Releases unused memory of a full segment. */
  trim(): void {
    const { byteLength, count } = this;
    if (byteLength < this.bytes.length * 0.9) this.bytes = copyOf(this.bytes, byteLength);
    if (count < this.revisions.length * 0.9) this.resize(count);
  }

  private link(slot: number, previous: number, jump: number, depth: number): void {
    this.ancestry ??= new Float64Array(this.revisions.length * ANCESTRY);
    this.ancestry[slot * ANCESTRY + PREVIOUS] = previous;
    this.ancestry[slot * ANCESTRY + JUMP] = jump;
    this.ancestry[slot * ANCESTRY + DEPTH] = depth;
  }

  private store(slot: number, ref: ValueRef, length: number): void {
    this.stored ??= new Float64Array(this.revisions.length * STORED);
    this.stored[slot * STORED + REF] = ref;
    this.stored[slot * STORED + LENGTH] = length;
  }

  /** Adds a new slot to the totals. */
  private tally(slot: number): void {
    this.storedBytes += this.storedLengthAt(slot);
    if (this.versionAt(slot) === 0 || !this.isNewestAt(slot, Infinity)) this.tallySuperseded(slot);
  }

  private tallySuperseded(slot: number): void {
    this.superseded++;
    this.supersededBytes += this.storedLengthAt(slot);
    this.supersededFootprint += SLOT_BYTES + this.startOf(slot + 1) - this.startOf(slot);
  }

  private makeRoom(slot: number, byteLength: number): void {
    if (slot === this.revisions.length) this.resize(Math.max(slot * 2, 16));
    if (byteLength > this.bytes.length) {
      this.bytes = copyOf(this.bytes, Math.max(this.bytes.length * 2, byteLength));
    }
  }

  private resize(slots: number): void {
    this.revisions = resized(this.revisions, new Float64Array(slots));
    this.numbers = resized(this.numbers, new Uint32Array(slots * NUMBERS));
    this.ancestry &&= resized(this.ancestry, new Float64Array(slots * ANCESTRY));
    this.stored &&= resized(this.stored, new Float64Array(slots * STORED));
    this.history &&= resized(this.history, new Float64Array(slots * HISTORY));
  }

  private openHistory(): Float64Array {
    if (this.history !== undefined) return this.history;
    const history = new Float64Array(this.revisions.length * HISTORY);
    for (let slot = 0; slot < this.count; slot++) this.startHistory(history, slot);
    this.history = history;
    return history;
  }

  /** Fills in a slot's history columns for a put that is the only change to its key. */
  private startHistory(history: Float64Array, slot: number): void {
    history[slot * HISTORY + CREATE] = this.revisions[slot]!;
    history[slot * HISTORY + VERSION] = 1;
  }
}

/** Copies a buffer into a newly allocated one of another length. */
function copyOf(from: Buffer, byteLength: number): Buffer {
  const copy = Buffer.alloc(byteLength);
  from.copy(copy);
  return copy;
}

/** Copies as many numbers as fit. */
function resized<Numbers extends Float64Array | Uint32Array>(from: Numbers, into: Numbers): Numbers {
  into.set(from.subarray(0, into.length));
  return into;
}
