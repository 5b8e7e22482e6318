/**
 * Rate limiting for a client's messages. A client that exceeds the rate is read more slowly, but nothing is refused,
 * because the protocol has no message that makes an editor resend an edit later.
 */

/** A long message counts as one extra message towards the rate limit for every 4096 bytes. */
const MESSAGE_BYTES = 4096;
/**
 * A client may send this many seconds' worth of messages in one burst. It needs that when it connects, because it then
 * sends a few messages for each document.
 */
const BURST_SECONDS = 10;

export class RateLimiter {
  private readonly perSecond: number;
  /** How many messages the client has sent in excess of the rate. */
  private surplus = 0;
  private countedMs = 0;

  constructor(perSecond: number) {
    this.perSecond = perSecond;
  }

  /**
   * Counts a message, and returns for how many milliseconds reading should pause.
   * @param documents - The number of documents that the client has open. The client renews its awareness state in each
   *   of them, so each additional document allows one more message a second.
   */
  count(bytes: number, nowMs: number, documents: number = 1): number {
    const perSecond = this.perSecond + Math.max(0, documents - 1);
    const allowed = ((nowMs - this.countedMs) * perSecond) / 1000;
    this.countedMs = nowMs;
    this.surplus = Math.max(0, this.surplus - allowed) + 1 + Math.floor(bytes / MESSAGE_BYTES);
    return Math.max(0, (this.surplus / perSecond - BURST_SECONDS) * 1000);
  }
}
