/**
 * Runs asynchronous tasks one after another, in the order of the calls. It is meant for drivers and clients, because a
 * protocol's process does not use promises.
 */
export class OneAtATime {
  private last: Promise<unknown> = Promise.resolve();

  /** Starts `work` when all earlier work has ended, and returns its result or its error. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.last.then(work);
    // Only the caller sees a failure. Later work still runs.
    this.last = result.catch(() => {});
    return result;
  }
}
