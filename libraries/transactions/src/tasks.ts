/** Runs the commit protocol's tasks on the real event loop and clocks. */

import { startTimer } from "@quorate/calls";
import { start, type Task, Timeout, type Timers } from "@quorate/commit/ledger";

import { ActiveList } from "./active-list.ts";
import { TimeLimit } from "./time.ts";

export const systemTimers: Timers = {
  now: () => performance.now(),
  wallMs: () => Date.now(),
  after(ms, task) {
    const timer = setTimeout(task, ms);
    return () => clearTimeout(timer);
  },
};

/** Timers that do not keep the process alive. */
export const backgroundTimers: Timers = {
  ...systemTimers,
  after(ms, task) {
    const timer = setTimeout(task, ms).unref();
    return () => clearTimeout(timer);
  },
};

/**
 * Timers that can end their tasks early. A task cannot be cancelled, but it gives up at its deadline, and then reports
 * truthfully how far it has come.
 */
export class ExpiringTimers implements Timers {
  private readonly pending = new ActiveList<() => void>();
  private isExpired = false;

  now(): number {
    return this.isExpired ? Infinity : performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  after(ms: number, task: () => void): () => void {
    const cancel = (): boolean => (clearTimeout(timer), remove());
    const fire = (): void => {
      if (cancel()) task();
    };
    const timer = startTimer(this.isExpired ? 0 : ms, fire);
    const remove = this.pending.add(fire);
    return cancel;
  }

  /** Makes all deadlines pass at once, including later ones. */
  expire(): void {
    this.isExpired = true;
    for (const fire of this.pending.values) fire();
  }
}

/**
 * Runs a task and returns a promise of its result.
 * @throws the task's error, or TimeLimit if it has timed out
 */
export function perform<T>(task: Task<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    start(task).then(resolve, (error) => {
      reject(error instanceof Timeout ? new TimeLimit() : error);
    });
  });
}

/** Like `Promise.withResolvers`, but the promise's rejection need not be handled. */
export function deferred(): PromiseWithResolvers<void> {
  const made = Promise.withResolvers<void>();
  made.promise.catch(() => {});
  return made;
}
