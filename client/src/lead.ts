/** Leadership: a lock that is acquired again after each loss. */

import { hasCode, pause } from "@quorate/calls";

import { type Lock, type Locking, type LockOptions, withLock } from "./lock.ts";
import { type Settled, settled } from "./settled.ts";

type Term<T> = Settled<T> | { readonly type: "lost" };

const RETRY_MS = 200;

/**
 * Runs `work` each time that this client is elected, until one run ends without a loss of the leadership. Resolves to its
 * result, or throws its error.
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
    // These concern the election: errors of the work are values here. If the leadership was lost, they do not matter.

    if (hasCode(error, "lost", "unavailable")) return { type: "lost" };
    throw error;
  }
}
