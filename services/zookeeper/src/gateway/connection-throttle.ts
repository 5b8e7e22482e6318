/**
 * Limits the rate of handshakes with a token bucket (`connection_throttle_tokens`). It protects the ensemble when
 * thousands of clients reconnect at once, because each handshake is a write to the log.
 */

export interface ConnectionRate {
  /** Size of the bucket, which is the number of handshakes that may arrive at once. */
  readonly tokens: number;
  /** Number of tokens that are added in each millisecond. */
  readonly perMs: number;
}

export class ConnectionThrottle {
  private readonly rate: ConnectionRate;
  private tokens: number;
  private filledAt = 0;

  constructor(rate: ConnectionRate) {
    this.rate = rate;
    this.tokens = rate.tokens;
  }

  /**
   * Takes a token for a handshake. Returns false if there is none.
   * @param now - Monotonic time in milliseconds.
   */
  admits(now: number): boolean {
    const { tokens, perMs } = this.rate;
    this.tokens = Math.min(tokens, this.tokens + (now - this.filledAt) * perMs);
    this.filledAt = now;
    if (this.tokens < 1) return false;
    this.tokens--;
    return true;
  }
}
