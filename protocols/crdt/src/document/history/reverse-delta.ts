/**
 * Stores an earlier state of a document as its difference from a later one. This is a reverse delta, as in RCS (W. F.
 * Tichy, Software: Practice and Experience 15(7), 1985).
 *
 * A later state has all ids of an earlier one, and lacks only the content that was deleted since. So a reverse delta
 * consists of the earlier state vector and the structs that were deleted since, as they were before. Its size depends
 * on the deletions, not on the document. Pending updates, which waited for missing ones, are not part of it.
 */

import { Reader } from "@quorate/kernel";

import { sortRanges, without } from "../core/changes.ts";
import type { ClientLog } from "../core/client-log.ts";
import { GC } from "../core/content.ts";
import { Doc, type DocOptions } from "../core/doc.ts";
import { NONE } from "../core/items.ts";
import type { Store } from "../core/store.ts";
import { halvesPair } from "../core/typing.ts";
import { clocksOf, writeClocks, written } from "../wire/encode.ts";
import { load } from "../wire/load.ts";
import { idsIn, mergeUpdates, partOf, takeClocks } from "../wire/updates.ts";

interface Delta {
  readonly clocks: ReadonlyMap<number, number>;
  readonly update: Uint8Array;
}

/**
 * The first byte of an encoded reverse delta, the difference that leads back to an earlier state. A whole document from
 * `save` starts with another byte, so the two can be told apart.
 */
const TAG = 0;

/**
 * Returns the reverse delta that leads from `present` back to `past`, an earlier state of the same document.
 * @example
 * const [past, present] = [new Doc({ client: 1 }), new Doc({ client: 1 })];
 * present.root("body", SharedText).insert(0, "draft");
 * const delta = reverseDelta(past, present);
 * docBefore(present, delta, { client: 2 }).root("body", SharedText).toString(); // ""
 */
export function reverseDelta(past: Doc, present: Doc): Uint8Array {
  const changed = new Map<number, number[]>();
  // Skip the comparison if both are the same document, because comparing a large one item by item is slow.
  for (const log of past === present ? [] : past.store.logs) {
    const ranges = changedRanges(past.store, log, present.store);
    if (ranges.length > 0) changed.set(log.id, ranges);
  }
  const update = changed.size === 0 ? mergeUpdates([]) : partOf(past.encode(), changed);
  return encodeDelta({ clocks: clocksOf(past.store), update });
}

/**
 * Combines two successive reverse deltas into one. If `newer` leads from state C back to B, and `older` from B back to
 * A, the result leads from C back to A.
 * @example
 * const doc = new Doc({ client: 1 });
 * const delta = joinDeltas(reverseDelta(doc, doc), reverseDelta(doc, doc));
 */
export function joinDeltas(older: Uint8Array, newer: Uint8Array): Uint8Array {
  const delta = decodeDelta(older);
  return encodeDelta({ ...delta, update: overlay(delta, decodeDelta(newer).update) });
}

/**
 * Rebuilds an earlier state of `present` as a new document. `delta` is the result of {@link reverseDelta}. It may also
 * be the earlier document as encoded by `save`, which works with any later state.
 * @example
 * const doc = new Doc({ client: 1 });
 * const copy = docBefore(doc, reverseDelta(doc, doc), { client: 2 });
 */
export function docBefore(present: Doc, delta: Uint8Array, options: DocOptions): Doc {
  const past = new Doc(options);
  past.apply(overlay(decodeDelta(delta), present.encode()));
  return past;
}

/**
 * Builds the update that holds the earlier state. It takes the items that the reverse delta contains, and fills in all
 * other ids of the earlier state vector from the update `later`.
 */
function overlay({ clocks, update }: Delta, later: Uint8Array): Uint8Array {
  const { structs } = idsIn([update]);
  const rest = new Map<number, number[]>();
  for (const [client, next] of clocks) rest.set(client, without([0, next], [...(structs.get(client) ?? [])]));
  return mergeUpdates([update, partOf(later, rest)]);
}

/** Returns the clock ranges of a client's structs that differ between `past` and `present`. */
function changedRanges(past: Store, log: ClientLog, present: Store): number[] {
  const ranges: number[] = [];
  for (const item of log.items.slice(0, log.count)) {
    const later = present.knownLog(log.id)!;
    const start = past.clock[item]!;
    const end = start + past.length[item]!;
    for (let clock = start; clock < end;) {
      const now = later.items[present.at(later, clock)]!;
      const next = Math.min(end, present.clock[now]! + present.length[now]!);
      // If a surrogate pair has been split since, both halves have become U+FFFD and so count as changed.
      if (halvesPair(past, item, clock - start)) ranges.push(clock - 1, 2);
      const isSame = past.isDeleted(item) === present.isDeleted(now) && isOrphan(past, item) === isOrphan(present, now);
      if (!isSame) ranges.push(clock, next - clock);
      clock = next;
    }
  }
  sortRanges(ranges);
  return ranges;
}

/**
 * Whether the shared type that contains an item is deleted. Garbage collection may then erase the item's position in
 * its list, although neighbouring items refer to it.
 */
function isOrphan(store: Store, item: number): boolean {
  if (store.kind(item) === GC) return true;
  const parent = store.sequenceOf(item).branch.item;
  return parent !== NONE && store.isDeleted(parent);
}

function encodeDelta({ clocks, update }: Delta): Uint8Array {
  return written((writer) => {
    writer.byte(TAG);
    writeClocks(writer, clocks);
    writer.raw(update);
  });
}

function decodeDelta(bytes: Uint8Array): Delta {
  const reader = new Reader(bytes);
  if (reader.byte() === TAG) return { clocks: takeClocks(reader), update: bytes.subarray(reader.offset) };
  const whole = load(bytes, { client: 0, cleansUp: false, pendingBytes: Number.MAX_SAFE_INTEGER });
  return { clocks: clocksOf(whole.store), update: whole.encode() };
}
