/**
 * How a state's large values appear in its snapshot. They precede all other pieces, so a state machine writes only
 * references, which stay the same at the receiver. The first byte of each such piece is its kind:
 *
 * - `BYTES`: parts of values in ascending order, each with the value's reference, its length, and some bytes.
 * - `LOST`: the reference and label of a value that the sender cannot read. The receiver fetches it from any member.
 * - `STORED`: replaces those two kinds in a node's own write-ahead log. It has the name of the file that holds the
 *   values, and some of their references.
 * - `LIVE`: the highest reference so far, and the references that the state contains. All other values are deleted.
 *
 * The kinds are odd. The next piece starts with a positive `int`, whose first byte is even, so the two cannot be
 * confused.
 */

import { bytes, demand, int, Reader, text, uint, Writer } from "@quorate/kernel";

import type { SnapshotSource } from "../replica/state-machine.ts";
import type { RefList } from "./ref-list.ts";
import type { ValueRef } from "./value-disk.ts";
import type { Hold, Values } from "./values.ts";

/**
 * Says which large values a snapshot leaves out. A number omits all values with references up to that number.
 * `"stored"` omits all values that are already in a file, which is what a checkpoint needs.
 */
export type Omitted = ValueRef | "stored";

/**
 * Decides what a snapshot does about a value that cannot be read.
 * - A string makes the snapshot record the value as lost, with that string as its label. Use "" if nobody will miss the
 *   value.
 * - Undefined makes the snapshot wait for a repair: `next` returns an empty piece, and tries the value again at its
 *   next call.
 */
export type OnLost = (ref: ValueRef, values: Values) => string | undefined;

const BYTES = 1;
const STORED = 3;
const LIVE = 5;
const LOST = 7;

const PIECE_BYTES = 256 << 10;
const PIECE_REFS = 32_768;
/** Values are read ahead in groups of this many. */
const AHEAD_REFS = 256;
const MAX_VALUE_BYTES = 1 << 30;

/**
 * Whether a snapshot piece holds large values or their references. Such pieces come first in a snapshot. Do not call
 * this after it has returned false, because later pieces may start with any byte.
 */
export function isValuePiece(piece: Uint8Array): boolean {
  return (piece[0] ?? 0) % 2 === 1;
}

/**
 * If this snapshot piece records that a value is lost, returns the value's label. Returns "" for other pieces, and for
 * a lost value that nobody will miss.
 */
export function omittedBy(piece: Uint8Array): string {
  if (piece[0] !== LOST) return "";
  const reader = new Reader(piece.subarray(1));
  uint.read(reader);
  return text.read(reader);
}

/** Encodes the values of a reference list as snapshot pieces. The list may change while it is being read. */
export class ValueReader {
  readonly values: Values;
  /** The reference of the value that is being read, or was read last. */
  lastRef: ValueRef;
  private readonly refs: RefList;
  private value: Uint8Array = new Uint8Array(0);
  /** Bytes of `value` that were returned. */
  private offset = 0;
  private isPeeked = false;
  private valuesRead = 0;
  private readonly onLost: OnLost | undefined;

  constructor(values: Values, refs: RefList, after: ValueRef = 0, onLost?: OnLost) {
    this.onLost = onLost;
    this.values = values;
    this.refs = refs;
    this.lastRef = after;
  }

  /** The next piece; undefined if the list has no further value now. */
  next(): Uint8Array | undefined {
    if (this.offset === this.value.length && !this.advance()) return this.lostPiece();
    const writer = new Writer();
    writer.reserve(PIECE_BYTES + 32);
    writer.byte(BYTES);
    do {
      const part = this.value.subarray(this.offset, this.offset + PIECE_BYTES - writer.length);
      this.offset += part.length;
      uint.write(writer, this.lastRef);
      uint.write(writer, this.value.length);
      bytes.write(writer, part);
    } while (writer.length < PIECE_BYTES && this.advance());
    // If only part of the value fits in this piece, copy the value. Bytes from `peek` are valid only during this step.
    if (this.offset < this.value.length && this.isPeeked) this.value = this.value.slice();
    this.isPeeked = false;
    return writer.length < PIECE_BYTES ? writer.finish() : writer.view();
  }

