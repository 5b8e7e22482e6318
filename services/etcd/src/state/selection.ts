/**
 * The key-value pairs of a result. If there are few, they are copied into the result. If there are many, they are only
 * measured, and read later while they are sent. So a response of any size needs little memory, and a member that
 * applies a command without having to respond reads no such values.
 */

import { ValueLost, type Work } from "@quorate/consensus";
import { Writer } from "@quorate/kernel";

import type { KeyValue } from "../wire/kv.ts";
import { fieldLength, pairLength } from "../wire/kv-codecs.ts";
import { writeBytes, writeId, writeInt, writeVarint } from "../wire/proto.ts";
import type { Keyspace } from "./keyspace.ts";
import type { LogPosition } from "./log.ts";
import { STEP_COST } from "./segment.ts";
import type { Stepwise } from "./view.ts";
import type { Pause } from "./walk.ts";

export type KeyValues = readonly KeyValue[] | Selection;

/**
 * The items of a large result, in pages. Each page takes one step of work to read, and a `Pause` stands between steps.
 */
export type Pages<T> = Iterable<readonly T[] | Pause>;

/** Estimated memory of a pair in bytes, besides its key and value. */
const PAIR_BYTES = 128;
/** A large result is read in pages of key-value pairs. This is the memory of one page. */
const PAGE_BYTES = 256 << 10;
/**
 * Read-ahead limits. The large values of several pages are loaded from disk together, up to this many bytes or pairs.
 */
const AHEAD_BYTES = 4 << 20;
const AHEAD_PAIRS = 4096;

/** Holds the page that {@link Selection.encoded} has yielded last. */
const pageWriter = new Writer();

/**
 * Tracks how many more key-value pairs one request may copy into its result. A result that needs more becomes a {@link
 * Selection}, whose pairs are read only while they are sent.
 */
export class CopyBudget {
  private bytes: number = PAGE_BYTES;
  private cost: number = STEP_COST;

  /** Counts a key-value pair against the request's limit for copied pairs, and returns whether the pair still fits. */
  take({ segment, slot }: LogPosition, keysOnly: boolean): boolean {
    this.bytes -= PAIR_BYTES + segment.keyLengthAt(slot);
    if (!keysOnly) {
      this.bytes -= segment.valueLengthAt(slot);
      this.cost -= segment.readCostAt(slot);
    }
    return this.bytes >= 0 && this.cost >= 0;
  }
}

export interface Source {
  readonly keyspace: Keyspace;
  /**
   * Iterates over the positions of the result's key-value pairs in the history. Every call must yield the same
   * positions.
   */
  readonly places: () => Stepwise<LogPosition>;
  readonly keysOnly: boolean;
}

/**
 * A large result whose key-value pairs are read from the store only on demand. The next command may compact them away.
 * To read them after that, the caller must take a `Pin` before that command is applied.
 */
export class Selection {
  readonly length: number;
  /** Encoded length of the pairs as a repeated field of a response. */
  readonly byteLength: number;
  private readonly source: Source;

  constructor(source: Source, length: number, byteLength: number) {
    this.source = source;
    this.length = length;
    this.byteLength = byteLength;
  }

  /** Reads all pairs in one step. */
  list(): readonly KeyValue[] {
    const { keyspace, keysOnly } = this.source;
    const places = [...this.places()].filter((place) => place !== undefined);
    return places.map((place) => keyspace.keyValueAt(place, keysOnly));
  }

  /**
   * Reads the pairs in pages, and yields each page encoded as a repeated protobuf field with this tag. The caller must
   * use or copy a page before any other response takes a step, because all selections share one buffer.
   * @throws ValueLost if a value is damaged and cannot be repaired.
   */
  *encoded(tag: number): Generator<Uint8Array | Pause, void> {
    const { keyspace, keysOnly } = this.source;
    const valueBytes = ({ segment, slot }: LogPosition): number => (keysOnly ? 0 : segment.valueLengthAt(slot));
    for (const pages of batchesOf(this.source.places(), valueBytes, this.length)) {
      yield pages === undefined || keysOnly ? undefined : keyspace.pageIn(pages);
      for (const page of pages ?? []) {
        try {
          this.encode(tag, page);
        } catch (error) {
          if (!(error instanceof ValueLost)) throw error;
          // A value turned out to be damaged, which is too rare to check for in advance. `readAhead` waits for its
          // repair.
          yield keyspace.readAhead(page);
          this.encode(tag, page);
        }
        yield pageWriter.view();
      }
    }
  }

