/**
 * Changes, which are the mesh's deltas (Almeida, Shoker and Baquero, _Delta state replicated data types_, 2018, §7).
 *
 * All four data types are maps from keys to entries, and each entry carries the dot of the write that made it. A change
 * concerns one key. It removes the entries that its writer had seen there, and may add one, so concurrent writes stay
 * side by side.
 *
 * - A set has a key for each element, and an add wins over a concurrent delete.
 * - A register has one key, whose entries are the siblings of a dotted version vector.
 * - A counter has one key. The first increment creates an entry, and later ones add to it (`shares.ts`). There are
 *   several entries only if members created the counter concurrently.
 * - A presence has one entry per key and actor. The entry counts only while that actor is a member.
 *
 * Any entry may have an expiry time, after which each replica removes it on its own (`expiry.ts`).
 */

import type { Dot } from "@quorate/clocks";

const LETTERS = { counter: "c", set: "s", register: "r", presence: "p" } as const;

export type DataType = keyof typeof LETTERS;

export const DATA_TYPES: readonly DataType[] = ["counter", "set", "register", "presence"];

/** The id of one counter, set, register or presence: a letter for its type, followed by its name. */
export type Collection = string;

export function collectionOf(type: DataType, name: string): Collection {
  return LETTERS[type] + name;
}

export function typeOf(collection: Collection): DataType | undefined {
  return DATA_TYPES.find((type) => collection.startsWith(LETTERS[type]));
}

export function nameOf(collection: Collection): string {
  return collection.slice(1);
}

export function isOfType(collection: Collection, type: DataType): boolean {
  return collection[0] === LETTERS[type];
}

/** The `expiresMs` of an entry that has no time to live. */
export const NEVER = 0;

export interface Write {
  readonly collection: Collection;
  readonly key: string;
  /** The new value as JSON text, or `undefined` to delete the key. */
  readonly value: string | undefined;
  /** The time of day at which the new value expires, in milliseconds since 1970. By default it never does. */
  readonly expiresMs?: number;
}

export interface Increment {
  readonly collection: Collection;
  readonly amount: number;
  /** The writer's time of day. The increment is not added to an entry that has expired by then. */
  readonly nowMs?: number;
  /** The expiry time for the counter, which is used only if the counter does not have one yet. */
  readonly expiresMs?: number;
}

/** One value of a key, and the write that made it. */
export interface Entry {
  readonly dot: Dot;
  readonly value: string;
  readonly expiresMs: number;
}

export interface Change extends Write {
  readonly dot: Dot;
  readonly expiresMs: number;
  /** The dots of the key's entries that this write replaces. */
  readonly removes: readonly Dot[];
  /** For an increment of an existing counter, the entry to which `value` is added. Such a change makes no new entry. */
  readonly target: Dot | undefined;
}

export function hasExpired({ expiresMs }: Pick<Entry, "expiresMs">, nowMs: number): boolean {
  return expiresMs !== NEVER && expiresMs <= nowMs;
}

export function sameDot(a: Dot, b: Dot): boolean {
  return a.counter === b.counter && a.actor === b.actor;
}

/** Estimates a write's encoded size in bytes. */
export function bytesOf({ collection, key, value }: Write): number {
  return 40 + collection.length + key.length + (value?.length ?? 0);
}

/** Divides writes into runs of about `bytes` each. */
export function* batches<T extends Write>(writes: readonly T[], bytes: number): Generator<T[]> {
  let start = 0;
  let size = 0;
  for (const [at, write] of writes.entries()) {
    size += bytesOf(write);
    if (size < bytes && at < writes.length - 1) continue;
    yield writes.slice(start, at + 1);
    start = at + 1;
    size = 0;
  }
}
