/**
 * The interface that hides whether a transaction uses a Quorate cluster or only its databases. The two implementations
 * differ in how they name the transaction, and in where they store its commit decision.
 */

import type { Outcome, TxId } from "@quorate/commit";
import { type CommitDriver, resolveOutcome } from "@quorate/commit/ledger";

import type { Connections } from "../participants/directory.ts";
import { ExpiringTimers, perform } from "../tasks.ts";
import type { Stop } from "./stop.ts";
import type { Transaction, AttemptOptions } from "./transaction.ts";

/** The settings of one attempt. */
export interface Plan {
  /** The idempotency key; "" without one. */
  readonly key: string;
  readonly decidedBy: string | undefined;
  /** The deadline for all attempts at the transaction together, by `performance.now`. */
  readonly deadlineMs: number;
  readonly stop: Stop;
}

/** The result of beginning a transaction at a coordinator: the transaction's name, and the means to read keys in it. */
export type Begun = Pick<AttemptOptions, "name" | "readKeys">;

export interface Coordination {
  readonly participants: Connections;
  /**
   * If this coordinator does not answer, returns one that can take over an attempt that writes to a single database,
   * or that names its deciding database. Such an attempt needs no coordinator, so it should not fail with the cluster.
   */
  standIn?(plan: Plan): Promise<Coordination | undefined>;
  /** Returns the transaction that has committed with the plan's idempotency key, if any. */
  committedWith(plan: Plan): Promise<TxId | undefined>;
  /**
   * Starts an attempt. Returns two functions: one names the attempt's transaction, and the other reads from key spaces.
   */
  begin(plan: Plan): Begun | Promise<Begun>;
  /** Runs after the application's work, while the branches still accept queries. */
  afterWork?(tx: Transaction, plan: Plan): Promise<void> | undefined;
  /** Calls `step`, which prepares the transaction's branches. */
  prepare?(step: () => Promise<void>): Promise<void>;
  /**
   * Returns the functions through which the commit protocol records a decision in the ledger (the store of commit
   * decisions).
   */
  ledgerFor(tx: Transaction, plan: Plan): Pick<CommitDriver, "commit" | "abort" | "ledgerOf">;
  /**
   * Updates the list of participants after a failed attempt. Returns whether an outdated list caused the error.
   * @param participant - The participant that failed, if known.
   */
  refresh(tx: Transaction, error: unknown, participant: string | undefined, plan: Plan): Promise<boolean>;
  /**
   * If `tx` failed because the wrong database was chosen to store its commit decision, returns the database to use for
   * the next attempt.
   */
  betterDecider(tx: Transaction, error: unknown, plan: Plan): string | undefined;
  /** Waits until `participants` is known. */
  ready?(signal: AbortSignal): Promise<void>;
  /** Returns a transaction's outcome, and keeps asking until `signal` aborts. An undecided transaction is aborted first. */
  outcome(tx: TxId, signal: AbortSignal): Promise<Outcome | "forgotten">;
}

/** Asks the database that has decided `tx` for the outcome, until it answers or `signal` aborts. */
export function askDecider(
  participants: Connections,
  tx: TxId,
  nowMs: number,
  signal: AbortSignal,
): Promise<Outcome | "forgotten"> {
  signal.throwIfAborted();
  const timers = new ExpiringTimers();
  signal.addEventListener("abort", () => timers.expire());
  const get = async (name: string, ledger?: string) => {
    signal.throwIfAborted();
    const decider = await participants.get(name, ledger);
    // The query aborts an undecided transaction, so it must not begin after the caller has given up.
    signal.throwIfAborted();
    return decider;
  };
  return perform(resolveOutcome({ participants: { get }, timers }, tx, nowMs, Number.MAX_SAFE_INTEGER));
}
