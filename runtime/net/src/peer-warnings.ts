/**
 * Logs warnings about clients and peers at a limited rate. The same warning about the same host is logged only once a
 * minute, because a client that cannot connect keeps retrying.
 */

const INTERVAL_MS = 60_000;
/**
 * At most this many different warnings are logged in a minute, so that peers can fill neither the memory nor the disk.
 */
const MAX_ENTRIES = 1000;

export type LogWarning = (from: string, text: string, cause?: unknown) => void;

export class PeerWarnings {
  /** Number of warnings, including those that were not logged. */
  count = 0;
  /** Time at which each warning was last logged. */
  private readonly logged = new Map<string, number>();
  private readonly log: LogWarning;
  private readonly now: () => number;

  /** @param now - Returns a monotonic time in milliseconds. */
  constructor(log: LogWarning, now: () => number = monotonic) {
    this.log = log;
    this.now = now;
  }

  /**
   * Logs a warning, unless the same one was logged recently.
   * @param from - A node's name or `host:port`. The port is ignored when comparing warnings, because it differs for
   *   each connection.
   * @param cause - The error, if the problem is a fault in this process.
   */
  warn(from: string, text: string, cause?: unknown): void {
    this.count++;
    const key = `${from.replace(/:\d+$/, "")} ${text}`;
    const now = this.now();
    const before = this.logged.get(key);
    if (before !== undefined && now - before < INTERVAL_MS) return;
    // Delete the entry so that it is re-inserted at the end. The map then stays ordered from oldest to newest.
    this.logged.delete(key);
    const [oldest] = this.logged;
    if (this.logged.size >= MAX_ENTRIES && oldest !== undefined) {
      // The table of recent warnings is full. Drop this warning unless the oldest entry has expired and can make room.
      // This caps the log rate even if every warning has a different address or text.
      if (now - oldest[1] < INTERVAL_MS) return;
      this.logged.delete(oldest[0]);
    }
    this.logged.set(key, now);
    this.log(from, text, cause);
  }
}

function monotonic(): number {
  return performance.now();
}
