/** Which users have edited a document between two of its versions. */

/** A user has edited at this time. One edit stands for all of that user before the next version. */
export interface Authorship {
  readonly user: string;
  readonly timeMs: number;
}

/** Oldest first. */
type Versions = readonly { readonly timeMs: number }[];

/** Approximate memory of an {@link Authorship}. */
export const AUTHORSHIP_BYTES = 100;

/** Adds an edit that is later than all versions. */
export function withAuthor(
  authors: readonly Authorship[],
  versions: Versions,
  edit: Authorship,
): readonly Authorship[] {
  const sinceMs = versions.at(-1)?.timeMs ?? -1;
  if (authors.some(({ user, timeMs }) => timeMs > sinceMs && user === edit.user)) return authors;
  // After a version was removed, a user can have two edits between the same versions.
  const kept = new Map<string, Authorship>();
  for (const each of [...authors, edit]) {
    kept.set(`${versions.findIndex(({ timeMs }) => timeMs >= each.timeMs)} ${each.user}`, each);
  }
  return [...kept.values()];
}

/** The users that have edited between the version of this time and the one before it. */
export function authorsOf(
  { authors, versions }: { readonly authors: readonly Authorship[]; readonly versions: Versions },
  versionMs: number,
): readonly string[] {
  const sinceMs = versions.findLast(({ timeMs }) => timeMs < versionMs)?.timeMs ?? -1;
  const own = authors.filter(({ timeMs }) => timeMs > sinceMs && timeMs <= versionMs);
  return [...new Set(own.map(({ user }) => user))];
}
