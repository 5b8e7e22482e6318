/** Waits for conditions, with a deadline and without guessed delays. */

import { setTimeout as pause } from "node:timers/promises";

/** Enough for a machine with two busy cores. No test depends on the duration of a step within this limit. */
export const DEADLINE_MS = 30_000;
const POLL_MS = 40;

/**
 * Repeats `attempt` until it returns neither undefined nor false.
 *
 * @param what - Description of the condition for the error.
 * @throws Error that names the condition, and why the last attempt failed, after `deadlineMs`. An attempt that does not
 * end fails after the same time, but not before {@link DEADLINE_MS}.
 */
export async function until<T>(
  what: string,
  attempt: () => Promise<T | undefined | false> | T | undefined | false,
  deadlineMs: number = DEADLINE_MS,
): Promise<T> {
  const deadline = performance.now() + deadlineMs;
  for (;;) {
    let reason = "";
    try {
      const limitMs = Math.max(deadlineMs, DEADLINE_MS);
      const value = await within("the attempt ends", Promise.resolve(attempt()), limitMs);
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      reason = `: ${error instanceof Error ? error.message : String(error)}`;
    }
    if (performance.now() > deadline) {
      throw new Error(`not within ${deadlineMs} ms: ${what}${reason}`);
    }
    await pause(POLL_MS);
  }
}

/** Waits for a promise, with the same deadline and error. */
export async function within<T>(
  what: string,
  promise: Promise<T>,
  deadlineMs: number = DEADLINE_MS,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not within ${deadlineMs} ms: ${what}`)), deadlineMs);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
