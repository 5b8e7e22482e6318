/** Waits for conditions, with a deadline and without guessed delays. */

import { setTimeout as pause } from "node:timers/promises";

import { limitWait } from "@quorate/net/wait";

/**
 * The default deadline, long enough for a machine with two busy cores. Within this limit, no test depends on how long a
 * step takes.
 */
export const DEADLINE_MS = 30_000;
/** The longest pause between attempts. The pause doubles until it reaches this value. */
const POLL_MS = 40;

/** One check of a condition. It reports failure by throwing, or by returning undefined or false. */
export type Attempt<T> = () => Promise<T | undefined | false> | T | undefined | false;

/**
 * Repeats `attempt` until it succeeds, and resolves to its result.
 *
 * @param what - Description of the condition for the error. Default: the source of `attempt`.
 * @param abandon - Returns a reason once the condition can no longer change; the next attempt is then the last.
 * @throws Error that names the condition, and why the last attempt failed, after `deadlineMs`. An attempt that does not
 * end fails after the same time, but not before {@link DEADLINE_MS}.
 */
export function until<T>(
  what: string,
  attempt: Attempt<T>,
  deadlineMs?: number,
  abandon?: () => string | undefined,
): Promise<T>;
export function until<T>(attempt: Attempt<T>): Promise<T>;
export async function until<T>(
  what: string | Attempt<T>,
  attempt?: Attempt<T>,
  deadlineMs: number = DEADLINE_MS,
  abandon?: () => string | undefined,
): Promise<T> {
  if (typeof what !== "string") return until(what.toString(), what);
  const deadline = performance.now() + deadlineMs;
  for (let pauseMs = 2; ; pauseMs = Math.min(2 * pauseMs, POLL_MS)) {
    const abandoned = abandon?.();
    let reason = "";
    try {
      const limitMs = Math.max(deadlineMs, DEADLINE_MS);
      const value = await within("the attempt ends", Promise.resolve(attempt!()), limitMs);
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      reason = `: ${error instanceof Error ? error.message : String(error)}`;
    }
    if (abandoned !== undefined) throw new Error(`never: ${what}: ${abandoned}`);
    if (performance.now() > deadline) {
      throw new Error(`not within ${deadlineMs} ms: ${what}${reason}`);
    }
    await pause(pauseMs);
  }
}

/** Waits for a promise, and throws an error that names `what` if it has not settled by the deadline. */
export function within<T>(what: string, promise: Promise<T>, deadlineMs: number = DEADLINE_MS): Promise<T> {
  return limitWait(promise, { ms: deadlineMs }, () => {
    throw new Error(`not within ${deadlineMs} ms: ${what}`);
  });
}
