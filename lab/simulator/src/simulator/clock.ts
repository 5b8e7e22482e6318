/**
 * A node's clock in milliseconds. It has its own initial value and rate, may jump forward, and
 * never goes back (kernel K1).
 */

export class Clock {
  /** The clock's reading at the simulation time `since`. */
  private base: number;
  private since: number;
  /** How much faster than simulation time the clock runs, in parts per thousand. It is negative for a slow clock. */
  private readonly rate: number;

  constructor(now: number, offset: number, rate: number) {
    this.base = offset + now;
    this.since = now;
    this.rate = rate;
  }

  at(now: number): number {
    const passed = now - this.since;
    if (this.rate === 0) return this.base + passed;
    return this.base + passed + Math.floor((passed * this.rate) / 1000);
  }

  /** Returns how much simulation time it takes for at least `local` milliseconds to pass on this clock. */
  lasts(local: number): number {
    return this.rate === 0 ? local : Math.ceil((local * 1000) / (1000 + this.rate));
  }

  /** Moves the clock forward by `ms` milliseconds. */
  jump(now: number, ms: number): void {
    this.base = this.at(now) + ms;
    this.since = now;
  }
}
