/**
 * The state that a run keeps across its attempts to resolve deadlocks. An attempt "yields" when it rolls back to break
 * a possible deadlock (see waits.ts). Runs that have yielded then take turns to retry.
 */

import { newTimestamp } from "../participants/labels.ts";
import { within } from "../time.ts";

/** Runs that rolled back to break a deadlock retry one at a time. Each holds up the next for at most this long. */
const TURN_MS = 500;

/** Deadlock state that all runs of one client share. */
export class Contention {
  /** When a run last yielded (rolled back to break a deadlock), by `performance.now`. */
  yieldedMs: number = -Infinity;
  /**
   * The end of the queue of runs that wait to retry after a deadlock. It resolves when the last run in the queue has
   * had its turn.
   */
  lastTurn: Promise<void> = Promise.resolve();
}

export class Contender {
  readonly contention: Contention;
  readonly isSerializable: boolean;
  readonly timestamp: string = newTimestamp();
  attempts = 0;
  /**
   * The databases in which the next attempt begins its branches, in this order, before it calls the application's work.
   */
  inAdvance: readonly string[] = [];
  /**
   * The waiting statements for which this run has already rolled back, on the suspicion that it was blocking them. If
   * such a statement is still waiting afterwards, another session must be blocking it.
   */
  readonly guesses: Set<string> = new Set();
  private endTurn: (() => void) | undefined;
  private turnTimer: NodeJS.Timeout | undefined;

  /** @throws RangeError for an unknown `isolation` */
  constructor(contention: Contention, isolation: string | undefined) {
    if (isolation !== undefined && isolation !== "serializable") {
      throw new RangeError(`isolation is ${isolation}, but must be "serializable" or left out`);
    }
    this.contention = contention;
    this.isSerializable = isolation !== undefined;
  }

  /**
   * Called after this run has rolled back to break a deadlock. It waits for the runs that rolled back earlier, but for
   * at most half of the remaining time. If all runs retried at once, most would queue for the same locks and have to
   * roll back again.
   */
  async takeTurn(deadlineMs: number): Promise<void> {
    if (this.endTurn !== undefined) return;
    const { contention } = this;
    const previous = contention.lastTurn;
    contention.lastTurn = new Promise((resolve) => (this.endTurn = resolve));
    await within((performance.now() + deadlineMs) / 2, previous).catch(() => {});
    this.turnTimer = setTimeout(() => this.end(), TURN_MS);
  }

  /** Ends this run's turn, if it has one, so that the next waiting run can retry. */
  end(): void {
    clearTimeout(this.turnTimer);
    this.endTurn?.();
  }
}
