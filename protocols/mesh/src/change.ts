/**
 * Changes: the deltas of the mesh (Almeida, Shoker and Baquero, _Delta state replicated data types_, 2018, §7).
 *
 * All four types are maps from keys to entries, and each entry has the dot of its write. A change removes the entries
 * of one key that its writer had, and may add one. So concurrent writes stay side by side:
 *
 * - a set has a key for each element, and an add wins over a concurrent delete;
 * - a register has one key, and its entries are the siblings of a dotted version vector;
 * - a counter has one key, with one entry per actor: the sum of that actor's increments;
 * - a presence has one entry per key and actor, which counts while the actor is a member.
 */

import type { Dot } from "@quorate/clocks";

const LETTERS = { counter: "c", set: "s", register: "r", presence: "p" } as const;

export type DataType = keyof typeof LETTERS;

export const DATA_TYPES: readonly DataType[] = ["counter", "set", "register", "presence"];

/** A named value of one type: the letter of the type, then the name. */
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
  /** JSON text; `undefined` deletes. */
  readonly value: string | undefined;
}

export interface Entry extends Write {
  readonly dot: Dot;
  readonly value: string;
}

export interface Change extends Write {
  readonly dot: Dot;
  /** The entries of the key that the write replaced. */
  readonly removes: readonly Dot[];
}

export function sameDot(a: Dot, b: Dot): boolean {
  return a.counter === b.counter && a.actor === b.actor;
}

/** About the length of the encoding. */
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
