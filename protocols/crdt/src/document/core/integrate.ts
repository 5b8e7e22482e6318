/**
 * YATA (Nicolaescu, Jahns, Derntl, Klamma: "Near Real-Time Peer-to-Peer Shared Editing on Extensible Data Types", GROUP
 * 2016), in the variant of Yjs 13. It decides where a new item goes in its list.
 *
 * Every item remembers the units that were its neighbours when its author inserted it: its _origin_ on the left, and
 * its _right origin_, which Yjs added to the paper's algorithm. To _integrate_ an item is to link it in between the
 * two. If other items have been inserted there concurrently, they are the paper's _conflicting insertions_, and `scan`
 * orders the new item among them. Items with the same origin are ordered by client id, the lower id first, and the
 * lines from items to their origins must never cross. So all replicas that have integrated the same items have them in
 * the same order, whatever order they arrived in.
 *
 * Deletion only flags an item, because other items may name it as their origin. It is in this file because an item can
 * be deleted on arrival: if its parent is deleted, or if another value for its map key wins.
 */

import type { Branch, Sequence } from "./branch.ts";
import { NONE, DELETED, KEPT, UNSEEN } from "./items.ts";
import { ANY, flagsOf, GC, joined, splitText, STRING, tailOf, TOMBSTONE, TYPE } from "./content.ts";
import { DocumentError } from "./errors.ts";
import type { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";

/**
 * A placeholder in the `list` column of a decoded item that is not integrated yet. It means that the item belongs to
 * the same list as its origins.
 */
export const OF_NEIGHBOURS = -2;
/**
 * A placeholder in the `list` column of a decoded item that is not integrated yet. It means that the item names its
 * parent. Until integration, the `next` and `prev` columns hold the parent's client index and clock, and `block` holds
 * the index of the map key.
 */
export const OF_PARENT = -3;

/** State that the scans among concurrent items share while one update is integrated. */
class ScanState {
  /** The items that the current scan has passed, each with its position in the scan. */
  readonly ordinals: Map<number, number> = new Map();
  /**
   * The item that the last scan among concurrent insertions has placed. It is reset when something is inserted before
   * it.
   *
   * It allows a shortcut when a client inserts repeatedly at one position. The new item then has the same client and
   * origin as this one, and has this one as its right origin. So it goes directly before this item, without another
   * scan.
   */
  last: number = NONE;
}

/** Integrates the items of updates, one after the other. */
export class Placement {
  private readonly store: Store;
  /**
   * The map keys that this update's structs name. They cannot be resolved to lists while decoding, because their
   * parents may come later in the same update.
   */
  private keys: readonly string[] = [];
  private readonly search = new ScanState();

  constructor(store: Store) {
    this.store = store;
  }

  /** Starts a new update. It forgets the last scan, because item numbers may have been reused since. */
  begin(keys: readonly string[]): void {
    this.keys = keys;
    this.search.last = NONE;
  }

  /**
   * Integrates a decoded item whose dependencies are all present. Its first `known` characters or elements are already
   * in the document, and are cut off. If the rest just extends the client's last item, no new item is kept.
   */
  place(item: number, known: number): void {
    const { store } = this;
    const log = store.logs[store.client[item]!]!;
    if (known > 0) cutKnown(store, item, known);
    const kind = store.kind(item);
    if (kind === GC) return appendCollected(store, item);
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
    if (sequence === null) return appendCollected(store, item);
    integrate(store, sequence, item, left, right, this.search);
  }

  /** Finds the list that a decoded item belongs to. Returns null if its parent was garbage-collected. */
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
}

/** Turns an item into a GC struct, which has no content and is in no list, and appends it to its client's log. */
function appendCollected(store: Store, item: number): void {
  store.flags[item] = flagsOf(GC);
  store.content[item] = null;
  store.list[item] = NONE;
  store.next[item] = NONE;
  store.prev[item] = NONE;
  store.append(item);
}

/** Advances a client's clock by one, by appending a GC struct without content. */
export function tick(store: Store, log: ClientLog): void {
  appendCollected(store, compose(store, log, GC, null, 1, NONE, NONE));
}

/** Cuts off the first `known` units of a received item, because the store has them already. */
function cutKnown(store: Store, item: number, known: number): void {
  const kind = store.kind(item);
  const content = store.content[item] ?? null;
  store.content[item] =
    kind === STRING && content !== null ? splitText(content as string, known)[1] : tailOf(kind, content, known);
  store.clock[item]! += known;
  store.length[item]! -= known;
  if (kind === GC) return;
  store.originClient[item] = store.client[item]!;
  store.originClock[item] = store.clock[item]! - 1;
  store.list[item] = OF_NEIGHBOURS;
}

/**
 * The fast path for remote typing. If the item directly continues its client's last item, this appends the content
 * there and returns true, which needs neither a new item nor a scan.
 */
function extendLast(store: Store, log: ClientLog, item: number, kind: number): boolean {
  if (log.count === 0 || (kind !== STRING && kind !== ANY)) return false;
  const { client, clock, originClient, originClock, rightClient, rightClock, next } = store;
  const last = log.items[log.count - 1]!;
  if (store.flags[last] !== store.flags[item] || originClient[item] !== client[item]) return false;
  if (originClock[item] !== clock[item]! - 1 || rightClient[item] !== rightClient[last]) return false;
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
 * Links an item into its list between its origins `left` and `right`, in the right order among concurrent items. Then
 * deletes what the insertion makes obsolete: the losing value of a map key, or the item itself if its parent is
 * deleted.
 * @param search - The scan state of the update that contains the item. Local edits pass none, because their origins are
 *   nearly always adjacent.
 */
export function integrate(
  store: Store,
  sequence: Sequence,
  item: number,
  left: number,
  right: number,
  search?: ScanState,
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

/** Returns the item after which `item` must be linked, or {@link NONE} for the front of the list. */
function placeOf(
  store: Store,
  sequence: Sequence,
  item: number,
  left: number,
  right: number,
  search: ScanState | undefined,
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
 * YATA's conflict resolution. Walks the items that were inserted concurrently between `item`'s origin and its right
 * origin, and returns the one after which `item` belongs.
 *
 * In the picture `{origin} b b {here} c {right}`, the items b are known to come before the new item, and c is still in
 * conflict with it. Every item passed gets an ordinal (Yjs's `itemsBeforeOrigin`), and those with an ordinal of at
 * least `cleared` are still in conflict (Yjs's `conflictingItems`).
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
    if (--store.scanSteps < 0) throw tooManyScanSteps();
    const sameOrigin = originClient[other] === fromClient && (fromClient === NONE || originClock[other] === fromClock);
    // Decide whether `other` goes before the new item. If both have the same origin, the lower client id goes first.
    // Otherwise `other` goes on the same side of the new item as its own origin. If its origin lies before the new
    // item's origin, the scan ends.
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

function tooManyScanSteps(): DocumentError {
  return new DocumentError("too-large", "too many concurrent insertions at one place");
}

/**
 * Deletes an item and, if it is a shared type, everything nested in it. The content stays in memory until the
 * transaction ends.
 */
export function erase(store: Store, item: number): void {
  if (store.isDeleted(item)) return;
  if (store.kind(item) !== TYPE) return eraseOne(store, item);
  // Use an explicit stack instead of recursion, because a remote replica can nest types arbitrarily deep.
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
          // The child was already deleted. Record it in `splits`, which makes the end of the transaction try to merge
          // it with its neighbours.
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

/**
 * Deletes a client's clocks [clock, end), as far as the store has them. The caller must remember the part that has not
 * arrived yet.
 */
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

/** Creates an item for a local edit, with `left` and `right` as its origins. The caller still has to integrate it. */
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
