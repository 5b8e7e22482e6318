/**
 * Builds one page of a list of locks. The next page is identified by a position instead of a name, because a name could
 * reveal a lock that the client may not read.
 */

import type { Lock, LockListing } from "./responses.ts";

/** Maximum number of entries on one page of a list. It also limits the changes in one update of a watch. */
export const PAGE = 50;
export const LISTED_PARTICIPANTS = 20;
/**
 * Locks with longer names are not listed, and longer keys are truncated. This limits the work for one name, which could
 * be a megabyte long.
 */
export const NAME_LENGTH = 1000;
/**
 * A page ends after this many locks have been examined, even if the filter or the client's permissions have excluded
 * all of them.
 */
const EXAMINED = 10_000;

export interface LockQuery {
  /** Only locks whose name contains this text are listed. */
  readonly filter: string;
  /** Number of locks that earlier pages have examined, whether they showed them or not. */
  readonly from: number;
}

/**
 * Returns the page of locks that `query` selects.
 * @param isVisible - Whether the client may read a lock. It is called before the filter is applied, so that a search's
 *   duration does not reveal whether hidden names match.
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

/**
 * Creates an `isVisible` function for locks whose names are paths. A client may see a lock only if it may also read all
 * ancestor paths, because otherwise it could not discover the name. Create a new function for each page.
 */
export function withAncestors(mayRead: (path: string) => boolean): (path: string) => boolean {
  const ancestors = new Map([["", mayRead("/")]]);
  const isVisible = (path: string): boolean => {
    const parent = path.slice(0, path.lastIndexOf("/"));
    if (!ancestors.has(parent)) ancestors.set(parent, isVisible(parent));
    return ancestors.get(parent)! && mayRead(path);
  };
  return isVisible;
}
