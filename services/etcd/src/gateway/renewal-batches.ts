/**
 * Batches the periodic renewals of leases. Each renewal is a command, and a large fleet's renewals arrive one by one.
 * Without batching, each would cost a log entry, a round of messages and an fsync on every member.
 */

import type { Clock } from "@quorate/service";

/**
 * A lease renewal that comes at least this long after the previous one on its stream counts as periodic. Only periodic
 * renewals are delayed for batching.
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
   * Returns a function through which one keep-alive stream submits its renewals, in order. The stream's first renewal
   * is not delayed, and neither are renewals in quick succession, because the client may be waiting for them.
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
