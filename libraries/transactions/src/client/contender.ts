/**
 * The state that one call of `Transactions.run` keeps across its attempts in order to resolve deadlocks. An attempt
 * "yields" when it rolls back to break a possible deadlock (see waits.ts). Transactions that have yielded then take
 * turns to retry.
 */

import { waitFor } from "@quorate/calls";

import { newTimestamp } from "../participants/labels.ts";
import { within } from "../time.ts";

/**
 * Transactions that rolled back to break a deadlock retry one at a time. If a retry takes longer than this, the next
 * one starts anyway.
 */
const TURN_MS = 500;

/** The state for resolving deadlocks that all transactions of one client share. */
export class Contention {
  /** When any transaction of this client last rolled back to break a deadlock, by `performance.now`. */
  yieldedMs: number = -Infinity;
  /**
   * Transactions that rolled back to break a deadlock queue up, and retry one at a time. This promise resolves when the
   * last one in the queue has had its turn.
   */
  lastTurn: Promise<void> = Promise.resolve();
}

export class Contender {
  readonly contention: Contention;
  readonly timestamp: string = newTimestamp();
  attempts = 0;
  /**
   * Statements of other transactions that we suspected of waiting for our locks, and for which we have already rolled
   * back. If such a statement is still waiting, another session must be blocking it, so we do not roll back for it
   * again.
   */
  readonly guesses: Set<string> = new Set();
  private endTurn: (() => void) | undefined;
  private turnTimer: NodeJS.Timeout | undefined;

  constructor(contention: Contention) {
    this.contention = contention;
  }

  /**
   * Waits until it is this transaction's turn to retry, after it has rolled back to break a deadlock. If all such
   * transactions retried at once, most would wait for the same locks and roll back again. The wait takes at most half
   * of the time until the deadline.
   */
  async takeTurn(deadlineMs: number, signal: AbortSignal): Promise<void> {
    if (this.endTurn !== undefined) return;
    const { contention } = this;
    const previous = contention.lastTurn;
    contention.lastTurn = new Promise((resolve) => (this.endTurn = resolve));
    await within((performance.now() + deadlineMs) / 2, waitFor(previous, { signal }, "no turn")).catch(() => {});
    this.turnTimer = setTimeout(() => this.end(), TURN_MS);
  }

  /** Lets the next transaction in the queue retry, if it was this transaction's turn. */
  end(): void {
    clearTimeout(this.turnTimer);
    this.endTurn?.();
  }
}
