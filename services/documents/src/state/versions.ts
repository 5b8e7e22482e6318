/** Which versions of a document are kept: the older they are, the fewer. */

import type { Content } from "./contents.ts";

/** A state of a document that can be restored. */
export interface Version {
  readonly timeMs: number;
  /** Empty for those that are kept automatically. */
  readonly label: string;
  /** The reverse delta from the next version; for the newest, from the stored form of the document. */
  readonly content: Content;
}

/** Maximum number of versions without a label. */
const UNLABELLED = 20;
/** Maximum number of versions with one: the oldest is removed first. */
const LABELLED = 20;

/** The versions that are to be removed. @param versions - Oldest first. */
export function surplusOf(versions: readonly Version[]): readonly Version[] {
  const labelled = versions.filter(({ label }) => label !== "");
  const others = versions.filter(({ label }) => label === "");
  const surplus = labelled.slice(0, Math.max(0, labelled.length - LABELLED));
  return others.length > UNLABELLED ? [...surplus, mostDispensable(others)] : surplus;
}

/** The version that leaves the shortest gap when it is removed, in proportion to its age. The oldest and the newest stay. */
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
