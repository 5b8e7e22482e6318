/** Limits the total number of steps that shrinking may spend on replaying a failing run. */

import type { Subject } from "../subject.ts";
import { type Outcome, play, type PlayOptions } from "./play.ts";
import type { Run } from "./run.ts";

export class StepBudget {
  /** Number of replays so far. `spent` is their total number of steps. */
  replays = 0;
  spent = 0;
  private readonly subject: Subject;
  private limit: number;

  /** @param limit - Total number of steps for all replays. The replay that exceeds the limit still runs to its end. */
  constructor(subject: Subject, limit: number) {
    this.subject = subject;
    this.limit = limit;
  }

  get isSpent(): boolean {
    return this.spent >= this.limit;
  }

  /** Reduces the remaining budget to this many steps. */
  keep(steps: number): void {
    this.limit = Math.min(this.limit, this.spent + steps);
  }

  play(run: Run, options: PlayOptions): Outcome {
    const outcome = play(this.subject, run, options);
    this.replays++;
    this.spent += outcome.steps;
    return outcome;
  }
}
