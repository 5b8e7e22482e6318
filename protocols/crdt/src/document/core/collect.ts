/**
 * Garbage collection at the end of a transaction: frees deleted content, and joins adjacent items that can now be one
 * item. The transaction knows what it has changed, so only those ranges are examined. Joining at this point keeps the
 * columns as small as the encoded document, and makes encoding a linear copy.
 */

import type { Branch } from "./branch.ts";
import { NONE, DELETED, KEPT, KIND, UNSEEN } from "./items.ts";
import { ANY, flagsOf, GC, joined, JSONS, STRING, TOMBSTONE, TYPE } from "./content.ts";
import { listsOf } from "./integrate.ts";
import type { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";

/**
 * Scratch space for the ranges in which items may have become joinable, as triples of client index, first clock and
 * end.
 */
const ranges: number[] = [];

/** Frees deleted content (if `frees`), then joins items that the transaction made joinable. */
export function freeAndJoin(store: Store, frees: boolean): void {
  const { written, deleted, splits, released } = store.changes;
  // Free everything before joining anything, because freeing a shared type also changes items in other clients' logs.
  if (frees && deleted.length > 0) freeDeleted(store, deleted);
  if (frees && released.length > 0) freeReleased(store, released);
  ranges.length = 0;
  const whole = wholeLogs(store);
  for (const log of whole) ranges.push(log.index, 0, log.next);
  for (let i = 0; i < released.length; i += 3) {
    if (whole.size > 0 && whole.has(store.logs[released[i]!]!)) continue;
    ranges.push(released[i]!, released[i + 1]!, released[i + 1]! + released[i + 2]!);
  }
  for (let i = 0; i < splits.length; i += 2) {
    if (whole.size > 0 && whole.has(store.logs[splits[i]!]!)) continue;
    ranges.push(splits[i]!, splits[i + 1]!, splits[i + 1]! + 1);
  }
  for (const log of written) {
    if (!whole.has(log)) ranges.push(log.index, log.before, log.next);
  }
  for (const log of deleted) {
    if (whole.has(log)) continue;
    const { index, deletes } = log;
    for (let i = 0; i < deletes.length; i += 2) {
      ranges.push(index, deletes[i]!, deletes[i]! + deletes[i + 1]!);
    }
  }
  // Go backwards, so that a join only shifts log entries that were already processed.
  for (let i = ranges.length - 3; i >= 0; i -= 3) {
    joinRange(store, store.logs[ranges[i]!]!, ranges[i + 1]!, ranges[i + 2]!);
  }
}

/** Frees all deleted content. This is for a document that has just been loaded, where no undo step can restore it. */
export function freeAll(store: Store): void {
  const { changes, logs } = store;
  changes.begin();
  for (const { index, items, count } of logs) {
    for (let at = 0; at < count; at++) {
      const item = items[at]!;
      const kind = store.flags[item]! & KIND;
      if (!store.isDeleted(item) || kind === TOMBSTONE || kind === GC) continue;
      changes.released.push(index, store.clock[item]!, store.length[item]!);
    }
  }
  if (changes.released.length > 0) freeAndJoin(store, true);
}

const NONE_WHOLE: ReadonlySet<ClientLog> = new Set();

/**
 * Returns the client logs that the transaction has changed in many places. For those, one pass over the whole log is
 * cheaper than a small pass for each change.
 */
function wholeLogs(store: Store): ReadonlySet<ClientLog> {
  const { written, deleted, splits, released } = store.changes;
  let changes = (splits.length >> 1) + released.length / 3;
  for (const { deletes } of deleted) changes += deletes.length >> 1;
  if (changes < 32) return NONE_WHOLE;
  const logs = new Set([...written, ...deleted]);
  for (let i = 0; i < splits.length; i += 2) logs.add(store.logs[splits[i]!]!);
  for (let i = 0; i < released.length; i += 3) logs.add(store.logs[released[i]!]!);
  for (const log of logs) if (log.count > changes * 32) logs.delete(log);
  return logs;
}

function freeDeleted(store: Store, deleted: readonly ClientLog[]): void {
  for (const log of deleted) {
    const { deletes } = log;
    for (let i = 0; i < deletes.length; i += 2) {
      freeRange(store, log, deletes[i]!, deletes[i]! + deletes[i + 1]!);
    }
  }
}

function freeReleased(store: Store, released: readonly number[]): void {
  for (let i = 0; i < released.length; i += 3) {
    const [client, clock, length] = [released[i]!, released[i + 1]!, released[i + 2]!];
    freeRange(store, store.logs[client]!, clock, clock + length);
  }
}

function freeRange(store: Store, log: ClientLog, clock: number, end: number): void {
  for (let at = store.at(log, clock); at < log.count; at++) {
    const item = log.items[at]!;
    if (store.clock[item]! >= end) break;
    if ((store.flags[item]! & (DELETED | KEPT | UNSEEN)) === DELETED) free(store, item);
  }
}

/**
 * Frees a deleted item's content, which leaves a tombstone. The items inside a deleted shared type become GC structs,
 * which keep only their id and length.
 */
function free(store: Store, item: number): void {
  const kind = store.kind(item);
  if (kind === GC || kind === TOMBSTONE) return;
  if (kind === TYPE) collectBranch(store, store.content[item] as Branch);
  toTombstone(store, item);
}

function toTombstone(store: Store, item: number): void {
  store.flags[item] = flagsOf(TOMBSTONE);
  store.content[item] = null;
}

function collectBranch(store: Store, branch: Branch): void {
  const stack = [branch];
  while (stack.length > 0) {
    const top = stack.pop()!;
    top.isCollected = true;
    for (const list of listsOf(top)) {
      for (let child = list.first; child !== NONE;) {
        const after = store.next[child]!;
        if (store.kind(child) === TYPE) stack.push(store.content[child] as Branch);
        store.flags[child] = flagsOf(GC);
        store.content[child] = null;
        store.list[child] = NONE;
        store.next[child] = NONE;
        store.prev[child] = NONE;
        child = after;
      }
      store.dropSequence(list);
    }
  }
}

/** Joins adjacent items of `log` within the clocks [clock, end), including the neighbouring item on either side. */
function joinRange(store: Store, log: ClientLog, clock: number, end: number): void {
  if (log.count < 2) return;
  const { items } = log;
  const low = Math.max(store.at(log, clock) - 1, 0);
  let high = end >= log.next ? log.count - 1 : store.at(log, end);
  if (high <= low) return;
  let kept = low;
  for (let at = low + 1; at <= high; at++) {
    const item = items[at]!;
    if (isJoinable(store, items[kept]!, item)) join(store, items[kept]!, item);
    else items[++kept] = item;
  }
  if (kept === high) return;
  items.copyWithin(kept + 1, high + 1, log.count);
  log.count -= high - kept;
  high = kept;
  log.hint = high;
}

/** Whether `right`, the next item of the same client, can be joined to `left`. */
function isJoinable(store: Store, left: number, right: number): boolean {
  const flags = store.flags[left]!;
  if (flags !== store.flags[right]) return false;
  const kind = flags & KIND;
  if (kind === GC) return true;
  if (kind !== STRING && kind !== TOMBSTONE && kind !== ANY && kind !== JSONS) return false;
  return (
    store.next[left] === right &&
    store.originClient[right] === store.client[right] &&
    store.originClock[right] === store.clock[right]! - 1 &&
    store.rightClient[right] === store.rightClient[left] &&
    (store.rightClient[right] === NONE || store.rightClock[right] === store.rightClock[left])
  );
}

function join(store: Store, left: number, right: number): void {
  const kind = store.kind(left);
  if (kind !== GC) {
    store.unlink(right);
    if (kind !== TOMBSTONE) {
      store.content[left] = joined(kind, store.content[left]!, store.content[right]!);
    }
  }
  store.length[left]! += store.length[right]!;
  store.release(right);
}
