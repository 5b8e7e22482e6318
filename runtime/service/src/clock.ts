/** The clock and timers that a service's gateway uses. Tests and the simulator supply their own implementation. */

import { ValueLost } from "@quorate/consensus";

export interface Clock {
  /** Returns a monotonic time in milliseconds. */
  now(): number;
  /** Returns the time of day in milliseconds since 1970. */
  wallMs(): number;
  /**
   * Calls `tick` every `ms` milliseconds until the returned function is called. The timer does not keep the program
   * running.
   */
  every(ms: number, tick: () => void): () => void;
  /** Calls `task` after `ms` milliseconds, unless the returned function is called first. */
  after(ms: number, task: () => void): () => void;
  /**
   * Calls `task` once the input of this turn of the event loop has been handled, unless the returned function is called
   * first.
   */
  soon(task: () => void): () => void;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  wallMs: () => Date.now(),
  every(ms, tick) {
    const timer = setInterval(tick, ms);
    timer.unref();
    return () => clearInterval(timer);
  },
  after(ms, task) {
    const timer = setTimeout(task, ms);
    return () => clearTimeout(timer);
  },
  soon(task) {
    const immediate = setImmediate(task);
    return () => clearImmediate(immediate);
  },
};

/** Returns the system clock, but with timers that pass any error from their callback to `fail`. */
export function guardedClock(fail: (error: unknown) => void): Clock {
  const guarded = (task: () => void) => (): void => {
    try {
      task();
    } catch (error) {
      // Do not fail the service because a stored value is damaged. The value is being fetched from another member, and
      // a restart would forget about that repair.
      if (!(error instanceof ValueLost)) fail(error);
    }
  };
  return {
    ...systemClock,
    every: (ms, tick) => systemClock.every(ms, guarded(tick)),
    after: (ms, task) => systemClock.after(ms, guarded(task)),
    soon: (task) => systemClock.soon(guarded(task)),
  };
}
