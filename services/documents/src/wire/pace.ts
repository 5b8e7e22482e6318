/**
 * The rate at which a client may send. Beyond it the client is read more slowly, and nothing is refused: editors have no
 * message that makes them repeat an edit later.
 */

/** A longer message counts as several. */
const MESSAGE_BYTES = 4096;
/** Seconds of the rate that a client may use at once: when it connects, it sends a few messages for each document. */
const BURST_SECONDS = 10;

export class Pace {
  private readonly perSecond: number;
  /** Messages above the rate. */
  private surplus = 0;
  private countedMs = 0;

  constructor(perSecond: number) {
    this.perSecond = perSecond;
  }

  /**
   * Counts a message. Returns the time in milliseconds for which no other should be read.
   * @param documents - Open ones. Each further one adds a message in a second, since a client renews its presence in each.
   */
  count(bytes: number, nowMs: number, documents: number = 1): number {
    const perSecond = this.perSecond + Math.max(0, documents - 1);
    const allowed = ((nowMs - this.countedMs) * perSecond) / 1000;
    this.countedMs = nowMs;
    this.surplus = Math.max(0, this.surplus - allowed) + 1 + Math.floor(bytes / MESSAGE_BYTES);
    return Math.max(0, (this.surplus / perSecond - BURST_SECONDS) * 1000);
  }
}