  /** Moves to the next value. Returns false if there is none, or if it is lost. */
  private advance(): boolean {
    const [ref] = this.refs.after(this.lastRef, 1);
    if (ref === undefined) return false;
    if (this.valuesRead++ % AHEAD_REFS === 0) {
      void this.values.file?.prefetch(this.refs.after(ref, 2 * AHEAD_REFS).slice(AHEAD_REFS - 1));
    }
    const value = this.values.tryPeek(ref);
    if (value === undefined) return false;
    this.value = value;
    this.isPeeked = true;
    this.offset = 0;
    this.lastRef = ref;
    return true;
  }

  /**
   * Returns the snapshot piece which records that the next value is lost. Returns undefined if there is no next value.
   */
  private lostPiece(): Uint8Array | undefined {
    const [ref] = this.refs.after(this.lastRef, 1);
    if (ref === undefined) return undefined;
    const label = (this.onLost ?? afterRepair)(ref, this.values);
    if (label === undefined) return new Uint8Array(0);
    this.lastRef = ref;
    const writer = new Writer();
    writer.byte(LOST);
    uint.write(writer, ref);
    text.write(writer, label);
    return writer.finish();
  }
}

/** Produces the snapshot pieces for a state's large values, as they were when this object was created. */
export class ValueSource implements SnapshotSource {
  private readonly values: Values;
  private readonly lastRef: ValueRef;
  private readonly live: RefList;
  private readonly hold: Hold | undefined;
  private readonly reader: ValueReader | undefined;
  /**
   * Used only if this snapshot is a checkpoint that refers to a value file. `generation` marks the checkpoint's
   * beginning. Values that were released before then may be deleted once the checkpoint is complete. `garbage` holds
   * the references of released values that the snapshot has yet to list.
   */
  readonly generation: number = 0;
  private readonly garbage: ValueRef[] = [];
  private isNamed = true;
  /**
   * The last reference that the snapshot has listed as being in use (in a `LIVE` piece). Undefined before the first
   * such piece.
   */
  private listed: ValueRef | undefined;

  constructor(values: Values, after: Omitted, onLost?: OnLost) {
    this.values = values;
    this.lastRef = values.lastRef;
    this.live = values.live.copy();
    if (after === "stored" && values.file !== undefined) {
      const { generation, garbage } = values.beginCheckpoint();
      this.generation = generation;
      this.garbage = garbage.flat();
      this.isNamed = false;
      return;
    }
    this.hold = values.hold();
    this.reader = new ValueReader(
      values,
      this.live,
      after === "stored" ? 0 : after,
      after === "stored" ? atOnce : onLost,
    );
    // The snapshot normally ends its values with a list of those still in use, and the receiver deletes the rest. If
    // none is in use and none was sent, there is nothing to delete, so leave the list out.
    if (values.count === 0 && this.reader.lastRef === 0) this.listed = 0;
  }

  /** Whether all values that this snapshot refers to are durable in the value file. If not, they will be soon. */
  sync(): boolean {
    return this.reader !== undefined || this.values.file!.sync(this.lastRef);
  }

  next(): Uint8Array | undefined {
    if (!this.isNamed || this.garbage.length > 0) {
      this.isNamed = true;
      return storedPiece(this.values.file!.name, this.garbage.splice(-PIECE_REFS));
    }
    const piece = this.reader?.next();
    if (piece !== undefined) return piece;
    this.close();
    const refs = this.live.after(this.listed ?? 0, PIECE_REFS);
    if (refs.length === 0 && this.listed !== undefined) return undefined;
    this.listed = refs.at(-1) ?? 0;
    const writer = new Writer();
    writer.byte(LIVE);
    uint.write(writer, this.lastRef);
    return withRefs(writer, refs);
  }

  close(): void {
    this.hold?.end();
  }
}

/** Writes the values in the pieces of a snapshot to an empty state. Methods throw MalformedInput for invalid pieces. */
export class ValueSink {
  private readonly values: Values;
  /**
   * References of the values that have been written to disk, including those written before the node's last restart.
   */
  private stored: ValueRef[] = [];
  /** The highest reference that the state has ever used. `lastLive` is the highest one that it still contains. */
  private lastRef: ValueRef = 0;
  private lastLive: ValueRef = 0;
  /** The parts received so far of a value that spans several pieces. */
  private readonly parts: Writer = new Writer();
  /** Whether the snapshot referred to values in a file on this node, instead of containing their bytes. */
  refersToFile = false;

