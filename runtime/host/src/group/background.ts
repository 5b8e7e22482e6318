/** Paces long work that is not urgent, such as a backup, so that it adds little to the latency of requests. */

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

import type { Group } from "./group.ts";

/** The length of a slice, for work that can be divided so finely. */
export const BACKGROUND_SLICE_MS = 0.5;
/** A group counts as busy for this long after a step. */
const BUSY_MS = 5;
/** A pause is this many times as long as the slice before it. */
const PAUSE_FACTOR = 4;
/** Limits the pause after a slice that the garbage collector or the operating system has interrupted. */
const MAX_PAUSE_MS = 20;

type Groups = readonly Pick<Group<unknown>, "idleMs">[];

/** The pause in ms after a slice that took `sliceMs`; 0 if all groups were idle before it. */
export function pauseAfter(groups: Groups, sliceMs: number): number {
  if (groups.every(({ idleMs }) => idleMs >= sliceMs + BUSY_MS)) return 0;
  return Math.min(MAX_PAUSE_MS, Math.ceil(PAUSE_FACTOR * sliceMs));
}

/**
 * Waits after a slice of background work that took `sliceMs`: for a pause if one of the groups is busy, otherwise for the
 * next turn of the event loop. A request takes several turns, and without pauses it would wait for a slice in each.
 */
export function yieldToRequests(groups: Groups, sliceMs: number): Promise<void> {
  const pauseMs = pauseAfter(groups, sliceMs);
  return pauseMs === 0 ? nextTurn() : sleep(pauseMs);
}
