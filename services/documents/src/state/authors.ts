/** Which users have edited a document between two of its versions. */

/**
 * Records that a user edited the document at this time. One record stands for all of that user's edits before the next
 * version.
 */
export interface Authorship {
  readonly user: string;
  readonly timeMs: number;
}

/** The times of a document's versions, oldest first. */
type Versions = readonly { readonly timeMs: number }[];

/** Approximate memory of an {@link Authorship}. */
export const AUTHORSHIP_BYTES = 100;

/** Returns `authors` with a new edit added. The edit must be later than all versions. */
export function withAuthor(
  authors: readonly Authorship[],
  versions: Versions,
  edit: Authorship,
): readonly Authorship[] {
  const sinceMs = versions.at(-1)?.timeMs ?? -1;
  if (authors.some(({ user, timeMs }) => timeMs > sinceMs && user === edit.user)) return authors;
  // Between two consecutive versions, keep only one record per user. Duplicates arise when a version is removed and the
  // periods before and after it merge.
  const kept = new Map<string, Authorship>();
  for (const each of [...authors, edit]) {
    kept.set(`${versions.findIndex(({ timeMs }) => timeMs >= each.timeMs)} ${each.user}`, each);
  }
  return [...kept.values()];
}

/** Returns the users who edited between the version at `versionMs` and the version before it. */
export function authorsOf(
  { authors, versions }: { readonly authors: readonly Authorship[]; readonly versions: Versions },
  versionMs: number,
): readonly string[] {
  const sinceMs = versions.findLast(({ timeMs }) => timeMs < versionMs)?.timeMs ?? -1;
  const own = authors.filter(({ timeMs }) => timeMs > sinceMs && timeMs <= versionMs);
  return [...new Set(own.map(({ user }) => user))];
}
