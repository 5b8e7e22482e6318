/** Waits for a promise with a limit. This file uses nothing of Node, because it also runs in browsers. */

/**
 * Timers to use in place of the real ones, to which the package's build binds `setTimeout`. With `globalThis`, a test
 * can fake them.
 */
export type Timers = Pick<typeof globalThis, "setTimeout" | "clearTimeout">;

/** The longest delay that `setTimeout` supports, about 25 days. It treats a longer one as no delay at all. */
export const LONGEST_TIMER_MS: number = 2 ** 31 - 1;

/**
 * Waits for a promise until `ms` have passed or the signal aborts. The timer keeps Node running until the wait ends.
 * @param cutShort - Called if the limit comes first. The wait then resolves to its result, or rejects with its error.
 */
export function limitWait<T>(
  promise: Promise<T>,
  { ms = Infinity, signal, timers }: { ms?: number; signal?: AbortSignal | undefined; timers?: Timers | undefined },
  cutShort: () => T,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const detach = (): void => {
      (timers?.clearTimeout ?? clearTimeout)(timer);
      signal?.removeEventListener("abort", onLimit);
    };
    const onLimit = (): void => {
      detach();
      try {
        resolve(cutShort());
      } catch (error) {
        reject(error);
      }
    };
    const timer = startTimer(ms, onLimit, timers);
    signal?.addEventListener("abort", onLimit);
    if (signal?.aborted === true) onLimit();
    void promise.then(resolve, reject).then(detach);
  });
}

/** Waits for a promise for at most `ms`, as `close` does. Resolves to whether the promise was fulfilled in time. */
export function atMost(ms: number, promise: Promise<unknown>, timers?: Timers): Promise<boolean> {
  const isFulfilled = promise.then(() => true);
  return limitWait(isFulfilled, { ms, timers }, () => false);
}

/**
 * Like `setTimeout`, but a delay that is too long for a timer, such as `Infinity`, never ends. A deadline that has
 * passed gives a negative delay, which counts as 0, because newer versions of Node print a warning for it.
 */
export function startTimer(
  ms: number,
  callback: () => void,
  timers?: Timers,
): ReturnType<typeof setTimeout> | undefined {
  return ms > LONGEST_TIMER_MS ? undefined : (timers?.setTimeout ?? setTimeout)(callback, Math.max(0, ms));
}
