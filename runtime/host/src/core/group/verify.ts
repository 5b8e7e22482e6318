/**
 * Reads a group's values to check them, and reports the damaged ones. The scrub and the status report use this, and it
 * runs in the group's own thread.
 */

import type { ValueRef, Values } from "@quorate/consensus";

/**
 * One batch of the background scan for damaged values: check `count` values whose reference numbers are above `after`.
 * The scan ends at the reference `until`, so that new writes cannot prolong it forever.
 */
export interface ScrubStep {
  readonly after: ValueRef;
  readonly until: ValueRef;
  readonly count: number;
}

export interface Verified {
  /** How many values were read. `bytes` is their total size. */
  readonly count: number;
  readonly bytes: number;
  /** Where the next step continues, or undefined if the pass is complete. */
  readonly next: Omit<ScrubStep, "count"> | undefined;
}

/** The damaged values of a group on this node. */
export interface ValueDamage {
  /**
   * How many damaged values the scrub or readers have found since the group started. `repaired` is how many of them
   * were repaired.
   */
  readonly found: number;
  readonly repaired: number;
  /** How many values are still damaged because no reachable member has a good copy. `labels` names the first few. */
  readonly unavailable: number;
  readonly labels: readonly string[];
}

const LABELS = 10;

/** Reads some values from the disk. The replica repairs those that are damaged. */
export async function verifyValues(values: Values | undefined, step: ScrubStep): Promise<Verified> {
  if (values?.file === undefined) return { count: 0, bytes: 0, next: undefined };
  const until = Math.min(step.until, values.lastRef);
  const refs = values.live.after(step.after, step.count).filter((ref) => ref <= until);
  // Another thread reads the pages, so that a slow disk does not block this one.
  await values.file.prefetch(refs);
  const bytes = refs.reduce((sum, ref) => sum + values.verify(ref), 0);
  const after = refs.at(-1);
  return { count: refs.length, bytes, next: after === undefined ? undefined : { after, until } };
}

export function damageOf(values: Values, { found, repaired }: Pick<ValueDamage, "found" | "repaired">): ValueDamage {
  const labels: string[] = [];
  let unavailable = 0;
  for (const { status, label } of values.lost.all.values()) {
    if (status === "unavailable" && ++unavailable <= LABELS) labels.push(label);
  }
  return { found, repaired, unavailable, labels };
}
