/**
 * Deleted content that is kept because an undo may restore it, here ({@link KEPT}) or at another replica
 * ({@link UNSEEN}). It is freed as soon as that is over.
 *
 * A type is also kept if only something below it is needed: the deleted items in it determine where that belongs.
 */

import type { Branch } from "./branch.ts";
import { NONE, KEPT, UNSEEN } from "./items.ts";
import { type Ranges, type Span, without } from "./changes.ts";
import { GC, TOMBSTONE, TYPE } from "./content.ts";
import { listsOf } from "./integrate.ts";
import { type Store } from "./store.ts";

/**
 * Clears a flag of these units, except for items that are needed further. Content without either flag is freed at the end
 * of the transaction.
 */
export function release(
  store: Store,
  spans: readonly Span[],
  flag: number,
  isNeeded: (item: number) => boolean,
): void {
  /** Types that may not be needed any longer, the outer ones last. */
  const types = new Set<number>();
  for (const span of spans) {
    for (const item of store.itemsIn(span)) {
      if ((store.flags[item]! & flag) === 0) continue;
      if (store.kind(item) === TYPE) types.add(item);
      else if (!isNeeded(item)) drop(store, item, flag, types);
    }
  }
  // The set grows while it is traversed.
  for (const type of types) {
    if (store.kind(type) === GC || isNeeded(type)) continue;
    const below = flagsBelow(store, type);
    if ((below & flag) !== 0) continue;
    // What is below may be kept for the other reason.
    store.flags[type]! |= below;
    drop(store, type, flag, types);
  }
}

/**
 * An update has deleted `types`. What its delete set does not list was not known to the replica that deleted them: if that
 * replica undoes the deletion, it needs the content. So this is kept, and part of the encoding, until a received delete set
 * lists it.
 */
export function keepUnseen(store: Store, types: readonly number[], listed: Ranges): void {
  for (const type of types) {
    for (const list of listsOf(store.content[type] as Branch)) {
      for (let item = list.first; item !== NONE;) {
        const after = store.next[item]!;
        if (keepPart(store, item, listed)) store.flags[type]! |= UNSEEN;
        item = after;
      }
    }
  }
}

function keepPart(store: Store, item: number, listed: Ranges): boolean {
  const kind = store.kind(item);
  const { client, clock, length } = store.spanOf(item);
  const log = store.logs[client]!;
  if (kind === TOMBSTONE || !store.changes.hasErased(log, clock)) return false;
  const rest = without([clock, length], listed.get(log));
  for (let i = 0; i < rest.length; i += 2) {
    for (const part of store.itemsIn({ client, clock: rest[i]!, length: rest[i + 1]! })) {
      store.flags[part]! |= UNSEEN;
    }
  }
  return rest.length > 0;
}

function drop(store: Store, item: number, flag: number, types: Set<number>): void {
  store.flags[item]! &= ~flag;
  if (!store.isDeleted(item)) return;
  const { client, clock, length } = store.spanOf(item);
  store.changes.released.push(client, clock, length);
  if (store.kind(item) === TYPE) touchBelow(store, item);
  const parent = store.sequenceOf(item).branch.item;
  if (parent === NONE || (store.flags[parent]! & flag) === 0) return;
  // It is examined again, after its last part.
  types.delete(parent);
  types.add(parent);
}

/** What was deleted earlier is collected with its type, and can then be joined. */
function touchBelow(store: Store, type: number): void {
  const stack = [type];
  while (stack.length > 0) {
    for (const list of listsOf(store.content[stack.pop()!] as Branch)) {
      for (let child = list.first; child !== NONE; child = store.next[child]!) {
        const { client, clock, length } = store.spanOf(child);
        store.changes.splits.push(client, clock + length - 1);
        if (store.kind(child) === TYPE) stack.push(child);
      }
    }
  }
}

/** The reasons for which something directly below a type is kept. Types that contain kept items are kept themselves. */
function flagsBelow(store: Store, type: number): number {
  let flags = 0;
  for (const list of listsOf(store.content[type] as Branch)) {
    for (let item = list.first; item !== NONE; item = store.next[item]!)
      flags |= store.flags[item]!;
  }
  return flags & (KEPT | UNSEEN);
}
