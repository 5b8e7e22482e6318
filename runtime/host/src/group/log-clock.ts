/**
 * Supplies the timestamps for a group's commands. Normally it uses the cluster's time of day.
 *
 * But the time in a log never decreases. If a majority of the clocks were once set ahead, the log's time would stand
 * still until real time caught up, and nothing would expire meanwhile. So while the log is ahead, this clock counts on
 * from the log's time with the monotonic clock. It runs slightly slow, so that the gap shrinks.
 */

/** The clock's speed while the log is ahead. At this rate, a gap of one second closes in 100 seconds. */
const RATE = 0.99;

/** A node's monotonic clock and its time of day, in milliseconds. */
export interface TimeSource {
  now(): number;
  wallMs(): number;
  /** Whether the time of day could not be compared with that of another node. */
  readonly isUnchecked?: boolean;
}

export class LogClock {
  readonly source: TimeSource;
  /** The time of the log from which this clock continues; undefined while it follows the clock of this node. */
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
    const continuedMs =
      this.baseMs === undefined ? 0 : this.baseMs + Math.floor((monotonicMs - this.sinceMs) * RATE);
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
