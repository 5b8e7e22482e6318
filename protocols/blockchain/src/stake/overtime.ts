/**
 * Keeps a faulty validator from stalling the chain with blocks that are slow to execute (stake-L3). Gas does not bound
 * that time well: some instructions take a hundred times as long as others for the same gas.
 *
 * Correct proposers make slow blocks too, so one such block is always executed. The time beyond the proposal timeout is
 * its proposer's _overtime_. After too much overtime, that proposer's next blocks get no more time than the others
 * would wait for a proposer that is down.
 */

import { RateLimiter } from "../rate-limiter.ts";
import type { Address, Hash } from "../crypto.ts";

/**
 * In the long run, a proposer's blocks may exceed their time by this many milliseconds in each second, on all nodes
 * together.
 */
const OVERTIME_PER_SECOND = 100;

export class Overtime {
  private readonly limiter: RateLimiter = new RateLimiter(OVERTIME_PER_SECOND);
  /** The blocks that are being executed, each with the time at which it becomes slow. */
  private readonly running: Map<Hash, { readonly proposer: Address; readonly dueAt: number }> = new Map();

  /** Whether a proposer has used up its overtime. */
  isExhausted(now: number, proposer: Address): boolean {
    return this.limiter.waitMs(now, proposer) > 0;
  }

  begin(hash: Hash, proposer: Address, dueAt: number): void {
    this.running.set(hash, { proposer, dueAt });
  }

  /**
   * @param validators - The number of validators, by which the overtime is multiplied. A faulty proposer could send its
   * slow blocks to one of them after the other.
   */
  end(now: number, hash: Hash, validators: number): void {
    const known = this.running.get(hash);
    this.running.delete(hash);
    if (known !== undefined && now > known.dueAt)
      this.limiter.spend(now, known.proposer, validators * (now - known.dueAt));
  }
}
