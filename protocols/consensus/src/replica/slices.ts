/**
 * A command that is too large for one step, such as the deletion of a million keys. Its replica runs one slice in each
 * step, so that heartbeats are sent in between (replica-S19).
 *
 * A generator is not plain data (kernel K2), so a model checker cannot copy a replica in the middle of such a command.
 */

/**
 * A long command as a generator. It must yield at least every few milliseconds, must not throw, and must be
 * deterministic apart from where it yields.
 */
export type Work<Result> = Generator<undefined, Result>;

export class Slices<Result> {
  private readonly work: Work<Result>;
  private last: IteratorResult<undefined, Result> | undefined;

  /**
   * Runs a long command until it first yields. Returns its result if it has already finished, and otherwise an object
   * that runs the rest.
   */
  static begin<Result>(work: Work<Result>): Result | Slices<Result> {
    const first = work.next();
    return first.done === true ? first.value : new Slices(work);
  }

  /** Runs all remaining slices at once, if there are any. */
  static finish<Result>(begun: Result | Slices<Result>): Result {
    if (!(begun instanceof Slices)) return begun;
    while (begun.last?.done !== true) begun.step();
    return begun.last.value;
  }

  private constructor(work: Work<Result>) {
    this.work = work;
  }

  /**
   * Makes `instanceof` work across copies of this class. The `quorate recover` bundle has one copy, and the state
   * machines that it loads have another.
   */
  static [Symbol.hasInstance](value: unknown): boolean {
    return (value as Partial<Slices<unknown>> | undefined)?.[Symbol.toStringTag] === "quorate.Slices";
  }

  get [Symbol.toStringTag](): string {
    return "quorate.Slices";
  }

  get isDone(): boolean {
    return this.last?.done === true;
  }

  /** Runs the next slice. */
  step(): void {
    if (!this.isDone) this.last = this.work.next();
  }
}
