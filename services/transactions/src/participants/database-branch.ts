/** What the client needs of a branch in a database, besides its queries and the steps of the commit. */

import type { Branch } from "./participant.ts";

/** `unwritable`: the branch is `READ ONLY`, so it cannot store a decision either. */
export type Vote = "written" | "unwritten" | "unwritable";

export interface DatabaseBranch extends Branch {
  /** The comment before further statements of the application; see labels.ts. */
  label: string;
  /** Runs before the first statement of a serializable transaction, and may wait like a statement. */
  takeTicket?(): Promise<void>;
  /** While no statement runs: the statements of other sessions that wait, or may wait, for locks of this branch. */
  blocked(): Promise<readonly BlockedStatement[]>;
  /**
   * After the last statement: whether the branch has written. If not, it needs no prepare before `settle`.
   * @throws if the branch may have lost its locks
   */
  vote(): Promise<Vote>;
}

export interface BlockedStatement {
  /** Its beginning, with its label. */
  readonly text: string;
  /** False if it may wait for another session. */
  readonly isCertain: boolean;
}

export function isDatabaseBranch(branch: Branch): branch is DatabaseBranch {
  return "vote" in branch && typeof branch.vote === "function";
}
