/** Paces the retries of a change that conflicted with another client's writes. */

import { Backoff, QuorateError } from "@quorate/calls";

const CONFLICT_MS = 10_000;
/**
 * Minimum number of attempts before giving up, because a single attempt can use up the whole deadline, for example
 * during a failover.
 */
const LEAST_ATTEMPTS = 5;

export class Conflicts {
  private readonly deadline = performance.now() + CONFLICT_MS;
  private readonly backoff = new Backoff(1);
  private attempts = 0;

  /**
   * Counts a conflict, and waits before the next attempt.
   * @throws QuorateError `conflict` once the deadline has passed and the minimum number of attempts was made.
   */
  async wait(): Promise<void> {
    if (++this.attempts >= LEAST_ATTEMPTS && performance.now() > this.deadline) {
      throw new QuorateError("conflict", "other clients keep changing the same keys");
    }
    await this.backoff.wait();
  }
}
