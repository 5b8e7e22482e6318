/**
 * Describes a state of a document by the ids of its insertions and deletions. Two states can then be compared without
 * decoding either of them again.
 */

import { sortRanges, without } from "../core/changes.ts";
import { type Doc } from "../core/doc.ts";
import { clocksOf, deletedRanges } from "../wire/encode.ts";
import { type Bytes } from "../wire/input.ts";
import { idsIn } from "../wire/updates.ts";

/** Sorted ranges of clocks (clock, length, …) by client id. */
type Ranges = ReadonlyMap<number, readonly number[]>;

export interface Ids {
  /** Everything that was ever inserted, including what has been deleted since. */
  readonly structs: Ranges;
  readonly deletes: Ranges;
}

/** Returns the ids in a document, including those of updates that wait for missing ones. */
export function idsOf(doc: Doc): Ids {
  const waiting = idsIn(doc.waiting());
  const structs = new Map([...clocksOf(doc.store)].map(([client, next]) => [client, [0, next]]));
  return { structs: union(structs, waiting.structs), deletes: union(deletedRanges(doc.store), waiting.deletes) };
}

/**
 * Returns the ids in an update.
 * @throws DocumentError `malformed` or `too-large`.
 */
export function idsOfUpdate(update: Bytes): Ids {
  const { structs, deletes } = idsIn([update]);
  return { structs: union(new Map(), structs), deletes };
}

/** Whether the state `whole` has all insertions and deletions of the state `part`. */
export function covers(whole: Ids, part: Ids): boolean {
  return unitsOf(part.structs, whole.structs) + unitsOf(part.deletes, whole.deletes) === 0;
}

/** Counts the units that lie in `ranges`, but not in `except`. */
function unitsOf(ranges: Ranges, except: Ranges): number {
  let units = 0;
  for (const [client, own] of ranges) {
    if (own === except.get(client)) continue;
    const rest = without(own, except.get(client)?.slice());
    for (let at = 1; at < rest.length; at += 2) units += rest[at]!;
  }
  return units;
}

function union(first: Ranges, second: Ranges): Ranges {
  if (second.size === 0) return first;
  const all = new Map(first);
  for (const [client, ranges] of second) {
    const joined = ranges.concat(first.get(client) ?? []);
    sortRanges(joined);
    all.set(client, joined);
  }
  return all;
}
