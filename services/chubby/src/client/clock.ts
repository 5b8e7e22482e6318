/**
 * A monotonic clock in milliseconds that keeps counting while the machine is suspended. `performance.now` stands still
 * then, so a lease measured with it would wrongly seem valid after the machine wakes up.
 */

/**
 * If the wall clock advances by this much more than `performance.now`, the machine is assumed to have been suspended.
 * Smaller differences come from corrections of the system time.
 */
const JUMP_MS = 50;

export class SuspendAwareClock {
  private monotonic = performance.now();
  private timeOfDay = Date.now();
  private suspendedMs = 0;

  now(): number {
    const [monotonic, timeOfDay] = [performance.now(), Date.now()];
    const missed = timeOfDay - this.timeOfDay - (monotonic - this.monotonic);
    if (missed > JUMP_MS) this.suspendedMs += missed;
    if (Math.abs(missed) > JUMP_MS || monotonic - this.monotonic > 1000) {
      this.monotonic = monotonic;
      this.timeOfDay = timeOfDay;
    }
    return monotonic + this.suspendedMs;
  }
}
