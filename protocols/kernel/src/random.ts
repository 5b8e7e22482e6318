/** A seeded random number generator (sfc32): the same seed gives the same numbers on every JavaScript engine. */
export class Random {
  private a: number;
  private b: number;
  private c = 0;
  private counter = 1;

  /** @param seed - A non-negative integer below 2^53. */
  constructor(seed: number) {
    this.a = seed | 0;
    this.b = Math.floor(seed / 0x1_0000_0000) | 0;
    for (let i = 0; i < 12; i++) this.next();
  }

  /** A uniform unsigned 32-bit integer. */
  next(): number {
    const sum = (((this.a + this.b) | 0) + this.counter) | 0;
    this.counter = (this.counter + 1) | 0;
    this.a = this.b ^ (this.b >>> 9);
    this.b = (this.c + (this.c << 3)) | 0;
    this.c = ((this.c << 21) | (this.c >>> 11)) + sum;
    this.c |= 0;
    return sum >>> 0;
  }

  /** An integer in `[0, count)`. The modulo bias is negligible for small counts. */
  below(count: number): number {
    return Math.floor((this.next() / 0x1_0000_0000) * count);
  }

  /**
   * Returns true with a probability of `numerator / denominator`. Both are integers, so that the result is the same on
   * every JavaScript engine.
   */
  chance(numerator: number, denominator: number): boolean {
    return this.below(denominator) < numerator;
  }

  /**
   * Derives an independent generator. Give each user of random numbers its own, so that an extra draw by one user does
   * not change the numbers that the others get.
   */
  fork(concern: number): Random {
    return new Random(this.next() + (concern & 0x1f_ffff) * 0x1_0000_0000);
  }
}
