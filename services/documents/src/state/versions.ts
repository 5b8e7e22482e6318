/** Decides which versions of a document are kept. Older versions are thinned out more than recent ones. */

import type { Content } from "./contents.ts";

/** A state of a document that can be restored. */
export interface Version {
  /** Identifies the version. No other version of the document gets this time, even after this one has been removed. */
  readonly timeMs: number;
  /** The operator's label, or "" for a version that was kept automatically. */
  readonly label: string;
  /**
   * The delta that rebuilds this version from the next newer version. The newest version is rebuilt from the document
   * as it was last written to disk.
   */
  readonly content: Content;
}

/** Maximum number of versions without a label. */
const UNLABELLED = 20;
/**
 * Maximum number of versions with a label. Only the application removes those, so a further one is refused. There has
 * to be a limit, because reading a version goes through all newer ones.
 */
export const LABELLED: number = 100;

/**
 * If there are too many automatic versions, this chooses the one that would be missed least. Removing a version leaves
 * a gap in time between its neighbours, and we choose the one whose gap is smallest relative to its age. The oldest and
 * the newest version are never chosen.
 * @param all - All versions, oldest first.
 */
export function surplusOf(all: readonly Version[]): Version | undefined {
  const versions = all.filter(({ label }) => label === "");
  if (versions.length <= UNLABELLED) return undefined;
  const newest = versions.at(-1)!.timeMs;
  let found = versions[1]!;
  let least = Infinity;
  for (let i = 1; i < versions.length - 1; i++) {
    const gap = versions[i + 1]!.timeMs - versions[i - 1]!.timeMs;
    const age = newest - versions[i]!.timeMs;
    if (gap / (age + 1) >= least) continue;
    least = gap / (age + 1);
    found = versions[i]!;
  }
  return found;
}
