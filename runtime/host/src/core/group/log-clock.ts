/**
 * Supplies the timestamps for a group's commands. Normally it uses the cluster's time of day.
 *
 * But the timestamps in a log never decrease. Suppose that most clocks were set to the future, and were then corrected.
 * The log's time would stand still until real time caught up, and nothing would expire meanwhile. So while the log is
 * ahead, this clock starts from the log's time and advances with the monotonic clock. It runs slightly slow, so that
 * real time catches up.
 */

/**
 * While the log's timestamps are ahead of real time, this clock runs at this fraction of normal speed. A gap of one
 * second then closes in 100 seconds.
 */
const RATE = 0.99;

/** A node's monotonic clock and its time of day, in milliseconds. */
export interface TimeSource {
  now(): number;
  wallMs(): number;
  /** True if no other node's clock is known, so that the time of day has not been cross-checked. */
  readonly isUnchecked?: boolean;
}

export class LogClock {
  readonly source: TimeSource;
  /**
   * Set while the log's timestamps are ahead of real time. The clock then returns this log timestamp plus the time that
   * has passed since `sinceMs`, slowed by {@link RATE}.
   */
  private baseMs: number | undefined;
  /** When `baseMs` was set, by the monotonic clock. */
  private sinceMs = 0;

  constructor(source: TimeSource) {
    this.source = source;
  }

  /**
   * Returns the time for a new command, in whole milliseconds since 1970.
   * @param logMs - The timestamp of the last command that this node has applied.
   */
  now(logMs: number): number {
    const wallMs = this.source.wallMs();
    if (this.baseMs === undefined && logMs <= wallMs) return wallMs;
    const monotonicMs = this.source.now();
    const continuedMs = this.baseMs === undefined ? 0 : this.baseMs + Math.floor((monotonicMs - this.sinceMs) * RATE);
    if (wallMs >= Math.max(logMs, continuedMs)) {
      this.baseMs = undefined;
      return wallMs;
    }
    if (continuedMs >= logMs) return continuedMs;
    this.baseMs = logMs;
    this.sinceMs = monotonicMs;
    return logMs;
  }
}
