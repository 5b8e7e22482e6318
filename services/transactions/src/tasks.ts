/** Runs tasks of the protocol on the event loop and the clocks of the host. */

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

/** @throws the error of the task, or TimeLimit if it has timed out */
export function perform<T>(task: Task<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    start(task).then(resolve, (error) => {
      reject(error instanceof Timeout ? new TimeLimit(error.message) : error);
    });
  });
}
