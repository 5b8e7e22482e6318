/**
 * Keeps deleted content in memory as long as an undo may restore it, and frees it afterwards. The undo may happen at
 * this replica (flag {@link KEPT}) or at another one (flag {@link UNSEEN}).
 *
 * A deleted shared type is also kept if only something nested in it is needed, because the type's deleted items
 * determine where restored content belongs.
 */

import type { Branch } from "./branch.ts";
import { NONE, KEPT, UNSEEN } from "./items.ts";
import { type Ranges, type Span, without } from "./changes.ts";
import { GC, TOMBSTONE, TYPE } from "./content.ts";
import { listsOf } from "./integrate.ts";
import { type Store } from "./store.ts";

/**
 * Clears `flag` on the units in `spans`, except on items for which `isNeeded` is true. Deleted content with neither
 * `KEPT` nor `UNSEEN` is freed at the end of the transaction.
 */
export function release(store: Store, spans: readonly Span[], flag: number, isNeeded: (item: number) => boolean): void {
  /** The shared types that may no longer be needed. Outer types come after the types nested in them. */
  const types = new Set<number>();
  for (const span of spans) {
    for (const item of store.itemsIn(span)) {
      if ((store.flags[item]! & flag) === 0) continue;
      if (store.kind(item) === TYPE) types.add(item);
      else if (!isNeeded(item)) drop(store, item, flag, types);
    }
  }
  // `drop` adds parent types to the set during this loop, and the loop visits them too.
  for (const type of types) {
    if (store.kind(type) === GC || isNeeded(type)) continue;
    const below = flagsBelow(store, type);
    if ((below & flag) !== 0) continue;
    // Items nested in the type may still be kept for another reason (`KEPT` or `UNSEEN`). Copy their flags to the type,
    // so that it is not freed.
    store.flags[type]! |= below;
    drop(store, type, flag, types);
  }
}

/**
 * Called after a remote update has deleted the shared `types`. Flags the items in them as `UNSEEN` unless the update's
 * delete set lists them. The deleting replica did not know those items, and will need them if it undoes the deletion.
 * So their content is kept and encoded until a later delete set lists them.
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
  // Move the parent to the end of the set, so that it is examined again after its children.
  types.delete(parent);
  types.add(parent);
}

/**
 * Adds every item nested in a type to `changes.splits`, so that the end of the transaction tries to merge it with its
 * neighbours. This matters for items that were deleted earlier and are now garbage-collected with the type.
 */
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

/**
 * Returns the `KEPT` and `UNSEEN` flags of a type's direct children. Deeper levels need no look, because a type that
 * contains a kept item is flagged itself.
 */
function flagsBelow(store: Store, type: number): number {
  let flags = 0;
  for (const list of listsOf(store.content[type] as Branch)) {
    for (let item = list.first; item !== NONE; item = store.next[item]!) flags |= store.flags[item]!;
  }
  return flags & (KEPT | UNSEEN);
}
