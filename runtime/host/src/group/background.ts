/** Paces long work that is not urgent, such as a backup, so that it adds little to the latency of requests. */

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

import type { Group } from "./group.ts";

/** How long background work should run between two pauses, if it can be divided that finely. */
export const BACKGROUND_SLICE_MS = 0.5;
/** A group counts as busy for this long after it last handled a request, a message or a timer. */
const BUSY_MS = 5;
/** A pause lasts this many times as long as the slice of work before it. */
const PAUSE_FACTOR = 4;
/**
 * Caps the pause, because a slice of work can seem very long if the garbage collector or the operating system
 * interrupted it.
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
 * Yields after a slice of background work that took `sliceMs`. If a group is busy, this pauses for a while; otherwise
 * it only waits for the next turn of the event loop.
 *
 * The pause is needed because a request takes several turns, and would otherwise wait for a slice of work in each.
 */
export function yieldToRequests(groups: Groups, sliceMs: number): Promise<void> {
  const pauseMs = pauseAfter(groups, sliceMs);
  return pauseMs === 0 ? nextTurn() : sleep(pauseMs);
}
