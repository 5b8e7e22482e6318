/**
 * The memory layout of the mesh's data. All entries of one key are packed into one string, and a counter or a register
 * is just that string in one `Map`. Objects for each key, entry and dot would take six times the memory.
 *
 * Strings are immutable, so a snapshot only copies references, and the same strings are sent to new members and written
 * to disk without being parsed.
 */

import type { Dot } from "@quorate/clocks";
import { demand } from "@quorate/kernel";

import { type Collection, type Entry, isOfType, NEVER } from "./change.ts";
import { PresenceIndex } from "./presence-index.ts";

/**
 * The entries of one key, one on each line: `expiry actor counter value`. Values are JSON, which has no line breaks.
 * The entry that expires first comes first, so that a search for expired entries reads only the first word.
 */
export type Packed = string;

/** Keys with their entries, in one flat list: collection, key, packed entries, collection, key … */
export type Rows = readonly string[];

/** The number of strings that one key takes in {@link Rows}. */
export const ROW = 3;

export class Table {
  /** The estimated encoded size of all rows, in bytes. */
  bytes = 0;
  /** No entry expires before this time. It may be too early, because removing an entry does not raise it. */
  earliestMs: number = Infinity;
  readonly presence: PresenceIndex = new PresenceIndex();
  private readonly collections: Map<Collection, Packed | Map<string, Packed>> = new Map();

  names(): Iterable<Collection> {
    return this.collections.keys();
  }

  has(collection: Collection): boolean {
    return this.collections.has(collection);
  }

  get(collection: Collection, key: string): Packed | undefined {
    const found = this.collections.get(collection);
    return typeof found === "string" ? found : found?.get(key);
  }

  /** The keys of one collection, each with its entries. */
  keys(collection: Collection): ReadonlyMap<string, Packed> {
    const found = this.collections.get(collection);
    return typeof found === "string" ? new Map([["", found]]) : (found ?? new Map());
  }

  /** Replaces the entries of a key. `undefined` removes the key, and with the last key its collection. */
  set(collection: Collection, key: string, packed: Packed | undefined): void {
    const { collections } = this;
    const found = collections.get(collection);
    const before = typeof found === "string" ? found : found?.get(key);
    this.bytes += rowBytes(collection, key, packed) - rowBytes(collection, key, before);
    if (isOfType(collection, "presence")) this.presence.update(collection, key, unpack(before), unpack(packed));
    if (packed === undefined) {
      if (typeof found === "object") found.delete(key);
      if (typeof found !== "object" || found.size === 0) collections.delete(collection);
      return;
    }
    this.earliestMs = Math.min(this.earliestMs, earliestOf(packed));
    if (typeof found === "object") found.set(key, packed);
    else collections.set(collection, hasKeys(collection) ? new Map([[key, packed]]) : packed);
  }

  forEach(visit: (collection: Collection, key: string, packed: Packed) => void): void {
    this.collections.forEach((found, collection) => {
      if (typeof found === "string") visit(collection, "", found);
      else found.forEach((packed, key) => visit(collection, key, packed));
    });
  }
}

export function pack(entries: readonly Entry[]): Packed | undefined {
  if (entries.length === 0) return undefined;
  // `join` makes one flat string, whereas `+` would make a tree that keeps all of its parts in memory.
  return (entries.length === 1 ? entries : entries.toSorted(compareEntries))
    .map(({ dot, value, expiresMs }) => [expiresMs === NEVER ? "" : expiresMs, dot.actor, dot.counter, value].join(" "))
    .join("\n");
}

/** @throws MalformedInput if another member has sent something that {@link pack} did not make. */
export function unpack(packed: Packed | undefined): Entry[] {
  const entries: Entry[] = [];
  if (packed === undefined) return entries;
  for (let start = 0; start < packed.length;) {
    const actorAt = packed.indexOf(" ", start) + 1;
    const counterAt = packed.indexOf(" ", actorAt) + 1;
    const valueAt = packed.indexOf(" ", counterAt) + 1;
    const end = (packed.indexOf("\n", valueAt) + 1 || packed.length + 1) - 1;
    const expiresMs = Number(packed.slice(start, actorAt - 1));
    const counter = Number(packed.slice(counterAt, valueAt - 1));
    const isValid = start < actorAt && actorAt + 1 < counterAt && counterAt < valueAt;
    demand(isValid && Number.isSafeInteger(counter) && counter > 0, "an entry has a dot");
    const dot = { actor: packed.slice(actorAt, counterAt - 1), counter };
    entries.push({ dot, value: packed.slice(valueAt, end), expiresMs });
    start = end + 1;
  }
  return entries;
}

/**
 * Replaces the value of the entry with this dot, or returns `undefined` if there is no such entry. Every member does
 * this for every increment, so it neither parses nor sorts the other entries. It is only for counters, whose values
 * have no spaces and so cannot be mistaken for a dot.
 */
export function withValue(
  packed: Packed,
  { actor, counter }: Dot,
  update: (value: string) => string,
): Packed | undefined {
  const label = ` ${actor} ${counter} `;
  const at = packed.indexOf(label);
  if (at < 0) return undefined;
  const start = at + label.length;
  const end = (packed.indexOf("\n", start) + 1 || packed.length + 1) - 1;
  return [packed.slice(0, start), update(packed.slice(start, end)), packed.slice(end)].join("");
}

/** The time at which the first of these entries expires, or `Infinity`. */
export function earliestOf(packed: Packed): number {
  return packed[0] === " " ? Infinity : Number(packed.slice(0, packed.indexOf(" ")));
}

/** The size of the pieces in which data is sent to a member that lags. One piece takes a few milliseconds to apply. */
export function pieceBytes(bufferBytes: number): number {
  return Math.min(128 << 10, bufferBytes >> 2);
}

/** Returns about `bytes` worth of rows, starting at `offset`. It returns at least one row if any is left. */
export function pieceOf(rows: Rows, offset: number, bytes: number): Rows {
  let end = offset;
  for (let size = 0; end < rows.length && size < bytes; end += ROW) {
    size += rowBytes(rows[end]!, rows[end + 1]!, rows[end + 2]);
  }
  return rows.slice(offset, end);
}

export function bytesOfRows(rows: Rows): number {
  return rows.reduce((sum, text) => sum + 1 + text.length, 0);
}

function rowBytes(collection: Collection, key: string, packed: Packed | undefined): number {
  return packed === undefined ? 0 : ROW + collection.length + key.length + packed.length;
}

function hasKeys(collection: Collection): boolean {
  return isOfType(collection, "set") || isOfType(collection, "presence");
}

function compareEntries(a: Entry, b: Entry): number {
  if (a.expiresMs !== b.expiresMs) return (a.expiresMs || Infinity) - (b.expiresMs || Infinity);
  if (a.dot.actor === b.dot.actor) return a.dot.counter - b.dot.counter;
  return a.dot.actor < b.dot.actor ? -1 : 1;
}
