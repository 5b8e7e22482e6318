/**
 * The clock of the times that an application sets itself: a job's schedule and `maxRunMs`, and the `timeoutMs` of a
 * wait for a lock.
 *
 * The package's build binds `setTimeout` and `Date.now` to the real ones, because leases and sockets need real time
 * even in a test with fake timers. On `memory://`, however, a unit test wants to skip to a job's next run. So there
 * these times follow the global timers.
 */

import { LONGEST_TIMER_MS, type Timers } from "@quorate/calls";

export interface Clock {
  /** Returns the milliseconds since 1970 UTC. */
  readonly now: () => number;
  /** The timers to use, if they are not the real ones. */
  readonly timers: Timers | undefined;
  /**
   * A job checks the clock at least this often, because timers do not notice when the clock is set or the machine was
   * suspended.
   */
  readonly maxPauseMs: number;
  /**
   * A client asks for a job's lock a random moment after the due time, of at most this many milliseconds and a tenth of
   * the period. Otherwise the client whose clock is furthest ahead would run all jobs.
   */
  readonly spreadMs: number;
  /**
   * For how many milliseconds a client keeps trying a job's lock that is busy with something other than a run, before
   * it joins the queue. Usually another client is just about to claim the run. But if the application uses the lock
   * heavily, only the queue gives a turn.
   */
  readonly queueAfterMs: number;
}

export const REAL_CLOCK: Clock = {
  now: () => Date.now(),
  timers: undefined,
  maxPauseMs: 1000,
  spreadMs: 200,
  queueAfterMs: 2000,
};

/** Jobs run exactly when they are due, and set no timers in between, each of which would cost a test real time. */
export const TEST_CLOCK: Clock = {
  now: () => globalThis.Date.now(),
  timers: globalThis,
  maxPauseMs: LONGEST_TIMER_MS,
  spreadMs: 0,
  queueAfterMs: 0,
};
