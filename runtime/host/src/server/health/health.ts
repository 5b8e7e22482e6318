/**
 * Detects that this node's disk or event loop has become slow. The other members cannot detect this, because a slow
 * leader still sends heartbeats (consensus PROTOCOL.md, log-D12).
 *
 * A node counts as slow if, in each of three consecutive seconds, a write or a turn of the event loop took longer than
 * the limit. It counts as healthy again after ten seconds without such a delay. So a single long pause, such as a
 * garbage collection, changes nothing.
 */

const SLOW_AFTER = 3;
const HEALTHY_AFTER = 10;
/** Interval at which the event loop is measured. */
const TICK_MS = 200;
const TICKS_PER_SECOND = 1000 / TICK_MS;
/** The disk is reported as stalled when a write has been waiting for this long. */
const STALLED_MS = 3000;

export class SlownessDetector {
  private readonly limitMs: number;
  private readonly clock: () => number;
  private worstMs = 0;
  private bad = 0;
  private good = 0;
  private slow = false;
  /** Time at which the oldest write that is not durable yet began. */
  private waitingSince: number | undefined;
  private newest = 0;
  private timer: NodeJS.Timeout | undefined;

  /**
   * @param limitMs - The longest acceptable write or turn of the event loop. Half an election timeout is a good limit.
   * @param clock - Returns a monotonic time in milliseconds.
   */
  constructor(limitMs: number, clock: () => number) {
    this.limitMs = limitMs;
    this.clock = clock;
  }

  /** Monitors the event loop until {@link stop}. Calls `onChange` when the node becomes slow or recovers. */
  start(onChange: (slow: boolean) => void): void {
    let before = this.clock();
    let ticks = 0;
    this.timer = setInterval(() => {
      const now = this.clock();
      this.observe(now - before - TICK_MS);
      before = now;
      if (++ticks % TICKS_PER_SECOND !== 0) return;
      const slow = this.evaluate();
      if (slow !== undefined) onChange(slow);
    }, TICK_MS);
    this.timer.unref();
  }

  stop(): void {
    clearInterval(this.timer);
  }

  /** Records the duration of a write or of a turn of the event loop. */
  observe(durationMs: number): void {
    this.worstMs = Math.max(this.worstMs, durationMs);
  }

  /** Called when a record has been appended to the log at position `logPosition`. */
  written(logPosition: number): void {
    this.newest = logPosition;
    this.waitingSince ??= this.clock();
  }

  /** Called when the records up to `logPosition` have become durable. */
  durable(logPosition: number): void {
    const now = this.clock();
    if (this.waitingSince !== undefined) this.observe(now - this.waitingSince);
    this.waitingSince = logPosition >= this.newest ? undefined : now;
  }

  /** How long the oldest pending write has been waiting, if the disk counts as stalled; otherwise 0. */
  get stalledMs(): number {
    const waitedMs = this.waitingSince === undefined ? 0 : this.clock() - this.waitingSince;
    return waitedMs > STALLED_MS ? waitedMs : 0;
  }

  /** Evaluates the past second. Returns whether the node is now slow, or undefined if that has not changed. */
  evaluate(): boolean | undefined {
    // Count the pending write too, because a write that hangs never reports its duration.
    if (this.waitingSince !== undefined) this.observe(this.clock() - this.waitingSince);
    const over = this.worstMs > this.limitMs;
    this.worstMs = 0;
    this.bad = over ? this.bad + 1 : 0;
    this.good = over ? 0 : this.good + 1;
    const isSlow = this.slow ? this.good < HEALTHY_AFTER : this.bad >= SLOW_AFTER;
    if (isSlow === this.slow) return undefined;
    this.slow = isSlow;
    return isSlow;
  }
}
