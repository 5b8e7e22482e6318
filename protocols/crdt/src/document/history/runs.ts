/** The content of a list without its ids, so that it can be compared with a copy that has other ids. */

import { crc32c, utf8 } from "@quorate/kernel";

import { sameBytes } from "../../same-bytes.ts";
import { type Branch, type Sequence } from "../core/branch.ts";
import { NONE } from "../core/items.ts";
import { type Content, isDivisible, joined, STRING, tailOf, TYPE, writeContent } from "../core/content.ts";
import { type Store } from "../core/store.ts";
import { type Value } from "../wire/any.ts";
import { written } from "../wire/encode.ts";
import { halves } from "../wire/wire.ts";

/** A run of content: adjacent characters, adjacent values, or a single unit of any other kind. */
export interface Run {
  readonly kind: number;
  content: Content;
  /** The items from which the content was taken. */
  readonly items: number[];
}

/** A content hash looks at most this many levels deep into nested shared types. */
const HASHED_LEVELS = 16;

/** The items of a list that are not deleted, format marks included. */
export function liveItems(store: Store, list: Sequence | null | undefined): number[] {
  const items: number[] = [];
  for (let item = list?.first ?? NONE; item !== NONE; item = store.next[item]!) {
    if (!store.isDeleted(item)) items.push(item);
  }
  return items;
}

export function runsOf(store: Store, items: readonly number[]): Run[] {
  const runs: Run[] = [];
  for (const item of items) addToRuns(runs, store, item, store.content[item]!);
  return runs;
}

/** Appends the content of an item, or a part of it. */
export function addToRuns(runs: Run[], store: Store, item: number, content: Content): void {
  const kind = store.kind(item);
  const last = runs.at(-1);
  if (last?.kind === kind && isDivisible(kind)) {
    last.content = joined(kind, last.content, content);
    last.items.push(item);
    // `tailOf` makes a copy, which is needed because `joined` changes an array in place.
  } else runs.push({ kind, content: tailOf(kind, content, 0), items: [item] });
}

/** Whether two runs are equal. For shared types, it compares only their kinds and names. */
export function sameRun(one: Run, other: Run): boolean {
  return one.kind === other.kind && sameContent(one.kind, one.content, other.content);
}

/**
 * Returns the lengths of the common prefix and the common suffix of two runs of characters or values. Neither ends
 * inside a surrogate pair.
 */
export function commonEnds(one: Run, other: Run): readonly [start: number, end: number] {
  const [a, b] = [one.content as string | Value[], other.content as string | Value[]];
  const isSame = (at: number): boolean =>
    one.kind === STRING ? a.at(at) === b.at(at) : sameContent(one.kind, [a.at(at)], [b.at(at)]);
  const most = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < most && isSame(start)) start++;
  if (typeof a === "string" && halves(a, start)) start--;
  while (start + end < most && isSame(-1 - end)) end++;
  if (typeof a === "string" && halves(a, a.length - end)) end--;
  return [start, end];
}

/** Hashes a run, including everything nested in it. */
export function contentHash(store: Store, run: Run, levels: number = HASHED_LEVELS): number {
  if (run.kind !== TYPE || levels === 0) return crc32c(encoded(run.kind, run.content));
  return listHash(store, (run.content as Branch).children, shapeHash(store, run, levels), levels);
}

/**
 * Hashes a run's shape, ignoring its characters, values and children. Any two texts have the same shape, and so do two
 * elements with the same name and attributes.
 */
export function shapeHash(store: Store, run: Run, levels: number = HASHED_LEVELS): number {
  if (isDivisible(run.kind)) return run.kind;
  let hash = crc32c(encoded(run.kind, run.content));
  if (run.kind !== TYPE) return hash;
  for (const [key, list] of (run.content as Branch).keys ?? []) {
    if (list.length > 0) hash = (hash + listHash(store, list, crc32c(utf8(key)), levels)) >>> 0;
  }
  return hash;
}

function listHash(store: Store, list: Sequence | null, seed: number, levels: number): number {
  let hash = seed;
  for (const run of runsOf(store, liveItems(store, list))) {
    hash = Math.imul(hash ^ contentHash(store, run, levels - 1), 0x0100_0193) >>> 0;
  }
  return hash;
}

function sameContent(kind: number, one: Content, other: Content): boolean {
  return sameBytes(encoded(kind, one), encoded(kind, other));
}

function encoded(kind: number, content: Content): Uint8Array {
  return written((writer) => writeContent(writer, kind, content, 0, 0));
}
