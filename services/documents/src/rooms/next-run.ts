/** Coalesces several requests to run a function into one call, so that their work is done together. */

import type { Clock } from "@quorate/service";

export interface Schedule {
  readonly clock: Clock;
  /** Calls a function at the end of this turn of the event loop. */
  readonly atEnd: (run: () => void) => void;
}

export class NextRun {
  private readonly run: () => void;
  private readonly schedule: Schedule;
  /** When the next call is due, or Infinity if none has been requested. */
  private dueMs = Infinity;
  private cancelTimer: (() => void) | undefined;

  constructor(schedule: Schedule, run: () => void) {
    this.schedule = schedule;
    this.run = run;
  }

  /**
   * Requests a call at the time `ms`, or at the end of this event-loop turn if that time has passed. It does nothing if
   * an earlier call is already due.
   */
  at(ms: number): void {
    const nowMs = this.schedule.clock.now();
    const dueMs = Math.max(ms, nowMs);
    if (dueMs >= this.dueMs) return;
    this.dueMs = dueMs;
    this.cancel();
    if (dueMs > nowMs) this.cancelTimer = this.schedule.clock.after(dueMs - nowMs, () => this.begin());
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
