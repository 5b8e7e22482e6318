/**
 * Gathers the periodic renewals of leases. Each renewal is a command, and those of a large fleet arrive one by one:
 * alone, each would take a log entry, a round of messages and a sync on every member.
 */

import type { Clock } from "@quorate/service";

/** A renewal is periodic if its stream was silent for this time after an earlier one. */
const PERIOD_MS = 1000;
/** The longest wait: a tenth of that period. */
const GATHER_MS = 100;

export class RenewalBatches {
  private readonly clock: Pick<Clock, "now" | "after">;
  private gathered: (() => void)[] = [];
  private stopTimer: (() => void) | undefined;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.clock = clock;
  }

  /**
   * Returns the function that takes the renewals of one stream. They are submitted in their order. A client may be waiting
   * for the first one, or for each of a quick series, so these are submitted at once.
   */
  forStream(): (submit: () => void) => void {
    let lastAt = Infinity;
    return (submit) => {
      const now = this.clock.now();
      this.gathered.push(submit);
      if (now - lastAt < PERIOD_MS) this.flush();
      else this.stopTimer ??= this.clock.after(GATHER_MS, () => this.flush());
      lastAt = now;
    };
  }

  private flush(): void {
    const { gathered } = this;
    this.stopTimer?.();
    this.stopTimer = undefined;
    this.gathered = [];
    for (const submit of gathered) submit();
  }
}
