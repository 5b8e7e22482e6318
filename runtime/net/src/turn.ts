/**
 * Schedules work for the end of a turn of the event loop. When all input of the turn is handled,
 * processes send their batches, the log is written once, and each connection gets one write.
 */

export class Turn {
  private scheduled = false;
  private steps: (() => void)[] = [];
  private writes: (() => void)[] = [];
  private readonly defer: (run: () => void) => void;

  /** @param defer - Calls `run` after the input of this turn. The simulator supplies its own. */
  constructor(defer: (run: () => void) => void = (run) => setImmediate(run)) {
    this.defer = defer;
  }

  /** Runs `step` when all input of this turn is handled, before any write. */
  whenDrained(step: () => void): void {
    this.steps.push(step);
    this.schedule();
  }

  /** Runs `write` at the end of this turn, after all steps. */
  atEnd(write: () => void): void {
    this.writes.push(write);
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.defer(() => this.run());
  }

  private run(): void {
    this.scheduled = false;
    const { steps } = this;
    this.steps = [];
    for (const step of steps) step();
    // Steps may have added writes to this turn. Steps added by writes run in the next turn.
    const { writes } = this;
    this.writes = [];
    for (const write of writes) write();
  }
}
