/** Pauses and timeouts of tasks, on the clock of their driver. */

import { Future, start, type Task, wait } from "./task.ts";

export interface Timers {
  /** Monotonic time in milliseconds. All task deadlines use this clock. */
  now(): number;
  /** Milliseconds since 1970. */
  wallMs(): number;
  /** Calls `task` after `ms`, unless the returned function is called first. */
  after(ms: number, task: () => void): () => void;
}

export class Timeout extends Error {
  override readonly name = "Timeout";
}

export function sleep(timers: Timers, ms: number): Task<void> {
  const future = new Future<void>();
  timers.after(ms, () => future.resolve());
  return wait(future);
}

/**
 * Waits for a task until a deadline. The task itself keeps running after a timeout.
 * @throws Timeout at `deadlineMs`
 */
export function* withDeadline<T>(timers: Timers, deadlineMs: number, task: Task<T>): Task<T> {
  const future = new Future<T>();
  const cancel = timers.after(Math.max(0, deadlineMs - timers.now()), () => {
    future.reject(new Timeout("the transaction has reached its time limit"));
  });
  start(task).then(
    (value) => future.resolve(value),
    (error) => future.reject(error),
  );
  try {
    return yield* wait(future);
  } finally {
    cancel();
  }
}
