/** The part of the scrub and of the status that runs in the thread of a group: it reads values, and reports the damaged ones. */

import type { ValueRef, Values } from "@quorate/consensus";

/** Asks for `count` values with references above `after`. A pass ends at `until`, so that it does not follow new values for ever. */
export interface ScrubStep {
  readonly after: ValueRef;
  readonly until: ValueRef;
  readonly count: number;
}

export interface Verified {
  /** The number and the size of the values that were read. */
  readonly count: number;
  readonly bytes: number;
  /** Where the pass continues; undefined at its end. */
  readonly next: Omit<ScrubStep, "count"> | undefined;
}

/** The damaged values of a group on this node. */
export interface ValueDamage {
  /** How many were found since the group started, by the scrub or by readers, and how many of those were repaired. */
  readonly found: number;
  readonly repaired: number;
  /** How many are damaged now because no member that is reachable has a good copy, and the labels of the first ones. */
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

export function damageOf(
  values: Values,
  { found, repaired }: Pick<ValueDamage, "found" | "repaired">,
): ValueDamage {
  const labels: string[] = [];
  let unavailable = 0;
  for (const { status, label } of values.lost.all.values()) {
    if (status === "unavailable" && ++unavailable <= LABELS) labels.push(label);
  }
  return { found, repaired, unavailable, labels };
}
