/** One page of a list of locks. Pages are found by position, since a name could be that of a lock which the client may not read. */

import type { Lock, LockListing } from "./things.ts";

/** Entries of a page, and changes of one line of a watch. */
export const PAGE = 50;
export const LISTED_PARTICIPANTS = 20;
/** Limits the work for one name, which may have a megabyte. Locks with longer names are not listed, and keys are cut. */
export const NAME_LENGTH = 1000;
/** A page ends after this many locks, also if the filter or the client's rights have left none of them. */
const EXAMINED = 10_000;

export interface LockQuery {
  /** A part of the name. */
  readonly filter: string;
  /** Number of locks on earlier pages, shown or not. */
  readonly from: number;
}

/**
 * @param isVisible - Whether the client may read a lock. It is called before the filter is applied, so that the duration of
 *   a search does not depend on whether hidden names match.
 */
export function lockPage(
  names: Iterable<string>,
  { filter, from }: LockQuery,
  isVisible: (name: string) => boolean,
  lockOf: (name: string) => Lock,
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
    if (name.length > NAME_LENGTH || !isVisible(name)) continue;
    if (name.includes(filter)) locks.push(lockOf(name));
  }
  return { locks: locks.toSorted((a, b) => (a.name < b.name ? -1 : 1)), next };
}

/** The `isVisible` of one page, for locks in a tree. A client can find a name only by listing all its ancestors. */
export function withAncestors(mayRead: (path: string) => boolean): (path: string) => boolean {
  const ancestors = new Map([["", mayRead("/")]]);
  const isVisible = (path: string): boolean => {
    const parent = path.slice(0, path.lastIndexOf("/"));
    if (!ancestors.has(parent)) ancestors.set(parent, isVisible(parent));
    return ancestors.get(parent)! && mayRead(path);
  };
  return isVisible;
}
