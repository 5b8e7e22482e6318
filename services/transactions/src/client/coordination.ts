/** What differs between a run with a cluster and one without: where its transaction is named, decided and stored. */

import type { Outcome, TxId } from "@quorate/commit";
import type { CommitDriver } from "@quorate/commit/ledger";

import type { Connections } from "../participants/directory.ts";
import type { Transaction, TransactionOptions } from "./transaction.ts";

/** The settings of one attempt. */
export interface Plan {
  /** The idempotency key; "" without one. */
  readonly key: string;
  readonly decidedBy: string | undefined;
  /** By `performance.now`. */
  readonly deadlineMs: number;
}

export interface Coordination {
  readonly participants: Connections;
  /** The transaction that has committed with an idempotency key. */
  committedWith(key: string, deadlineMs: number): Promise<TxId | undefined>;
  /** The name of a new attempt, and its access to key spaces. */
  begin(plan: Plan): Promise<Pick<TransactionOptions, "name" | "readKeys">>;
  /** Runs after the work of the application, while the branches still take queries. */
  afterWork(tx: Transaction, plan: Plan): Promise<void>;
  /** Runs the step that prepares the branches. */
  prepare(step: () => Promise<void>): Promise<void>;
  /** The requests of a commit to the ledger. */
  ledgerFor(tx: Transaction, plan: Plan): Pick<CommitDriver, "commit" | "abort" | "ledgerOf">;
  /**
   * Updates the participants after a failed attempt. Returns whether outdated ones have caused its error.
   * @param participant - The one that has failed, if that is known.
   */
  refresh(
    tx: Transaction,
    error: unknown,
    participant: string | undefined,
    plan: Plan,
  ): Promise<boolean>;
  /** The database that should decide the next attempt, if the choice for `tx` has caused its error. */
  betterDecider(tx: Transaction, error: unknown, plan: Plan): string | undefined;
  /** Aborts a transaction unless it is decided. */
  outcome(tx: TxId, deadlineMs: number): Promise<Outcome | "forgotten">;
  close(): Promise<void>;
}
