/**
 * Batches the periodic renewals of leases. Each renewal is a command, and a large fleet's renewals arrive one by one.
 * Without batching, each would cost a log entry, a round of messages and an fsync on every member.
 */

import type { Clock } from "@quorate/service";

/**
 * A renewal counts as periodic, and may be delayed, if at least this long has passed since its stream's previous
 * renewal.
 */
const PERIOD_MS = 1000;
/** The longest time for which a renewal is delayed: a tenth of `PERIOD_MS`. */
const GATHER_MS = 100;

export class RenewalBatches {
  private readonly clock: Pick<Clock, "now" | "after">;
  private gathered: (() => void)[] = [];
  private stopTimer: (() => void) | undefined;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.clock = clock;
  }

  /**
   * Returns the function through which one stream submits its renewals, which stay in order. A stream's first renewal,
   * and each one in a quick series, is submitted at once, because the client may be waiting for it.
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
