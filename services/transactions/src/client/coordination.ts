/**
 * The interface that hides whether a transaction uses a Quorate cluster or only its databases. The two implementations
 * differ in how they name the transaction, and in where they store its commit decision.
 */

import type { Outcome, TxId } from "@quorate/commit";
import type { CommitDriver } from "@quorate/commit/ledger";

import type { Connections } from "../participants/directory.ts";
import type { Transaction, TransactionOptions } from "./transaction.ts";

/** The settings of one attempt. */
export interface Plan {
  /** The idempotency key; "" without one. */
  readonly key: string;
  readonly decidedBy: string | undefined;
  /** The deadline for all attempts at the transaction together, by `performance.now`. */
  readonly deadlineMs: number;
}

export interface Coordination {
  readonly participants: Connections;
  /**
   * If this coordinator does not answer, returns one that can take over an attempt that writes to a single database.
   * Such an attempt needs no coordinator, so it should not fail with the cluster.
   */
  standIn?(plan: Plan): Promise<Coordination | undefined>;
  /** Returns the transaction that has committed with this idempotency key, if any. */
  committedWith(key: string, deadlineMs: number): Promise<TxId | undefined>;
  /**
   * Starts an attempt. Returns two functions: one names the attempt's transaction, and the other reads from key spaces.
   */
  begin(plan: Plan): Promise<Pick<TransactionOptions, "name" | "readKeys">>;
  /** Runs after the application's work, while the branches still accept queries. */
  afterWork(tx: Transaction, plan: Plan): Promise<void>;
  /** Calls `step`, which prepares the transaction's branches. */
  prepare(step: () => Promise<void>): Promise<void>;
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
  /** Returns a transaction's outcome. A transaction that is still undecided is aborted first. */
  outcome(tx: TxId, deadlineMs: number): Promise<Outcome | "forgotten">;
  close(): Promise<void>;
}
