/** A lock that the application holds as an object, for work that does not fit into one function. */

import { atMost, type CloseOptions, closeTimeout } from "@quorate/calls";

import type { Lock } from "./lock.ts";

/** What `acquire` adds to a held lock. */
export interface LockHandle {
  /**
   * Releases the lock. If no node answers, it expires after its `ttlMs`.
   * @throws QuorateError `lost`, with the outcome `unknown`, if the lock was lost before this call. Another holder may
   *   then have been at work beside you.
   * @example
   * await lock.close();
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Resolves when a call has its lock, and lets that call's work last until the handle is closed. */
export function handleOf<Held extends Pick<Lock, "signal">>(
  call: (work: (held: Held) => Promise<void>) => Promise<void>,
): Promise<Held & LockHandle> {
  return new Promise((resolve, reject) => {
    const work = (held: Held): Promise<void> =>
      new Promise((end) => {
        const close = async (options: CloseOptions = {}): Promise<void> => {
          const timeoutMs = closeTimeout(options, Infinity);
          end();
          if (await atMost(timeoutMs, Promise.allSettled([called]))) await called;
        };
        resolve({ ...held, close, [Symbol.asyncDispose]: () => close() });
      });
    const called = call(work);
    called.catch(reject);
  });
}
