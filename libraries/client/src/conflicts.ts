/** Paces the retries of a change that conflicted with another client's writes. */

import { Backoff, type Limit, QuorateError, requestMs } from "@quorate/calls";

const REASON = "other clients keep changing the same keys";
const CONFLICT_MS = 10_000;
/**
 * Minimum number of attempts before giving up, because a single attempt can use up the whole deadline, for example
 * during a failover.
 */
const MIN_ATTEMPTS = 5;

export class Conflicts {
  private readonly limit: Limit | undefined;
  private readonly deadline: number;
  private readonly backoff = new Backoff(1);
  private attempts = 0;

  constructor(limit: Limit | undefined) {
    this.limit = limit;
    this.deadline = performance.now() + requestMs(CONFLICT_MS, limit);
  }

  /**
   * Counts a conflict, and waits before the next attempt.
   * @throws QuorateError `conflict` once the deadline has passed and the minimum number of attempts was made.
   * @throws the limit's error if the call has ended meanwhile.
   */
  async wait(): Promise<void> {
    if (++this.attempts >= MIN_ATTEMPTS && performance.now() > this.deadline) {
      throw new QuorateError("conflict", REASON);
    }
    const { limit } = this;
    if (limit !== undefined) {
      // A change that has met a conflict was certainly not applied.
      limit.writes = 0;
      limit.failure = REASON;
    }
    await this.backoff.wait({ signal: limit?.signal });
    limit?.signal.throwIfAborted();
  }
}
