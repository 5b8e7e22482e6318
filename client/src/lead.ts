/** Leader election, implemented as a lock that is requested again whenever it is lost. */

import { hasCode, pause } from "@quorate/calls";

import { type Lock, type Locking, type LockOptions, withLock } from "./lock.ts";
import { type Settled, settled } from "./settled.ts";

type Term<T> = Settled<T> | { readonly type: "lost" };

const RETRY_MS = 200;

/**
 * Runs `work` each time this client is elected, until one run finishes without losing the leadership. Resolves to that
 * run's result, or throws its error.
 */
export async function lead<T>(
  locking: Locking,
  name: string,
  work: (leader: Lock) => T | Promise<T>,
  options: LockOptions,
): Promise<T> {
  for (;;) {
    const term = await elected(locking, name, work, options);
    if (term.type === "ended") return term.value;
    if (term.type === "failed") throw term.error;
    await pause(RETRY_MS, { signal: locking.stop });
    locking.stop.throwIfAborted();
  }
}

async function elected<T>(
  locking: Locking,
  name: string,
  work: (leader: Lock) => T | Promise<T>,
  options: LockOptions,
): Promise<Term<T>> {
  try {
    return await withLock(locking, name, (leader) => settled(() => work(leader)), options);
  } catch (error) {
    // These errors come from the election, because `settled` turns the work's own errors into values. After a lost
    // leadership we ignore the work's result and campaign again.

    if (hasCode(error, "lost", "unavailable")) return { type: "lost" };
    throw error;
  }
}
