/** One page of a list of locks. Pages are found by position, since a name could be that of a lock which the client may not read. */

import type { Lock, LockListing } from "./things.ts";

/** Entries of a page, and changes of one line of a watch. */
export const PAGE = 50;
export const LISTED_PARTICIPANTS = 20;
/** A page ends after this many locks, also if the filter or the client's rights have left none of them. */
const EXAMINED = 10_000;

export interface LockQuery {
  /** A part of the name. */
  readonly filter: string;
  /** Number of locks on earlier pages, shown or not. */
  readonly from: number;
}

/** @param lockOf - Undefined if the client may not read the lock. */
export function lockPage(
  names: Iterable<string>,
  { filter, from }: LockQuery,
  lockOf: (name: string) => Lock | undefined,
): LockListing {
  const locks: Lock[] = [];
  let next: string | undefined;
  let position = -1;
  for (const name of names) {
    if (++position < from) continue;
    if (locks.length === PAGE || position === from + EXAMINED) {
      next = String(position);
      break;
    }
    const lock = name.includes(filter) ? lockOf(name) : undefined;
    if (lock !== undefined) locks.push(lock);
  }
  return { locks: locks.toSorted((a, b) => (a.name < b.name ? -1 : 1)), next };
}
