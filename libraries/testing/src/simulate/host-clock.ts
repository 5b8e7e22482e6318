/** The clocks of one simulated host. They belong to the machine, so their errors outlast a restart of its process. */

/** The date at which every run begins. The simulated cluster's clocks use the same one. */
export const ORIGIN_MS: number = Date.UTC(2030, 0);

export class HostClock {
  /** How far the simulator's faults have set the wall clock forward. A negative value sets it back. */
  faultMs = 0;
  /** The same for the test's own calls of `jumpClock`, which `calm` leaves in place. */
  testMs = 0;
  /** The longest time by which a call of `io` ends late. */
  latenessMs = 0;
  /** Records the `slow-io` fault. The first call of `io` under that fault calls and removes this function. */
  onFirstSlowIo: (() => void) | undefined;

  private readonly time: { readonly now: number };
  /** How much faster than virtual time the clock runs, in parts per thousand. */
  private driftPermille = 0;
  /** The virtual time at which the drift last changed, and the monotonic clock's reading at that time. */
  private since = { nowMs: 0, readingMs: 0 };

  constructor(time: { readonly now: number }) {
    this.time = time;
  }

  /** The monotonic clock, which timers follow. It drifts, but never jumps. */
  get monotonicMs(): number {
    const { nowMs, readingMs } = this.since;
    return readingMs + Math.floor(((this.time.now - nowMs) * (1000 + this.driftPermille)) / 1000);
  }

  /** The value of `Date.now()`. */
  get wallMs(): number {
    return ORIGIN_MS + this.monotonicMs + this.faultMs + this.testMs;
  }

  /** Returns how much virtual time passes until the monotonic clock reads `readingMs`, if the drift stays as it is. */
  msUntil(readingMs: number): number {
    const { since } = this;
    const passedMs = Math.ceil(((readingMs - since.readingMs) * 1000) / (1000 + this.driftPermille));
    return Math.max(0, since.nowMs + passedMs - this.time.now);
  }

  drift(permille: number): void {
    this.since = { nowMs: this.time.now, readingMs: this.monotonicMs };
    this.driftPermille = permille;
  }

  /** Ends the simulator's faults: the clock stops drifting, the date is right again, and I/O is quick. */
  repair(): void {
    this.drift(0);
    this.faultMs = this.time.now - this.monotonicMs;
    this.latenessMs = 0;
  }
}

export function jumpText(ms: number): string {
  return `jumps ${ms < 0 ? "back" : "forward"} by ${Math.abs(ms)} ms`;
}
