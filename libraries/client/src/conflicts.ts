/** Paces the retries of a change that conflicted with other writes. */

import { atMost, Backoff, type Limit, QuorateError, requestMs } from "@quorate/calls";

import type { Turn, Turns } from "./turns.ts";

const REASON = "other clients keep changing the same keys";
const LONG_LINE = "this client has more transactions for the same keys than can commit in time";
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
  /** The change's turn, and the keys for which it has that. */
  private turn: (Turn & { readonly keys: readonly string[] }) | undefined;

  constructor(limit: Limit | undefined) {
    this.limit = limit;
    this.deadline = performance.now() + requestMs(CONFLICT_MS, limit);
  }

  get hasTurn(): boolean {
    return this.turn !== undefined;
  }

  /**
   * Counts a conflict, and waits before the next attempt.
   * @param line - The client's turns, and the keys that may have caused the conflict. The caller must call {@link end}
   *   if it gives them.
   * @throws QuorateError `conflict` once the deadline has passed and the minimum number of attempts was made.
   * @throws the limit's error if the call has ended meanwhile.
   */
  async wait(line?: readonly [Turns, readonly string[]]): Promise<void> {
    if (++this.attempts >= MIN_ATTEMPTS && performance.now() > this.deadline) {
      throw new QuorateError("conflict", REASON);
    }
    const { limit } = this;
    if (limit !== undefined) {
      // A change that has met a conflict was certainly not applied.
      limit.writes = 0;
      limit.failure = REASON;
    }
    // A conflict during the change's own turn comes from another client, so only a pause can help.
    if (line?.[1].some((key) => this.turn?.keys.includes(key) !== true) === true) await this.takeTurn(...line);
    else await this.backoff.wait({ signal: limit?.signal });
    limit?.signal.throwIfAborted();
  }

  /** @throws QuorateError `conflict` if the turn does not come in time. */
  async takeTurn(turns: Turns, keys: readonly string[]): Promise<void> {
    this.end();
    const { begun } = (this.turn = { ...turns.take(keys), keys });
    const waitMs = Math.max(this.deadline - performance.now(), CONFLICT_MS / MIN_ATTEMPTS);
    if (!(await atMost(waitMs, begun))) throw new QuorateError("conflict", LONG_LINE);
  }

  end(): void {
    this.turn?.end();
  }
}
