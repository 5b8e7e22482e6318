/** What the client needs of a branch in a database, besides its queries and the steps of the commit. */

import type { Branch } from "./participant.ts";

/**
 * Whether a branch has written anything. `unwritable` means that it is `READ ONLY`, so it cannot store a commit
 * decision either.
 */
export type Vote = "written" | "unwritten" | "unwritable";

export interface DatabaseBranch extends Branch {
  /** The SQL comment that is put in front of the application's further statements; see labels.ts. */
  label: string;
  /**
   * Takes a lock that orders this branch among the database's other serializable transactions. It is called before the
   * first statement, and may block like one.
   */
  takeTicket?(): Promise<void>;
  /**
   * Asks the server to cancel the running statement, and resolves when the server has the request or cannot be reached.
   * This takes a second connection, because a server reads nothing from the first while it works. Closing the first would
   * not do either: the server would finish the statement, and hold its locks until then.
   */
  cancel(): Promise<void>;
  /** Ends a branch that has only read, and begins it again on the same connection at this isolation level. */
  renew(level: string): Promise<void>;
  /**
   * Returns other sessions' statements that wait, or may be waiting, for this branch's locks. Call it only while the
   * branch is idle.
   */
  blocked(): Promise<readonly BlockedStatement[]>;
  /**
   * Reports, after the last statement, whether the branch has written. If it has not, it needs no prepare before
   * `settle`.
   * @throws if the branch may have lost its locks
   */
  vote(): Promise<Vote>;
}

export interface BlockedStatement {
  /** The beginning of the statement's text, including its label. */
  readonly text: string;
  /** False if the statement may be waiting for another session instead of this branch. */
  readonly isCertain: boolean;
}

export function isDatabaseBranch(branch: Branch): branch is DatabaseBranch {
  return "vote" in branch && typeof branch.vote === "function";
}
