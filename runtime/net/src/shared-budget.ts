/**
 * A limited resource that many connections share, such as file descriptors or memory for incomplete messages.
 *
 * One user may hold at most `share` times the amount that is still free. So some always remains for others, without a
 * fixed quota for each user. This is the "dynamic thresholds" scheme (Choudhury and Hahne, IEEE/ACM Transactions on
 * Networking 6(2), 1998).
 */

export class SharedBudget {
  readonly total: number;
  private readonly share: number;
  private taken = 0;

  /** @param share - With 1, a single user can take half of `total`; with 4, four fifths. */
  constructor(total: number, share: number = 1) {
    this.total = total;
    this.share = share;
  }

  get used(): number {
    return this.taken;
  }

  /**
   * Takes `amount` from the budget for a user that already holds `held`. Returns false and takes nothing if the user
   * would exceed its share.
   */
  take(amount: number, held: number): boolean {
    if (!this.allows(amount, held)) return false;
    this.taken += amount;
    return true;
  }

  /** Whether a user that holds `held` may take `amount` more. */
  allows(amount: number, held: number): boolean {
    return held + amount <= this.share * (this.total - this.taken - amount);
  }

  /** Takes `amount` without checking any limit. This is for a resource that is already in use. */
  charge(amount: number): void {
    this.taken += amount;
  }

  give(amount: number): void {
    this.taken -= amount;
  }
}
