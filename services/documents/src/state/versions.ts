/** Decides which versions of a document are kept. Older versions are thinned out more than recent ones. */

import type { Content } from "./contents.ts";

/** A state of a document that can be restored. */
export interface Version {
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
/** Maximum number of versions with a label. Beyond that, the oldest is removed. */
const LABELLED = 20;

/**
 * Returns the versions to remove in order to stay within the limits.
 * @param versions - All versions, oldest first.
 */
export function surplusOf(versions: readonly Version[]): readonly Version[] {
  const labelled = versions.filter(({ label }) => label !== "");
  const others = versions.filter(({ label }) => label === "");
  const surplus = labelled.slice(0, Math.max(0, labelled.length - LABELLED));
  return others.length > UNLABELLED ? [...surplus, mostDispensable(others)] : surplus;
}

/**
 * Chooses the version that would be missed least. Removing a version leaves a gap in time between its neighbours, and
 * we choose the one whose gap is smallest relative to its age. The oldest and the newest version are never chosen.
 */
function mostDispensable(versions: readonly Version[]): Version {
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
