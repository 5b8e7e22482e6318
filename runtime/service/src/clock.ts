/** The clock of gateways. Tests and the simulator supply their own. */

import { ValueLost } from "@quorate/consensus";

export interface Clock {
  /** Milliseconds, monotonic. */
  now(): number;
  /** Milliseconds since 1970. */
  wallMs(): number;
  /** Calls `tick` every `ms` milliseconds until the returned function is called. Keeps no process alive. */
  every(ms: number, tick: () => void): () => void;
  /** Calls `task` after `ms` milliseconds, unless the returned function is called first. */
  after(ms: number, task: () => void): () => void;
  /** Like {@link after}, when the input of this turn of the event loop is handled. */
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

/** The clock of the system, with timers that pass what they throw to `fail`. */
export function guardedClock(fail: (error: unknown) => void): Clock {
  const guarded = (task: () => void) => (): void => {
    try {
      task();
    } catch (error) {
      // The replica fetches the value from another member. After a restart of the service it would not know of the damage.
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
