/**
 * The format of a state machine's snapshot: a header, rows, and a trailer with a checksum. The state machine writes
 * and reads only the bodies.
 *
 * Each item is its length (four bytes, lowest first), its kind and its body. Items may span several pieces. The
 * format is stored on disks, so kinds 0, 1 and 4 never change.
 */

import { crc32c, MalformedInput, Reader, uint, Writer } from "@quorate/kernel";

import type { Values } from "../values/values.ts";
import type { SnapshotSink, SnapshotSource } from "./state-machine.ts";

/** Maximum size of a piece. */
const PIECE_BYTES = 256 << 10;
/** Maximum length of an item. */
const ITEM_BYTES = 1 << 30;

/** The kind of snapshot item that readers may skip. Its body can hold data that earlier releases do not need. */
export const PADDING = 0;

/** The error for a row that a state machine cannot read: its kind is either retired, or newer than this release. */
export function unknownRow(kind: number): MalformedInput {
  return new MalformedInput(
    `the snapshot has a row of kind ${kind}, which this release cannot read: run the release that wrote it`,
  );
}
const HEADER = 1;
const END = 4;

/** Writes the content of a snapshot. */
export interface RowSource {
  /** Version of the rows. Readers reject other versions. */
  readonly format: number;
  writeHeader(writer: Writer): void;
  /**
   * Writes the next row's body and returns its kind, or `undefined` after the last row. If the search for a row takes
   * too long, returns {@link PADDING} to continue in a later step.
   */
  writeRow(writer: Writer): number | undefined;
  /** Writes totals that the reader can verify. */
  writeEnd(writer: Writer): void;
  /** Releases the snapshot. */
  close(): void;
}

/** Reads the content of a snapshot. Methods throw MalformedInput for invalid bodies. */
export interface RowSink {
  readonly format: number;
  /** See {@link SnapshotSink.values}. */
  readonly values?: Values;
  readHeader(reader: Reader): void;
  readRow(kind: number, reader: Reader): void;
  readPadding?(reader: Reader): void;
  readEnd(reader: Reader): void;
}

/** Cuts the rows of a snapshot into pieces. */
export class RowSnapshotSource implements SnapshotSource {
  private readonly rows: RowSource;
  /** Buffer of encoded items. The bytes before `taken` were already returned as pieces. */
  private readonly writer: Writer = new Writer();
  private taken = 0;
  /** Checksum of all items written, without the trailer. */
  private checksum = 0;
  private isEnded = false;
  private isClosed = false;

  constructor(rows: RowSource) {
    this.rows = rows;
    const start = this.open();
    uint.write(this.writer, rows.format);
    rows.writeHeader(this.writer);
    this.finishItem(start, HEADER);
    this.checksum = crc32c(this.writer.view());
  }

  next(): Uint8Array | undefined {
    const { writer } = this;
    if (writer.length - this.taken < PIECE_BYTES && !this.isEnded) this.fill();
    const end = Math.min(this.taken + PIECE_BYTES, writer.length);
    if (end === this.taken) return undefined;
    const piece = writer.bytes.slice(this.taken, end);
    this.taken = end;
    return piece;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.rows.close();
  }

  /** Writes items until there is a complete piece. */
  private fill(): void {
    const { writer, rows } = this;
    writer.bytes.copyWithin(0, this.taken, writer.length);
    writer.length -= this.taken;
    this.taken = 0;
    const first = writer.length;
    let start: number;
    let kind: number;
    do {
      start = this.open();
      kind = rows.writeRow(writer) ?? END;
      this.finishItem(start, kind);
    } while (kind !== PADDING && kind !== END && writer.length < PIECE_BYTES);
    this.isEnded = kind === END;
    // Checksum all new rows in one call, because each call has a fixed cost.
    this.checksum = crc32c(writer.bytes, first, this.isEnded ? start : writer.length, this.checksum);
    if (!this.isEnded) return;
    rows.writeEnd(writer);
    uint.write(writer, this.checksum);
    this.finishItem(start, END);
  }

  /** Reserves space for the length and the kind of an item. Returns its start. */
  private open(): number {
    const { writer } = this;
    const start = writer.length;
    writer.reserve(5);
    writer.length += 5;
    return start;
  }

  private finishItem(start: number, kind: number): void {
    const { bytes, length } = this.writer;
    const size = length - start - 4;
    for (let at = 0; at < 4; at++) bytes[start + at] = size >>> (8 * at);
    bytes[start + 4] = kind;
  }
}

/** Reassembles the rows of a snapshot from its pieces. */
export class RowSnapshotSink<Rows extends RowSink> implements SnapshotSink {
  readonly rows: Rows;
  /** Buffers the beginning of an item whose remaining bytes are in a later piece of the snapshot. */
  private readonly input: Writer = new Writer();
  /** Running checksum of the items that have been read so far, not including the snapshot's trailer. */
  private checksum = 0;
  private isBegun = false;
  private isEnded = false;

  constructor(rows: Rows) {
    this.rows = rows;
  }

  get values(): Values | undefined {
    return this.rows.values;
  }

  write(piece: Uint8Array): void {
    const { input } = this;
    input.raw(piece);
    let start = 0;
    while (input.length - start >= 5) {
      const { bytes } = input;
      const size = bytes[start]! | (bytes[start + 1]! << 8) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 24);
      if (size < 1 || size > ITEM_BYTES) throw new MalformedInput("an item in the snapshot has an impossible length");
      const end = start + 4 + size;
      if (end > input.length) break;
      const kind = bytes[start + 4]!;
      if (kind === END) this.checksum = crc32c(bytes, 0, start, this.checksum);
      this.readItem(kind, new Reader(bytes.subarray(start + 5, end)));
      start = end;
    }
    if (!this.isEnded) this.checksum = crc32c(input.bytes, 0, start, this.checksum);
    input.bytes.copyWithin(0, start, input.length);
    input.length -= start;
  }

  finish(): void {
    if (!this.isEnded || this.input.length > 0) throw new MalformedInput("the snapshot ends early");
  }

  /**
   * Decodes one item.
   * @param reader - Reads the item's body. Its buffer is reused, so the bytes must not be kept.
   */
  private readItem(kind: number, reader: Reader): void {
    if (this.isEnded) throw new MalformedInput("the snapshot has extra data after its end");
    if ((kind === HEADER) === this.isBegun) {
      throw new MalformedInput(this.isBegun ? "a second header" : "the snapshot has no header");
    }
    if (kind === HEADER) {
      this.isBegun = true;
      if (uint.read(reader) !== this.rows.format) {
        throw new MalformedInput("the snapshot was written by a release with a different format");
      }
      this.rows.readHeader(reader);
    } else if (kind === END) {
      this.rows.readEnd(reader);
      if (uint.read(reader) !== this.checksum) throw new MalformedInput("the checksum is wrong");
      this.isEnded = true;
    } else if (kind === PADDING) this.rows.readPadding?.(reader);
    else this.rows.readRow(kind, reader);
  }
}
