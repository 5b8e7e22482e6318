/**
 * A semaphore built from one lock per permit, plus one lock that serves as the queue. Only the holder of the queue's
 * lock competes for permits. Permits are therefore granted in call order, and only one client at a time waits on all of
 * them.
 */

import { checkWholeNumber } from "@quorate/kernel";

import { Holder, type Locking, type LockSettings } from "./lock.ts";

/**
 * Upper limit on the number of permits. While all permits are taken, the first waiting client queues for every one of
 * them, and needs a separate lease for each.
 */
const MOST_PERMITS = 1000;

/** Waits for a permit. The caller must run or release the result. */
export async function acquirePermit(
  locking: Locking,
  name: string,
  permits: number,
  settings: LockSettings,
): Promise<Holder> {
  if (typeof permits !== "number") throw new TypeError("the second argument must be the number of permits");
  checkWholeNumber("permits", permits, 1, MOST_PERMITS);
  const prefix = `${name}/permit-`;
  const names = Array.from({ length: permits }, (_, index) => `${prefix}${index + 1}`);
  const queue = await Holder.acquire(locking, `${name}/queue`, { ...settings, lockDelayMs: 0 });
  let permit: Holder | undefined;
  try {
    const held = new Set((await locking.service.locks({ prefix }, locking.wait)).map((lock) => lock.name));
    for (const free of names.filter((each) => !held.has(each))) {
      // A permit that looks free may still be in its lock-delay, so the attempt can fail.
      permit ??= await Holder.tryAcquire(locking, free, settings);
    }
    permit ??= await firstOf(locking, names, settings);
    return permit;
  } finally {
    await queue.leave();
  }
}

/** Waits for all the locks at once, and keeps whichever is granted first. */
async function firstOf(locking: Locking, names: readonly string[], settings: LockSettings): Promise<Holder> {
  const attempts = names.map((name) => {
    const stop = new AbortController();
    return { stop, holder: Holder.acquire(locking, name, { ...settings, signal: stop.signal }) };
  });
  const racing = Promise.race(attempts.map(({ holder }) => holder));
  let first: Holder | undefined;
  try {
    first = await racing;
    return first;
  } finally {
    for (const { stop } of attempts) stop.abort();
    // Withdraw the other attempts before returning, so that the next client in the queue finds those permits free.
    const releases = attempts.map(async ({ holder }) => (await holder) === first || (await holder).leave());
    await Promise.allSettled(releases);
  }
}
