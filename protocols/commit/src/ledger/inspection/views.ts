/** What `quorate tx` shows to administrators. */

import type { Outcome, TxId } from "../../outcome.ts";

export interface BranchView {
  readonly participant: string;
  /**
   * - `prepared`: the participant still holds the transaction's locks
   * - `done`: the branch has ended as decided
   * - `pending`: the participant does not answer, so its branch may not have ended yet
   * - `contrary`: an administrator, or the loss of data, has ended it against the decision: a heuristic outcome
   */
  readonly state: "prepared" | "done" | "pending" | "contrary";
}

export interface TxView {
  readonly tx: TxId;
  /**
   * `forgotten` means that the decision is too old to be stored, and `undecidable` that the database that decides the
   * transaction is not among the participants.
   */
  readonly state: Outcome | "undecided" | "forgotten" | "undecidable";
  readonly deadlineMs: number;
  readonly branches: readonly BranchView[];
}

export interface Listing {
  readonly transactions: readonly TxView[];
  /** The errors of unreachable participants, by name. */
  readonly problems: Readonly<Record<string, string>>;
}