  constructor(values: Values) {
    this.values = values;
  }

  /**
   * Stores a piece's values, and returns what the node should persist in its write-ahead log for this piece.
   * @param isOwn - Whether the piece was recovered from that log.
   */
  write(piece: Uint8Array, isOwn: boolean): Uint8Array {
    const reader = new Reader(piece);
    const kind = reader.byte();
    if (kind === BYTES || kind === LOST) {
      demand(!this.refersToFile && this.lastRef === 0, "a value follows the list of values");
      const before = this.stored.length;
      if (kind === LOST) this.readLost(reader);
      while (reader.left > 0) this.readPart(reader);
      const { file } = this.values;
      return file === undefined ? piece : storedPiece(file.name, this.stored.slice(before));
    }
    if (kind === LIVE) this.readLive(reader);
    else {
      demand(kind === STORED && isOwn, "a piece about values has an unknown kind");
      this.refersToFile = true;
      this.values.open(text.read(reader));
      for (const ref of readRefs(reader)) this.stored.push(ref);
    }
    return piece;
  }

  /** Called after the last snapshot piece that holds large values or their references. */
  finish(): void {
    const { values, lastRef } = this;
    const garbage = this.stored.filter((ref) => !values.live.has(ref));
    if (this.refersToFile) {
      const file = values.file!;
      // Detect a missing or truncated file now. Other damage is found when a value is read.
      for (const ref of values.live.after(file.lastRef, Infinity)) {
        values.lost.add(ref, `value ${ref} is missing`);
      }
      // Drop the values written after the checkpoint. Replaying the log writes them again under new references.
      for (let ref = lastRef + 1; ref <= file.lastRef; ref++) garbage.push(ref);
      values.lastRef = file.lastRef;
    } else {
      const isComplete = this.stored.length - garbage.length === values.count;
      demand(isComplete && this.parts.length === 0, "the snapshot lacks values");
    }
    values.lastRef = Math.max(values.lastRef, lastRef);
    values.discard(garbage);
    this.stored = [];
  }

  private readPart(reader: Reader): void {
    const { parts, values } = this;
    const [ref, length, part] = [uint.read(reader), uint.read(reader), bytes.read(reader)];
    const left = length - parts.length - part.length;
    demand(ref > values.lastRef && left >= 0 && length <= MAX_VALUE_BYTES, "an impossible value");
    if (part.length < length) parts.raw(part);
    if (left > 0) return;
    values.store(ref, part.length < length ? parts.detach(new Uint8Array(0)) : part);
    this.stored.push(ref);
  }

  private readLost(reader: Reader): void {
    const [ref] = [uint.read(reader), text.read(reader)];
    demand(ref > this.values.lastRef && this.parts.length === 0, "an impossible lost value");
    this.values.store(ref, undefined);
    this.stored.push(ref);
  }

  private readLive(reader: Reader): void {
    this.lastRef = uint.read(reader);
    for (const ref of readRefs(reader)) {
      demand(ref > this.lastLive && ref <= this.lastRef, "references ascend");
      this.values.live.push(ref);
      this.lastLive = ref;
    }
  }
}

/**
 * The policy for a snapshot to another member: wait for the repair, and mark a value as lost only after all members
 * were asked for it.
 */
const afterRepair: OnLost = (ref, { lost }) => (lost.isAwaited(ref) ? undefined : "");

/** The policy for a checkpoint: mark a value as lost at once, because a checkpoint cannot wait for other members. */
const atOnce: OnLost = () => "";

function storedPiece(file: string, refs: readonly ValueRef[]): Uint8Array {
  const writer = new Writer();
  writer.byte(STORED);
  text.write(writer, file);
  return withRefs(writer, refs);
}

/** Appends delta-encoded references to a piece, and returns the piece. */
function withRefs(writer: Writer, refs: readonly ValueRef[]): Uint8Array {
  refs.forEach((ref, index) => int.write(writer, ref - (refs[index - 1] ?? 0)));
  return writer.finish();
}

function readRefs(reader: Reader): ValueRef[] {
  const refs: ValueRef[] = [];
  while (reader.left > 0) refs.push((refs.at(-1) ?? 0) + int.read(reader));
  return refs;
}
