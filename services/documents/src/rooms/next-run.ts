/** Calls a function once for several requests, so that the work of all is done together. */

import type { Clock } from "@quorate/service";

export interface Schedule {
  readonly clock: Clock;
  /** Calls a function at the end of this turn of the event loop. */
  readonly atEnd: (run: () => void) => void;
}

export class NextRun {
  private readonly run: () => void;
  private readonly schedule: Schedule;
  /** Infinity without a request. */
  private dueMs = Infinity;
  private cancelTimer: (() => void) | undefined;

  constructor(schedule: Schedule, run: () => void) {
    this.schedule = schedule;
    this.run = run;
  }

  /** Calls the function at this time, or in this turn if that has passed, unless a call is due before. */
  at(ms: number): void {
    const nowMs = this.schedule.clock.now();
    const dueMs = Math.max(ms, nowMs);
    if (dueMs >= this.dueMs) return;
    this.dueMs = dueMs;
    this.cancel();
    if (dueMs > nowMs)
      this.cancelTimer = this.schedule.clock.after(dueMs - nowMs, () => this.begin());
    else this.schedule.atEnd(() => this.begin());
  }

  cancel(): void {
    this.cancelTimer?.();
  }

  private begin(): void {
    this.dueMs = Infinity;
    this.run();
  }
}
