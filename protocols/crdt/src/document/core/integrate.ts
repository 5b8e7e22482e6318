/**
 * YATA (Nicolaescu, Jahns, Derntl, Klamma: "Near Real-Time Peer-to-Peer Shared Editing on Extensible Data Types",
 * GROUP 2016), in the variant of Yjs 13: determines the position of a new item among concurrent ones.
 *
 * All replicas that have integrated the same items have them in the same order, whatever the order of arrival.
 * Deletion is also here, because an item can be deleted on arrival: below a deleted parent, or if another value of
 * its key wins.
 */

import type { Branch, Sequence } from "./branch.ts";
import { NONE, DELETED, KEPT, UNSEEN } from "./items.ts";
import { ANY, flagsOf, GC, joined, severed, STRING, tailOf, TOMBSTONE, TYPE } from "./content.ts";
import { DocumentError } from "./errors.ts";
import type { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";

/** In the list column of an item that is not integrated yet: its list is that of its neighbours. */
export const OF_NEIGHBOURS = -2;
/**
 * In the list column of an item that is not integrated yet: `next` and `prev` have its parent's id, `block` its key.
 */
export const OF_PARENT = -3;

/** What searches among concurrent items remember. */
class Search {
  /** Of the items that the current search has passed. */
  readonly ordinals: Map<number, number> = new Map();
  /**
   * The item for which the last search was made. Since then, nothing was inserted into its list before it. An item of
   * the same client with the same origin and this item on its right belongs right before it: a search would pass the
   * same items as the last one.
   */
  last: number = NONE;
}

/** Integrates the items of updates, one after the other. */
export class Placement {
  private readonly store: Store;
  /** Keys in the structs of this update. Their parents may follow in the same update. */
  private keys: readonly string[] = [];
  private readonly search = new Search();

  constructor(store: Store) {
    this.store = store;
  }

  /** Must be called before the items of an update: the numbers of earlier ones may have changed. */
  begin(keys: readonly string[]): void {
    this.keys = keys;
    this.search.last = NONE;
  }

  /**
   * Integrates an item. Its dependencies are present, and its first `known` units were integrated before. The
   * number of the item is free again if its units were joined to the previous item.
   */
  place(item: number, known: number): void {
    const { store } = this;
    const log = store.logs[store.client[item]!]!;
    if (known > 0) cutKnown(store, item, known);
    const kind = store.kind(item);
    if (kind === GC) return this.collect(item);
    if (extendLast(store, log, item, kind)) return;
    const { originClient, originClock, rightClient, rightClock } = store;
    let left = NONE;
    let right = NONE;
    if (originClient[item] !== NONE) {
      left = store.endingAt(originClient[item]!, originClock[item]!);
    }
    if (store.rightClient[item] !== NONE) {
      right = store.startingAt(rightClient[item]!, rightClock[item]!);
    }
    const sequence = this.listOf(item, left, right);
    if (sequence === null) return this.collect(item);
    integrate(store, sequence, item, left, right, this.search);
  }

  /** The list of an item; null if its parent was garbage-collected. */
  private listOf(item: number, left: number, right: number): Sequence | null {
    const { store } = this;
    const { list } = store;
    if (left !== NONE && store.kind(left) === GC) return null;
    if (right !== NONE && store.kind(right) === GC) return null;
    if (list[item]! >= 0) return store.sequences[list[item]!]!;
    if (list[item] === OF_NEIGHBOURS) return store.sequenceOf(left === NONE ? right : left);
    const parent = store.find(store.next[item]!, store.prev[item]!);
    if (store.kind(parent) !== TYPE) return null;
    const branch = store.content[parent] as Branch;
    const key = store.block[item]!;
    return key === NONE ? store.children(branch) : store.keyed(branch, this.keys[key]!);
  }

  /** An item below a collected struct only keeps its length. */
  private collect(item: number): void {
    appendCollected(this.store, item);
  }
}

/** Adds an item without a list to a log. */
function appendCollected(store: Store, item: number): void {
  store.flags[item] = flagsOf(GC);
  store.content[item] = null;
  store.list[item] = NONE;
  store.next[item] = NONE;
  store.prev[item] = NONE;
  store.append(item);
}

/** Adds a struct without content that takes one clock. */
export function tick(store: Store, log: ClientLog): void {
  appendCollected(store, compose(store, log, GC, null, 1, NONE, NONE));
}

/** Removes the first `known` units of an item that was partly known. */
function cutKnown(store: Store, item: number, known: number): void {
  const kind = store.kind(item);
  const content = store.content[item] ?? null;
  store.content[item] =
    kind === STRING && content !== null
      ? severed(content as string, known)[1]
      : tailOf(kind, content, known);
  store.clock[item]! += known;
  store.length[item]! -= known;
  if (kind === GC) return;
  store.originClient[item] = store.client[item]!;
  store.originClock[item] = store.clock[item]! - 1;
  store.list[item] = OF_NEIGHBOURS;
}

/** Continues typing at the end of this client's last item: no new item, no search. */
function extendLast(store: Store, log: ClientLog, item: number, kind: number): boolean {
  if (log.count === 0 || (kind !== STRING && kind !== ANY)) return false;
  const { client, clock, originClient, originClock, rightClient, rightClock, next } = store;
  const last = log.items[log.count - 1]!;
  if (store.flags[last] !== store.flags[item] || originClient[item] !== client[item]) return false;
  if (originClock[item] !== clock[item]! - 1 || rightClient[item] !== rightClient[last])
    return false;
  if (rightClock[item] !== rightClock[last]) return false;
  const after = next[last]!;
  if (after === NONE) {
    if (rightClient[item] !== NONE || store.sequenceOf(last).key !== null) return false;
  } else if (client[after] !== rightClient[item] || clock[after] !== rightClock[item]) return false;
  appendTo(store, log, last, store.content[item]!, store.length[item]!);
  store.release(item);
  return true;
}

/** Extends the last item of `log` in place. */
export function appendTo(
  store: Store,
  log: ClientLog,
  last: number,
  content: Store["content"][number],
  units: number,
): void {
  store.changes.wrote(log, units);
  store.content[last] = joined(store.kind(last), store.content[last]!, content);
  store.length[last]! += units;
  log.next += units;
  store.resized(last, units);
}

/**
 * Inserts an item into its list between its origins `left` and `right`, orders it among concurrent items, and applies
 * the consequences.
 *
 * @param search - Of the update with the item. Local changes have none: nearly all have their neighbours as origins.
 */
export function integrate(
  store: Store,
  sequence: Sequence,
  item: number,
  left: number,
  right: number,
  search?: Search,
): void {
  const place = placeOf(store, sequence, item, left, right, search);
  store.link(sequence, item, place);
  store.append(item);
  const kind = store.kind(item);
  if (kind === TYPE) (store.content[item] as Branch).item = item;
  else if (kind === TOMBSTONE) {
    store.changes.erased(store.logs[store.client[item]!]!, store.clock[item]!, store.length[item]!);
  }
  if (sequence.key !== null && store.next[item] === NONE && place !== NONE) erase(store, place);
  const parent = sequence.branch.item;
  const isBeaten = sequence.key !== null && store.next[item] !== NONE;
  if (isBeaten || (parent !== NONE && store.isDeleted(parent))) erase(store, item);
}

/** The item after which `item` is inserted. */
function placeOf(
  store: Store,
  sequence: Sequence,
  item: number,
  left: number,
  right: number,
  search: Search | undefined,
): number {
  const last = search?.last ?? NONE;
  const first = left === NONE ? sequence.first : store.next[left]!;
  const isSameList = last !== NONE && store.list[last] === sequence.id;
  if (first === right) {
    if (isSameList && !isSince(store, last, left)) search!.last = NONE;
    return left;
  }
  if (search !== undefined) search.last = item;
  if (isSameList && last === right && areSiblings(store, item, last)) return store.prev[last]!;
  return scan(store, item, left, right, first, search?.ordinals ?? new Map());
}

/** Whether `item` is `last`, or was inserted after it by the same client. */
function isSince({ client, clock }: Store, last: number, item: number): boolean {
  return item !== NONE && client[item] === client[last] && clock[item]! >= clock[last]!;
}

/** Whether two items have the same client and the same origin. */
function areSiblings(store: Store, item: number, other: number): boolean {
  const { client, originClient, originClock } = store;
  if (client[item] !== client[other] || originClient[item] !== originClient[other]) return false;
  return originClient[item] === NONE || originClock[item] === originClock[other];
}

/**
 * Finds the item after which `item` is inserted, among those that were concurrently inserted between its origins:
 * ***{origin} b b {here} c {right}***. An item with an ordinal was passed; with an ordinal of at least `cleared` it
 * still conflicts.
 */
function scan(
  store: Store,
  item: number,
  origin: number,
  right: number,
  first: number,
  ordinals: Map<number, number>,
): number {
  const { originClient, originClock, rightClient, rightClock, client, next, logs } = store;
  const [fromClient, fromClock] = [originClient[item]!, originClock[item]!];
  const id = logs[client[item]!]!.id;
  let left = origin;
  let cleared = 0;
  ordinals.clear();
  for (let other = first; other !== NONE && other !== right; other = next[other]!) {
    const ordinal = ordinals.size;
    ordinals.set(other, ordinal);
    if (--store.passes < 0) throw tooManyPasses();
    const sameOrigin =
      originClient[other] === fromClient &&
      (fromClient === NONE || originClock[other] === fromClock);
    if (sameOrigin) {
      if (logs[client[other]!]!.id < id) {
        left = other;
        cleared = ordinal + 1;
      } else if (
        rightClient[other] === rightClient[item] &&
        (rightClient[item] === NONE || rightClock[other] === rightClock[item])
      ) {
        break;
      }
    } else {
      if (originClient[other] === NONE) break;
      const passed = ordinals.get(store.find(originClient[other]!, originClock[other]!));
      if (passed === undefined) break;
      if (passed < cleared) {
        left = other;
        cleared = ordinal + 1;
      }
    }
  }
  return left;
}

function tooManyPasses(): DocumentError {
  return new DocumentError("too-large", "too many concurrent insertions at one place");
}

/** Deletes an item and everything below it. Its content is kept until the transaction ends. */
export function erase(store: Store, item: number): void {
  if (store.isDeleted(item)) return;
  if (store.kind(item) !== TYPE) return eraseOne(store, item);
  // An explicit stack, since remote replicas determine how deep types are nested.
  const stack = [item];
  while (stack.length > 0) {
    const top = stack.pop()!;
    if (store.isDeleted(top)) continue;
    eraseOne(store, top);
    if (store.kind(top) !== TYPE) continue;
    if (store.changes.isApplying) store.changes.erasedTypes.push(top);
    for (const list of listsOf(store.content[top] as Branch)) {
      for (let child = list.first; child !== NONE; child = store.next[child]!) {
        if (!store.isDeleted(child)) stack.push(child);
        else {
          // Its last unit, so that it can be joined on both sides.
          const last = store.clock[child]! + store.length[child]! - 1;
          store.changes.splits.push(store.client[child]!, last);
        }
      }
    }
  }
}

function eraseOne(store: Store, item: number): void {
  const units = store.visible(item);
  store.flags[item]! |= DELETED;
  store.changes.erased(store.logs[store.client[item]!]!, store.clock[item]!, store.length[item]!);
  store.resized(item, -units);
}

/** All lists of a branch: its children, and one for each key. */
export function listsOf(branch: Branch): Sequence[] {
  const lists = branch.keys === null ? [] : [...branch.keys.values()];
  if (branch.children !== null) lists.push(branch.children);
  return lists;
}

/** Deletes the known part of a range. The caller handles the rest. */
export function eraseRange(store: Store, log: ClientLog, clock: number, end: number): void {
  if (clock >= Math.min(end, log.next)) return;
  let at = store.at(log, clock);
  let item = log.items[at]!;
  if (store.clock[item]! < clock && !store.isDeleted(item)) {
    store.split(item, clock - store.clock[item]!);
    at++;
  }
  for (; at < log.count; at++) {
    item = log.items[at]!;
    if (store.clock[item]! >= end) break;
    if (store.isDeleted(item)) {
      if ((store.flags[item]! & (KEPT | UNSEEN)) !== 0) noteErased(store, item, clock, end);
      continue;
    }
    const inside = end - store.clock[item]!;
    if (inside < store.length[item]!) store.split(item, inside);
    erase(store, item);
  }
  log.hint = Math.min(at, log.count - 1);
}

function noteErased(store: Store, item: number, clock: number, end: number): void {
  const span = store.spanOf(item);
  const from = Math.max(clock, span.clock);
  const length = Math.min(end, span.clock + span.length) - from;
  store.changes.erasedAgain.push({ client: span.client, clock: from, length });
}

/** Creates an item of this replica that is not integrated yet. Its neighbours become its origins. */
export function compose(
  store: Store,
  log: ClientLog,
  kind: number,
  content: Store["content"][number],
  length: number,
  left: number,
  right: number,
): number {
  const item = store.allocate();
  store.client[item] = log.index;
  store.clock[item] = log.next;
  store.length[item] = length;
  store.flags[item] = flagsOf(kind);
  store.content[item] = content;
  store.originClient[item] = left === NONE ? NONE : store.client[left]!;
  store.originClock[item] = left === NONE ? NONE : store.clock[left]! + store.length[left]! - 1;
  store.rightClient[item] = right === NONE ? NONE : store.client[right]!;
  store.rightClock[item] = right === NONE ? NONE : store.clock[right]!;
  return item;
}
