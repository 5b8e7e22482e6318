/**
 * Tasks are sequential code that a simulator can run. A task is a generator that yields each reply that it waits for,
 * much as an async function awaits a promise. But a task resumes synchronously, inside the call that delivers the
 * reply, and needs no event loop. Its steps therefore depend only on the order of replies and timers.
 *
 * A suspended generator cannot be copied (kernel K2), so the model checker cannot run tasks.
 */

/** The eventual result of a request: a promise in production, a {@link Future} in the simulator. */
export interface Reply<T> {
  then(onValue: (value: T) => void, onError: (error: unknown) => void): unknown;
}

export type Task<T> = Generator<Reply<unknown>, T, unknown>;

/**
 * A result that arrives later, like a promise, except that it calls its listeners synchronously. Only the first result
 * counts. An error without a listener is dropped.
 */
export class Future<T> implements Reply<T> {
  private result: { readonly value: T } | { readonly error: unknown } | undefined;
  private readonly listeners: (() => void)[] = [];

  static of<T>(value: T): Future<T> {
    const future = new Future<T>();
    future.resolve(value);
    return future;
  }

  resolve(value: T): void {
    this.result ??= { value };
    this.notify();
  }

  reject(error: unknown): void {
    this.result ??= { error };
    this.notify();
  }

  // oxlint-disable-next-line unicorn/no-thenable -- Promises and futures are interchangeable as replies.
  then(onValue: (value: T) => void, onError: (error: unknown) => void): void {
    const { result } = this;
    if (result === undefined) this.listeners.push(() => this.then(onValue, onError));
    else if ("value" in result) onValue(result.value);
    else onError(result.error);
  }

  private notify(): void {
    for (const listener of this.listeners.splice(0)) listener();
  }
}

/** Starts a task. It runs until it has to wait, and resumes whenever the awaited reply arrives. */
export function start<T>(task: Task<T>): Reply<T> {
  const future = new Future<T>();
  let isRunning = false;
  let next: (() => IteratorResult<Reply<unknown>, T>) | undefined;
  const onValue = (value: unknown): void => resume(() => task.next(value));
  const onError = (error: unknown): void => resume(() => task.throw(error));
  const resume = (step: typeof next): void => {
    next = step;
    // A reply that is already there calls back while the loop below is still running. Leave the next step to that loop,
    // because recursing for many such replies would overflow the stack.
    if (isRunning) return;
    isRunning = true;
    while (next !== undefined) {
      let state: IteratorResult<Reply<unknown>, T>;
      try {
        state = next();
      } catch (error) {
        return future.reject(error);
      }
      next = undefined;
      if (state.done === true) return future.resolve(state.value);
      state.value.then(onValue, onError);
    }
    isRunning = false;
  };
  onValue(undefined);
  return future;
}

/** `yield* wait(reply)` is the `await` of tasks. */
export function wait<T>(reply: Reply<T>): Task<T>;
export function wait<T>(reply: Reply<T> | undefined): Task<T | undefined>;
export function* wait<T>(reply: Reply<T> | undefined): Task<T | undefined> {
  // The cast is safe because `start` resumes the task with the value of the reply that it yielded.
  return reply === undefined ? undefined : ((yield reply) as T);
}

/** Runs tasks at the same time. Throws the first error at once, while the other tasks go on. */
export function* together<T>(tasks: readonly Task<T>[]): Task<readonly T[]> {
  const values: T[] = [];
  const future = new Future<readonly T[]>();
  let running = tasks.length;
  for (const [index, task] of tasks.entries()) {
    const onValue = (value: T): void => {
      values[index] = value;
      if (--running === 0) future.resolve(values);
    };
    start(task).then(onValue, (error) => future.reject(error));
  }
  return running === 0 ? values : yield* wait(future);
}

/** The result of a task, or `fallback` if it throws. */
export function* orElse<T, const Fallback>(task: Task<T>, fallback: Fallback): Task<T | Fallback> {
  try {
    return yield* task;
  } catch {
    return fallback;
  }
}
