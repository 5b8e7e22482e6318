/**
 * Local edits of a list: finding a position, inserting, extending an item while the user types, and deleting a range.
 * This is all that unformatted text, arrays and XML children need.
 *
 * A local edit never splits a surrogate pair. A position inside a pair moves to after it, and a range grows to cover
 * both halves.
 */

import type { Branch, Sequence } from "./branch.ts";
import { NONE, DELETED, UNCOUNTED } from "./items.ts";
import { flagsOf, STRING, TOMBSTONE } from "./content.ts";
import { type Doc } from "./doc.ts";
import { DocumentError } from "./errors.ts";
import { appendTo, compose, erase, integrate } from "./integrate.ts";
import { type Store } from "./store.ts";
import { halves } from "../wire/wire.ts";

/** Returns the list of a branch's children, and creates it on the first change. */
export function sequenceOf(doc: Doc, branch: Branch): Sequence {
  return branch.children ?? doc.store.children(branch);
}

/** @throws DocumentError `out-of-range` unless `index` is between 0 and the length. */
export function checkIndex(index: number, length: number): void {
  if (Number.isInteger(index) && index >= 0 && index <= length) return;
  throw new DocumentError("out-of-range", `position ${index} is out of range for a length of ${length}`);
}

/** @throws DocumentError `out-of-range` unless the list contains the range. */
export function checkRange(index: number, count: number, length: number): void {
  checkIndex(index, length);
  if (!Number.isInteger(count) || count < 0 || index + count > length) {
    throw new DocumentError(
      "out-of-range",
      `a range of ${count} units from ${index} is out of range for a length of ${length}`,
    );
  }
}

/** Whether a split of `item` before its unit `offset` would divide a surrogate pair. */
export function halvesPair(store: Store, item: number, offset: number): boolean {
  return store.kind(item) === STRING && halves(store.content[item] as string, offset);
}

/**
 * Returns the item that ends right before `position`, splitting an item if necessary, or {@link NONE} for position 0. A
 * position inside a surrogate pair moves to after the pair, and `store.offset` tells by how many units it moved.
 */
export function leftOf(store: Store, sequence: Sequence, position: number): number {
  store.offset = 0;
  if (position === 0) return NONE;
  const item = store.seek(sequence, position);
  const { offset } = store;
  const moved = offset < store.length[item]! && halvesPair(store, item, offset) ? 1 : 0;
  if (offset + moved < store.length[item]!) splitPermanently(store, item, offset + moved);
  store.offset = moved;
  return item;
}

/** Returns the item after `item`, or the list's first item if `item` is {@link NONE}. */
export function after(store: Store, sequence: Sequence, item: number): number {
  return item === NONE ? sequence.first : store.next[item]!;
}

/**
 * The fastest path for typing. If nobody observes the document and `position` is right after the item that was typed
 * last, this appends the text to that item without the cost of a transaction. Otherwise it returns false and changes
 * nothing.
 */
export function appendTyped(doc: Doc, branch: Branch, position: number, text: string): boolean {
  const { children } = branch;
  if (children === null || !doc.isQuiet) return false;
  const { store, log } = doc;
  const { typing } = store;
  if (typing === NONE || store.typingAt !== position || store.list[typing] !== children.id) return false;
  if (log.items[log.count - 1] !== typing) return false;
  const units = text.length;
  store.content[typing] = (store.content[typing] as string) + text;
  store.length[typing]! += units;
  log.next += units;
  children.length += units;
  children.index?.resize(store, typing, units, store.changes.stamp);
  store.typingAt = position + units;
  return true;
}

/**
 * Appends the text to the item that this replica typed last, within a transaction, so the text gets that item's
 * attributes. Returns false and changes nothing unless `position` is right after that item.
 */
export function continueText(doc: Doc, sequence: Sequence, position: number, text: string): boolean {
  const { store, log } = doc;
  const { typing } = store;
  if (typing === NONE || store.typingAt !== position || store.list[typing] !== sequence.id) return false;
  if (log.items[log.count - 1] !== typing) return false;
  appendTo(store, log, typing, text, text.length);
  typedTo(doc, typing, position + text.length);
  return true;
}

/**
 * Remembers that this replica has just typed `item`, which ends at `position`, so that {@link continueText} can extend
 * it.
 */
