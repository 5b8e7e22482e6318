/**
 * The key-value pairs of a result. If there are few, they are copied into the result. If there are many, they are only
 * measured, and read later while they are sent. So a response of any size needs little memory, and a member that
 * applies a command without having to respond reads no such values.
 */

import type { Work } from "@quorate/consensus";

import type { KeyValue } from "../wire/kv.ts";
import { fieldLength, pairLength } from "../wire/kv-codecs.ts";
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

/**
 * Tracks how many more key-value pairs one request may copy into its result. A result that needs more becomes a {@link
 * Selection}, whose pairs are read only while they are sent.
 */
export class Room {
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

  pages(): Pages<KeyValue> {
    const { keyspace, keysOnly } = this.source;
    const read = (place: LogPosition): KeyValue => keyspace.keyValueAt(place, keysOnly);
    return pagesOf(keyspace, this.places(), (place) => (keysOnly ? [] : [place]), read);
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
  let pages: LogPosition[][] = [];
  let [bytes, pairs, pageEnd] = [0, 0, 0];
  function* flush(): Pages<T> {
    yield keyspace.readAhead(pages.flat().flatMap(valuesOf));
    for (const page of pages) yield page.map(read);
    [pages, bytes, pairs, pageEnd] = [[], 0, 0, 0];
  }
  for (const place of changes) {
    if (place === undefined) {
      yield undefined;
      continue;
    }
    if (bytes >= pageEnd) {
      pages.push([]);
      pageEnd = bytes + PAGE_BYTES;
    }
    pages.at(-1)!.push(place);
    bytes += PAIR_BYTES + place.segment.keyLengthAt(place.slot);
    for (const { segment, slot } of valuesOf(place)) bytes += segment.valueLengthAt(slot);
    if (++pairs === AHEAD_PAIRS || bytes >= AHEAD_BYTES) yield* flush();
  }
  yield* flush();
}

/** Selects the first `limit` pairs of a source, and reports whether it has more. */
export function* select(
  source: Source,
  limit: number,
  room: Room,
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
    if (length++ === fitting.length && room.take(place, keysOnly)) fitting.push(place);
    byteLength += fieldLength(lengthAt(place, keysOnly));
  }
  if (fitting.length < length) return { kvs: new Selection(source, length, byteLength), more };
  return { kvs: fitting.map((place) => keyspace.keyValueAt(place, keysOnly)), more };
}

/** Selects a single pair. It is copied if it fits into `room`, and otherwise returned as a {@link Selection}. */
export function selectOne(
  keyspace: Keyspace,
  put: LogPosition,
  keysOnly: boolean,
  room: Room,
): KeyValues {
  if (room.take(put, keysOnly)) return [keyspace.keyValueAt(put, keysOnly)];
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
