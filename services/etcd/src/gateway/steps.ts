/**
 * Runs long work in steps of a few milliseconds, so that heartbeats, lease renewals and other clients need not wait for
 * it.
 */

import { setImmediate as nextTurn } from "node:timers/promises";

import type { Pause } from "../state/walk.ts";

const STEP_MS = 5;

/**
 * Runs a generator to its end, and waits for the promises that it yields.
 * @param isWanted - Called between the steps. If it returns false, the work is abandoned and the result is undefined.
 */
export async function inSteps<T>(
  work: Generator<Pause, T>,
  isWanted: () => boolean = () => true,
): Promise<T | undefined> {
  try {
    for (;;) {
      const end = performance.now() + STEP_MS;
      let loading: Pause;
      do {
        const step = work.next();
        if (step.done === true) return step.value;
        loading = step.value;
      } while (loading === undefined && performance.now() < end);
      // oxlint-disable-next-line no-await-in-loop -- the steps follow each other
      await Promise.all([loading, nextTurn()]);
      if (!isWanted()) return undefined;
    }
  } finally {
    // Close the generator, so that it releases what it holds if it is unfinished. The return value is not used.
    work.return(undefined as T);
  }
}
