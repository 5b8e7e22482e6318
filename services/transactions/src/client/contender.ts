/** What a run keeps from one attempt to the next, for the waits of waits.ts. */

import { newTimestamp } from "../participants/labels.ts";
import { within } from "../time.ts";

/** The longest turn, so that a slow run does not hold up the others. */
const TURN_MS = 500;

/** What the runs of a client share. */
export class Contention {
  /** Time of the last yield, by `performance.now`. */
  yieldedMs: number = -Infinity;
  /** Resolves at the end of the last turn that a run has asked for. */
  lastTurn: Promise<void> = Promise.resolve();
}

export class Contender {
  readonly contention: Contention;
  readonly isSerializable: boolean;
  readonly timestamp: string = newTimestamp();
  attempts = 0;
  /** The databases at which an attempt begins its branches before the work, in this order. */
  inAdvance: readonly string[] = [];
  /** Statements to which the run has yielded on a guess. If one still waits afterwards, it waits for another session. */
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
   * After a yield: waits until the runs that have yielded earlier have ended, for at most half of the remaining time.
   * If all came back at once, most would queue for the same locks, and yield again to each older one.
   */
  async takeTurn(deadlineMs: number): Promise<void> {
    if (this.endTurn !== undefined) return;
    const { contention } = this;
    const previous = contention.lastTurn;
    contention.lastTurn = new Promise((resolve) => (this.endTurn = resolve));
    await within((performance.now() + deadlineMs) / 2, previous).catch(() => {});
    this.turnTimer = setTimeout(() => this.end(), TURN_MS);
  }

  /** Ends the turn, if the run has one. */
  end(): void {
    clearTimeout(this.turnTimer);
    this.endTurn?.();
  }
}
