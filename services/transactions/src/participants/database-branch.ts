/**
 * What the client needs of a branch in a database, besides its queries and the steps of the commit.
 *
 * The application's connections take turns in a branch. Each turn is a _unit_: one of the application's transactions, or
 * a statement that it sends without one. The branch gives a unit its connection's settings and nobody else's.
 */

import type { Branch } from "./participant.ts";

/** The isolation levels, from the weakest to the strictest. `READ UNCOMMITTED` counts as the first of them. */
export const LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] as const;

export type Level = (typeof LEVELS)[number];

/**
 * Whether a branch has written anything. `unwritable` means that it is `READ ONLY`, so it cannot store a commit
 * decision either.
 */
export type Vote = "written" | "unwritten" | "unwritable";

/** A statement that configures a session. */
export interface Setting {
  /** What it sets, in capitals. The name of a user variable begins with `@`. */
  readonly names: readonly string[];
  readonly sql: string;
}

/** One of the application's connections. Its identity tells the branch when another connection takes over. */
export interface Guest {
  /** The statements that give a new session this connection's settings, in order. */
  readonly settings: readonly Setting[];
}

export interface Entry {
  readonly guest: Guest;
  /**
   * Only a `transaction` and a `single` statement can be undone. The `direct` unit has the queries that bypass the pools,
   * and lasts until the run's work ends. An `own` unit is a statement of ours after that work.
   */
  readonly type: "transaction" | "single" | "direct" | "own";
  readonly isReadOnly: boolean;
  /** Whether one of its statements may have set a role that is meant to end with the unit. */
  readonly mayHaveLocalRole: boolean;
}

export interface DatabaseBranch extends Branch {
  /** The SQL comment that is put in front of the application's further statements; see labels.ts. */
  label: string;
  /** The level that the server gives to a transaction that asks for none. */
  readonly defaultLevel: Level;
  /** The branch's level. It can be changed while the branch is empty. */
  level: Level;
  /** Whether the database's transaction has yet to begin. It begins with the first statement. */
  readonly isEmpty: boolean;
  /** Begins a unit, and so ends the previous one. What this takes is sent together with the unit's first statement. */
  enter(entry: Entry): void;
  /**
   * Ends the unit and keeps its changes. Returns a promise only if the database must be asked.
   * @throws the error that a `COMMIT` would have, such as that of a deferred constraint. The unit must then be undone.
   */
  keep(): Promise<unknown> | undefined;
  /** Ends the unit and takes back its changes. */
  undo(): Promise<unknown>;
  /** Whether the branch has written or locked anything. Only PostgreSQL can tell. */
  holdsLocks?(): Promise<boolean>;
  /**
   * Takes a lock that orders this branch among the database's other serializable transactions. It is called before the
   * first statement, and may block like one.
   */
  takeTicket?(): Promise<unknown>;
  /**
   * Asks the server to cancel the running statement, and resolves when the server has the request or cannot be reached.
   * This takes a second connection, because a server reads nothing from the first while it works. Closing the first would
   * not do either: the server would finish the statement, and hold its locks until then.
   */
  cancel(): Promise<void>;
  /**
   * Returns other sessions' statements that wait, or may be waiting, for this branch's locks. Call it only while the
   * branch is idle.
   */
  blocked(): Promise<readonly BlockedStatement[]>;
  /**
   * Reports, after the last statement, whether the branch has written. If it has not, it needs no prepare before
   * `settle`. Returns a promise only if the database must be asked.
   * @throws if the branch may have lost its locks
   */
  vote(): Vote | Promise<Vote>;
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

/** Returns the isolation level that a text names, in SQL's spelling or in that of a server's variable. */
export function levelIn(text: string): Level | undefined {
  const words = text.toUpperCase().replaceAll("-", " ").replace("UNCOMMITTED", "COMMITTED");
  return LEVELS.find((each) => words.includes(each));
}

/** Whether a setting of PostgreSQL changes the session's role. */
export function isRole({ names }: Setting): boolean {
  return names[0] === "ROLE" || names[0] === "SESSION_AUTHORIZATION";
}
