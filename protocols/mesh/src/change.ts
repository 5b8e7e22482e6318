/**
 * Changes, which are the mesh's deltas (Almeida, Shoker and Baquero, _Delta state replicated data types_, 2018, §7).
 *
 * All four data types are maps from keys to entries, and each entry carries the dot of the write that made it. A change
 * concerns one key. It removes the entries that its writer had seen there, and may add one, so concurrent writes stay
 * side by side.
 *
 * - A set has a key for each element, and an add wins over a concurrent delete.
 * - A register has one key, whose entries are the siblings of a dotted version vector.
 * - A counter has one key with one entry per actor, which holds the sum of that actor's increments.
 * - A presence has one entry per key and actor. The entry counts only while that actor is a member.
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

/** Whether an actor replaces only its own entries in this collection. */
export function isPerActor(collection: Collection): boolean {
  return collection.startsWith(LETTERS.counter) || collection.startsWith(LETTERS.presence);
}

export interface Write {
  readonly collection: Collection;
  readonly key: string;
  /** The new value as JSON text, or `undefined` to delete the key. */
  readonly value: string | undefined;
}

export interface Entry extends Write {
  readonly dot: Dot;
  readonly value: string;
}

export interface Change extends Write {
  readonly dot: Dot;
  /** The dots of the key's entries that this write replaces. */
  readonly removes: readonly Dot[];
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
