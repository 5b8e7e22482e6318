/**
 * A token bucket, which limits the rate of some work but allows bursts. It starts full. It is plain data, and each call
 * takes a monotonic time in milliseconds, so a process can keep one in its state (K2).
 */
export class TokenBucket {
  private readonly burst: number;
  private readonly perMs: number;
  /** How many of the `now * perMs` tokens that have flowed in so far were spent, or were lost to a full bucket. */
  private used = -Infinity;

  /**
   * @param burst - The number of tokens in a full bucket.
   * @param perMs - The number of tokens that are added in each millisecond.
   */
  constructor(burst: number, perMs: number) {
    this.burst = burst;
    this.perMs = perMs;
  }

  /** Returns the number of tokens in the bucket. It is negative while the bucket is in debt. */
  left(now: number): number {
    return Math.min(this.burst, now * this.perMs - this.used);
  }

  /** Removes tokens. The amount may exceed what is left, so that no piece of work is too large. */
  spend(now: number, amount: number): void {
    this.used = Math.max(this.used, now * this.perMs - this.burst) + amount;
  }

  /** Takes one token. Returns false if there is none. */
  take(now: number): boolean {
    if (this.left(now) < 1) return false;
    this.spend(now, 1);
    return true;
  }
}