export function typedTo({ store, log }: Doc, item: number, position: number): void {
  if (log.items[log.count - 1] !== item) return;
  store.typing = item;
  store.typingAt = position;
}

/** Inserts text into a list that has no format marks. */
export function typeText(doc: Doc, sequence: Sequence, position: number, text: string): void {
  const { store } = doc;
  let left = leftOf(store, sequence, position);
  const start = position + store.offset;
  let right = after(store, sequence, left);
  // Insert after any tombstones that follow the position, because that gives longer items and smaller files.
  while (right !== NONE && store.isDeleted(right)) {
    left = right;
    right = store.next[right]!;
  }
  const item = typeBetween(doc, sequence, left, right, text);
  typedTo(doc, item, start + text.length);
}

/**
 * Inserts text between two adjacent items, and returns the item that holds it. If `left` is this replica's last item
 * and has the same right origin, the text is appended to it.
 */
export function typeBetween(doc: Doc, sequence: Sequence, left: number, right: number, text: string): number {
  const { store, log } = doc;
  if (left !== NONE && log.count > 0 && log.items[log.count - 1] === left) {
    const client = right === NONE ? NONE : store.client[right]!;
    const clock = right === NONE ? NONE : store.clock[right]!;
    if (store.flags[left] === STRING && store.rightClient[left] === client && store.rightClock[left] === clock) {
      appendTo(store, log, left, text, text.length);
      return left;
    }
  }
  const item = compose(store, log, STRING, text, text.length, left, right);
  integrate(store, sequence, item, left, right);
  return item;
}

/** Deletes `count` visible units from `position` on. The caller has checked the range. */
export function deleteRange(doc: Doc, sequence: Sequence, position: number, count: number): void {
  const { store } = doc;
  let left = count;
  let item = sequence.first;
  if (position > 0) {
    item = store.seek(sequence, position);
    let { offset } = store;
    if (halvesPair(store, item, offset)) {
      offset--;
      left++;
    }
    if (offset === store.length[item]) item = store.next[item]!;
    else if (offset > 0) {
      if (left === store.length[item]! - offset && doc.isPlain && backspace(store, item, left)) return;
      item = splitPermanently(store, item, offset);
    }
  }
  for (; left > 0 && item !== NONE; item = store.next[item]!) {
    if ((store.flags[item]! & (DELETED | UNCOUNTED)) !== 0) continue;
    if (left < store.length[item]!) {
      if (halvesPair(store, item, left)) left++;
      if (left < store.length[item]!) splitPermanently(store, item, left);
    }
    left -= store.length[item]!;
    erase(store, item);
  }
}

/**
 * Splits an item where text is inserted, or at one end of a deleted range. Normally the end of a transaction tries to
 * join split items again. These two parts can never be joined, so this takes the split off that list.
 */
function splitPermanently(store: Store, item: number, offset: number): number {
  const tail = store.split(item, offset);
  store.changes.splits.length -= 2;
  return tail;
}

/**
 * The fast path for repeated backspaces. It moves an item's last `count` units into the tombstone that follows it,
 * instead of splitting, deleting and joining. Returns false if no matching tombstone follows.
 */
function backspace(store: Store, item: number, count: number): boolean {
  const tombstone = store.next[item]!;
  if (tombstone === NONE || store.flags[tombstone] !== flagsOf(TOMBSTONE)) return false;
  const { client, clock, length, originClient, originClock, rightClient, rightClock } = store;
  const clockAfter = clock[item]! + length[item]!;
  if (store.flags[item] !== STRING || client[tombstone] !== client[item]) return false;
  if (clock[tombstone] !== clockAfter || originClient[tombstone] !== client[item]) return false;
  if (originClock[tombstone] !== clockAfter - 1) return false;
  if (rightClient[tombstone] !== rightClient[item]) return false;
  if (rightClock[tombstone] !== rightClock[item]) return false;
  const kept = length[item]! - count;
  store.content[item] = (store.content[item] as string).slice(0, kept);
  length[item] = kept;
  length[tombstone]! += count;
  clock[tombstone] -= count;
  originClock[tombstone] -= count;
  store.changes.erased(store.logs[client[item]!]!, clock[tombstone], count);
  store.resized(item, -count);
  return true;
}