  /**
   * Encodes a page straight from the change log, as `writeKeyValueField` would. An object and a string for each pair
   * would cost more than the encoding itself.
   */
  private encode(tag: number, page: readonly LogPosition[]): void {
    const { keyspace, keysOnly } = this.source;
    // A long list bypasses the cache of values, because it would only displace the values that are read often.
    const isLong = this.byteLength > PAGE_BYTES;
    const writer = pageWriter;
    writer.length = 0;
    for (const place of page) {
      const { segment, slot } = place;
      writer.byte(tag);
      writeVarint(writer, lengthAt(place, keysOnly));
      if (segment.keyLengthAt(slot) > 0) {
        writer.byte(0x0a);
        writeVarint(writer, segment.keyLengthAt(slot));
        segment.writeKeyAt(slot, writer);
      }
      writeInt(writer, 0x10, segment.createAt(slot));
      writeInt(writer, 0x18, segment.modAt(slot));
      writeInt(writer, 0x20, segment.versionAt(slot));
      if (!keysOnly) {
        writeBytes(writer, 0x2a, isLong ? keyspace.peekValueAt(place) : keyspace.valueAt(place));
      }
      writeId(writer, 0x30, segment.leaseAt(slot));
    }
  }

  private *places(): Stepwise<LogPosition> {
    let left = this.length;
    for (const place of this.source.places()) {
      yield place;
      if (place !== undefined && --left === 0) return;
    }
  }
}

/**
 * Reads changes in pages, none of which is empty.
 * @param valuesOf - Returns the changes whose values `read` needs for a given change, so that they can be loaded ahead.
 */
export function* pagesOf<T>(
  keyspace: Keyspace,
  changes: Stepwise<LogPosition>,
  valuesOf: (place: LogPosition) => readonly LogPosition[],
  read: (place: LogPosition) => T,
): Pages<T> {
  const valueBytes = (place: LogPosition): number =>
    valuesOf(place).reduce((sum, { segment, slot }) => sum + segment.valueLengthAt(slot), 0);
  for (const pages of batchesOf(changes, valueBytes)) {
    yield pages && keyspace.readAhead(pages.flat().flatMap(valuesOf));
    for (const page of pages ?? []) yield page.map(read);
  }
}

/**
 * Divides changes into pages, and yields them in batches whose values are loaded from disk together.
 * @param valueBytes - Returns the size of the values that will be read for a change.
 * @param limit - Changes beyond this number are left out.
 */
function* batchesOf(
  changes: Stepwise<LogPosition>,
  valueBytes: (place: LogPosition) => number,
  limit: number = Infinity,
): Stepwise<readonly (readonly LogPosition[])[]> {
  let pages: LogPosition[][] = [];
  let page: LogPosition[] = [];
  let [bytes, pairs, pageEnd, left] = [0, 0, 0, limit];
  for (const place of changes) {
    if (place === undefined) {
      yield undefined;
      continue;
    }
    if (bytes >= pageEnd) {
      pages.push((page = []));
      pageEnd = bytes + PAGE_BYTES;
    }
    page.push(place);
    if (--left === 0) break;
    bytes += PAIR_BYTES + place.segment.keyLengthAt(place.slot) + valueBytes(place);
    if (++pairs < AHEAD_PAIRS && bytes < AHEAD_BYTES) continue;
    yield pages;
    [pages, bytes, pairs, pageEnd] = [[], 0, 0, 0];
  }
  yield pages;
}

/** Selects the first `limit` pairs of a source, and reports whether it has more. */
export function* select(
  source: Source,
  limit: number,
  budget: CopyBudget,
): Work<{ readonly kvs: KeyValues; readonly more: boolean }> {
  const { keyspace, keysOnly } = source;
  const fitting: LogPosition[] = [];
  let [length, byteLength, more] = [0, 0, false];
  for (const place of source.places()) {
    if (place === undefined) {
      yield;
      continue;
    }
    more = length === limit;
    if (more) break;
    if (length++ === fitting.length && budget.take(place, keysOnly)) fitting.push(place);
    byteLength += fieldLength(lengthAt(place, keysOnly));
  }
  if (fitting.length < length) return { kvs: new Selection(source, length, byteLength), more };
  return { kvs: fitting.map((place) => keyspace.keyValueAt(place, keysOnly)), more };
}

/** Selects a single pair. It is copied if it fits into `budget`, and otherwise returned as a {@link Selection}. */
export function selectOne(keyspace: Keyspace, put: LogPosition, keysOnly: boolean, budget: CopyBudget): KeyValues {
  if (budget.take(put, keysOnly)) return [keyspace.keyValueAt(put, keysOnly)];
  const source = { keyspace, places: () => [put], keysOnly };
  return new Selection(source, 1, fieldLength(lengthAt(put, keysOnly)));
}

/** Reads all pairs in one step. */
export function listOf(kvs: KeyValues): readonly KeyValue[] {
  return kvs instanceof Selection ? kvs.list() : kvs;
}

/** Computes the encoded length of a change's key-value pair without reading its value. */
export function lengthAt({ segment, slot }: LogPosition, keysOnly: boolean = false): number {
  return pairLength(
    segment.keyLengthAt(slot),
    segment.createAt(slot),
    segment.modAt(slot),
    segment.versionAt(slot),
    keysOnly ? 0 : segment.valueLengthAt(slot),
    segment.leaseAt(slot),
  );
}
