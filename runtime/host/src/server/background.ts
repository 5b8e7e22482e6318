/** Paces long work that is not urgent, such as a backup, so that it adds little to the latency of requests. */

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

import type { Group } from "../core/group/group.ts";

/** How long background work should run between two pauses, if it can be divided that finely. */
export const BACKGROUND_SLICE_MS = 0.5;
/** A group counts as busy for this long after it last handled a request, a message or a timer. */
const BUSY_MS = 5;
/** After a burst of background work, pause for this many times the duration of the burst. */
const PAUSE_FACTOR = 4;
/**
 * The longest pause after a burst of background work. The cap is needed because a burst seems very long if the garbage
 * collector or the operating system interrupted it.
 */
const MAX_PAUSE_MS = 20;

type Groups = readonly Pick<Group<unknown>, "idleMs">[];

/**
 * Returns how many milliseconds to pause after `sliceMs` of background work. The result is 0 if all groups were idle
 * before that work began.
 */
export function pauseAfter(groups: Groups, sliceMs: number): number {
  if (groups.every(({ idleMs }) => idleMs >= sliceMs + BUSY_MS)) return 0;
  return Math.min(MAX_PAUSE_MS, Math.ceil(PAUSE_FACTOR * sliceMs));
}

/**
 * Gives client requests time to run after `sliceMs` of background work. If any group is busy, this pauses for a while.
 * Otherwise it only waits for the next event-loop iteration.
 *
 * Under load, waiting for one iteration is not enough. A request takes several iterations, and would be delayed by
 * background work in every one of them.
 */
export function yieldToRequests(groups: Groups, sliceMs: number): Promise<void> {
  const pauseMs = pauseAfter(groups, sliceMs);
  return pauseMs === 0 ? nextTurn() : sleep(pauseMs);
}
