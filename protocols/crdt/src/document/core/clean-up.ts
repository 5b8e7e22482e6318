/**
 * Deletes redundant format marks.
 *
 * Concurrent formatting leaves marks that later marks override. Following the rules of Yjs 13, these marks are deleted
 * after text is deleted and after such changes are merged. The deletions are ordinary edits, which are sent to other
 * replicas. A text without redundant marks causes no further deletions, so the exchange between replicas ends.
 */

import { sameValue, type Value } from "../wire/any.ts";
import { applied, assign, NO_ATTRIBUTES } from "./attributes.ts";
import { attributesAfter, type Sequence } from "./branch.ts";
import { NONE, type Mark } from "./items.ts";
import { GC } from "./content.ts";
import { erase } from "./integrate.ts";
import type { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";

/** The texts that a remote transaction may have left with redundant marks. */
export interface UntidyTexts {
  /** The texts in which format marks were inserted or deleted. */
  readonly whole: ReadonlySet<Sequence>;
  /** Where units were deleted from formatted texts, as pairs of client index and clock. */
  readonly around: readonly number[];
}

/** Finds formatted texts that the current transaction has changed. Null if there are none. */
export function untidyTexts(store: Store): UntidyTexts | null {
  const { changes } = store;
  let isFormatted = false;
  for (const { marks } of changes.sequences) if (marks > 0) isFormatted = true;
  if (!isFormatted) return null;
  const whole = new Set<Sequence>();
  for (const log of changes.written) {
    for (let at = store.at(log, log.before); at < log.count; at++) {
      const item = log.items[at]!;
      if (store.isMark(item) && !store.isDeleted(item)) whole.add(store.sequenceOf(item));
    }
  }
  const around: number[] = [];
  for (const log of changes.deleted) lookAtDeleted(store, log, whole, around);
  return { whole, around };
}

function lookAtDeleted(store: Store, log: ClientLog, whole: Set<Sequence>, around: number[]): void {
  for (let i = 0; i < log.deletes.length; i += 2) {
    const end = log.deletes[i]! + log.deletes[i + 1]!;
    for (let at = store.at(log, log.deletes[i]!); at < log.count; at++) {
      const item = log.items[at]!;
      if (store.clock[item]! >= end) break;
      if (store.kind(item) === GC) continue;
      const sequence = store.sequenceOf(item);
      if (sequence.marks === 0) continue;
      if (store.isMark(item)) whole.add(sequence);
      else around.push(log.index, store.clock[item]!);
    }
  }
}

export function cleanUp(store: Store, { whole, around }: UntidyTexts): void {
  for (let i = 0; i < around.length; i += 2) {
    const item = store.find(around[i]!, around[i + 1]!);
    if (store.kind(item) === GC || whole.has(store.sequenceOf(item))) continue;
    cleanAround(store, item);
  }
  for (const sequence of whole) if (!sequence.branch.isCollected) cleanText(store, sequence);
}

/**
 * Deletes the redundant format marks in one stretch of invisible items, beginning at `start`. A mark is redundant if a
 * later mark overrides it, or if it changes nothing. `before` holds the attributes before the stretch. `now` holds
 * those at the item `current`, and is updated.
 */
export function cleanGap(
  store: Store,
  start: number,
  current: number,
  before: ReadonlyMap<string, Value>,
  now: Map<string, Value>,
): void {
  let end = start;
  const last = new Map<string, number>();
  for (; end !== NONE && store.visible(end) === 0; end = store.next[end]!) {
    if (store.isMark(end) && !store.isDeleted(end)) {
      last.set((store.content[end] as Mark).key, end);
    }
  }
  let isBefore = true;
  for (let item = start; item !== end; item = store.next[item]!) {
    if (item === current) isBefore = false;
    if (!store.isMark(item) || store.isDeleted(item)) continue;
    const { key, value } = store.content[item] as Mark;
    const held = before.get(key) ?? null;
    if (last.get(key) !== item || sameValue(held, value)) {
      erase(store, item);
      if (isBefore && sameValue(now.get(key) ?? null, value) && !sameValue(held, value)) {
        assign(now, { key, value: held });
      }
    } else if (isBefore) assign(now, { key, value });
  }
}

/**
 * Deletes redundant format marks before the first visible character of a text. Yjs 13 walks the whole text, but in
 * effect also deletes marks only there. Finding the other redundant marks would cost a pass over the whole text.
 */
function cleanText(store: Store, sequence: Sequence): void {
  let item = sequence.first;
  while (item !== NONE && store.visible(item) === 0) item = store.next[item]!;
  if (item === NONE) return;
  const now = applied(store, new Map(), sequence.first, item);
  cleanGap(store, sequence.first, item, NO_ATTRIBUTES, now);
}

/** Deletes redundant format marks in the stretch of invisible items around `item`. */
export function cleanBeside(store: Store, sequence: Sequence, item: number): void {
  let start = item;
  while (start !== NONE && store.visible(start) === 0) start = store.prev[start]!;
  const before = attributesAfter(store, sequence, start);
  const first = start === NONE ? sequence.first : store.next[start]!;
  cleanGap(store, first, NONE, before, new Map(before));
}

/**
 * Deletes the format marks around a deleted item that are overridden by a later mark, with no visible text in between.
 */
function cleanAround(store: Store, deleted: number): void {
  let item = deleted;
  for (let right = store.next[item]!; right !== NONE && store.visible(right) === 0;) {
    item = right;
    right = store.next[right]!;
  }
  const seen = new Set<string>();
  for (; item !== NONE && store.visible(item) === 0; item = store.prev[item]!) {
    if (store.isDeleted(item) || !store.isMark(item)) continue;
    const { key } = store.content[item] as Mark;
    if (seen.has(key)) erase(store, item);
    else seen.add(key);
  }
}
