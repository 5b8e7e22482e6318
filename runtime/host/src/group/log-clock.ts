/**
 * The time of day for the commands of a group: that of the cluster, unless the time of the log is ahead of it.
 *
 * The time of a log never decreases. After a majority of the clocks was ahead, it would stand still until they have reached it
 * again, and nothing would expire. So this clock continues from the time of the log, by the monotonic clock. It runs
 * slightly slower than that one, so that the difference shrinks.
 */

/** A difference of one second ends after 100 seconds. */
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

  /** Whole milliseconds since 1970. @param logMs - The time of the last command that this node has applied. */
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
