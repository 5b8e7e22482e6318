/** Runs the commit protocol's tasks on the real event loop and clocks. */

import { start, type Task, Timeout, type Timers } from "@quorate/commit/ledger";

import { TimeLimit } from "./time.ts";

export const systemTimers: Timers = {
  now: () => performance.now(),
  wallMs: () => Date.now(),
  after(ms, task) {
    const timer = setTimeout(task, ms);
    return () => clearTimeout(timer);
  },
};

/**
 * Runs a task and returns a promise of its result.
 * @throws the task's error, or TimeLimit if it has timed out
 */
export function perform<T>(task: Task<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    start(task).then(resolve, (error) => {
      reject(error instanceof Timeout ? new TimeLimit(error.message) : error);
    });
  });
}
