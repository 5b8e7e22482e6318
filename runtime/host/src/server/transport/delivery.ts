/**
 * Tracks how much of the data on one connection has arrived, using byte counts that the peer reports.
 *
 * This tells a slow link from a broken one that loses all large packets, for example because of a wrong MTU. To a
 * protocol the two look alike: heartbeats are answered, but log entries are not. Only on the slow link does the peer's
 * byte count keep growing.
 */

/**
 * A connection counts as blocked if, for this long, the peer's reports show that none of our queued data has reached
 * it.
 */
export const BLOCKED_MS = 10_000;
/**
 * A connection counts as blocked only after this many reports without progress. Otherwise a pause of either process
 * would be blamed on the network.
 */
const BLOCKED_REPORTS = 8;

/**
 * `arriving`: data is queued, and some of it has arrived since the last report.
 * `blocked`: data is queued, and nothing has arrived for {@link BLOCKED_MS}.
 */
export type DeliveryState = "arriving" | "blocked" | undefined;

export class Delivery {
  private sentBytes = 0;
  /**
   * The value of `sentBytes` when the peer's last report arrived. These bytes should have reached the peer by its next
   * report. Later ones may still be on their way.
   */
  private dueBytes = 0;
  /** The byte count in the peer's first report. It covers the handshake, and is subtracted from later reports. */
  private baseBytes: number | undefined;
  private receivedBytes = 0;
  /**
   * `progressAt` is the time of the last report that showed progress or an empty backlog. `idleReports` counts the
   * reports since then.
   */
  private progressAt = 0;
  private idleReports = 0;

  /** Counts bytes that are written after the handshake. */
  onSent(bytes: number): void {
    this.sentBytes += bytes;
  }

  /**
   * Handles a report from the peer, and returns what it shows about the connection.
   * @param readBytes - The number of bytes that the peer has read from this connection so far.
   */
  onReport(readBytes: number, nowMs: number): DeliveryState {
    this.baseBytes ??= readBytes;
    const receivedBytes = readBytes - this.baseBytes;
    const hasBacklog = receivedBytes < this.dueBytes;
    const hasAdvanced = receivedBytes > this.receivedBytes;
    this.receivedBytes = receivedBytes;
    this.dueBytes = this.sentBytes;
    if (hasAdvanced || !hasBacklog) {
      this.progressAt = nowMs;
      this.idleReports = 0;
      return hasBacklog ? "arriving" : undefined;
    }
    const isBlocked = ++this.idleReports >= BLOCKED_REPORTS && nowMs - this.progressAt >= BLOCKED_MS;
    return isBlocked ? "blocked" : undefined;
  }
}
