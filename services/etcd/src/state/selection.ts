/**
 * The key-value pairs of a result. Few are copied into the result. Many are only measured, and read again while they are
 * sent: a response of any size needs little memory, and a member that does not respond reads no values.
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

/** The items of a large result in pages, each of which is one step of work, with the pauses between them. */
export type Pages<T> = Iterable<readonly T[] | Pause>;

/** The memory of a pair besides its key and value. */
const PAIR_BYTES = 128;
/** The memory of the pairs that are read at once. */
const PAGE_BYTES = 256 << 10;
/** The values of several pages are loaded together. */
const AHEAD_BYTES = 4 << 20;
const AHEAD_PAIRS = 4096;

/** What the result of one request may still copy. */
export class Room {
  private bytes: number = PAGE_BYTES;
  private cost: number = STEP_COST;

  /** Whether a further pair fits. */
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
  /** The same puts at every call. */
  readonly places: () => Stepwise<LogPosition>;
  readonly keysOnly: boolean;
}

/** Pairs that are still in the store. Readable until the next command, or while a `Pin` from before it exists. */
export class Selection {
  readonly length: number;
  /** Length of the pairs as a repeated field of a response. */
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
 * @param valuesOf - The changes with the values that `read` needs for a change.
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

/** The first `limit` pairs of a source, and whether it has more. */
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

/** As {@link select}, for one pair. */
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

/** The encoded length of the pair of a change, for which its value is not read. */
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
