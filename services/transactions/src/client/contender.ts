/**
 * The state that a run keeps across its attempts to resolve deadlocks. An attempt "yields" when it rolls back to break
 * a possible deadlock (see waits.ts). Runs that have yielded then take turns to retry.
 */

import { newTimestamp } from "../participants/labels.ts";
import { within } from "../time.ts";

/** Maximum length of a run's turn to retry, so that a slow run does not hold up the others. */
const TURN_MS = 500;

/** Deadlock state that all runs of one client share. */
export class Contention {
  /** When a run last yielded (rolled back to break a deadlock), by `performance.now`. */
  yieldedMs: number = -Infinity;
  /** The tail of the queue of runs that wait to retry. It resolves when the last run's turn is over. */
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
   * Statements that this run has yielded to without being sure that it blocked them. If such a statement still waits
   * afterwards, another session is blocking it.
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
   * Called after a yield. Waits until the runs that yielded earlier have finished, but for at most half of the
   * remaining time. If all runs retried at once, most would queue for the same locks and yield again to each older run.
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
