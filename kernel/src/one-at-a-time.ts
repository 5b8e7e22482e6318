/** Runs asynchronous work in the order of the calls, never two at once. For drivers and clients; a process has no promises. */
export class OneAtATime {
  private last: Promise<unknown> = Promise.resolve();

  /** Starts `work` when all earlier work has ended, and returns its result or its error. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.last.then(work);
    // A failure concerns only the caller.
    this.last = result.catch(() => {});
    return result;
  }
}
