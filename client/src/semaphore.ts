/**
 * A semaphore built from one lock per permit, plus one lock that serves as the queue. Only the holder of the queue's
 * lock competes for permits. Permits are therefore granted in call order, and only one client at a time waits on all of
 * them.
 */

import { checkKey } from "./keys.ts";
import { Holder, type Locking, type LockOptions, type Work } from "./lock.ts";
import { orAborted } from "./signals.ts";

/** The options of a lock, except for `shared`. They apply to the permit. */
export type SemaphoreOptions = Omit<LockOptions, "shared">;

/**
 * Upper limit on the number of permits. While all permits are taken, the first waiting client queues for every one of
 * them, and needs a separate lease for each.
 */
const MOST_PERMITS = 1000;

export async function withPermit<T>(
  locking: Locking,
  name: string,
  permits: number,
  work: Work<T>,
  options: SemaphoreOptions,
): Promise<T> {
  checkKey(name);
  if (!Number.isInteger(permits) || permits < 1 || permits > MOST_PERMITS) {
    throw new RangeError(`permits must be a whole number from 1 to ${MOST_PERMITS}`);
  }
  const prefix = `${name}/permit-`;
  const names = Array.from({ length: permits }, (_, index) => `${prefix}${index + 1}`);
  const own = { ...options, shared: false };
  const queue = await Holder.acquire(locking, `${name}/queue`, { ...own, delay: 0 });
  let permit: Holder | undefined;
  try {
    const held = new Set((await locking.service.locks({ prefix })).map((lock) => lock.name));
    for (const free of names.filter((each) => !held.has(each))) {
      // A permit that looks free may still be in its lock-delay, so the attempt can fail.
      permit ??= await Holder.tryAcquire(locking, free, own);
    }
    permit ??= await firstOf(locking, names, own);
  } finally {
    await queue.release();
  }
  return permit.run(work);
}

/** Waits for all the locks at once, and keeps whichever is granted first. */
async function firstOf(locking: Locking, names: readonly string[], options: LockOptions): Promise<Holder> {
  const attempts = names.map((name) => {
    const stop = new AbortController();
    return { stop, holder: Holder.acquire(locking, name, { ...options, signal: stop.signal }) };
  });
  const racing = Promise.race(attempts.map(({ holder }) => holder));
  let first: Holder | undefined;
  try {
    first = await (options.signal ? orAborted(racing, options.signal) : racing);
    return first;
  } finally {
    for (const { stop } of attempts) stop.abort();
    // Withdraw the other attempts before returning, so that the next client in the queue finds those permits free.
    const releases = attempts.map(async ({ holder }) => (await holder) === first || (await holder).release());
    await Promise.allSettled(releases);
  }
}
