/** Retries of a change after other clients have changed its keys first. */

import { Backoff, QuorateError } from "@quorate/calls";

const CONFLICT_MS = 10_000;
/** A single attempt can use up the time, such as during a fail-over. */
const LEAST_ATTEMPTS = 5;

export class Conflicts {
  private readonly deadline = performance.now() + CONFLICT_MS;
  private readonly backoff = new Backoff(1);
  private attempts = 0;

  /**
   * Counts a conflict, and waits before the next attempt.
   * @throws QuorateError `conflict` if there were enough attempts, and the time is over.
   */
  async wait(): Promise<void> {
    if (++this.attempts >= LEAST_ATTEMPTS && performance.now() > this.deadline) {
      throw new QuorateError("conflict", "other clients keep changing the same keys");
    }
    await this.backoff.wait();
  }
}
