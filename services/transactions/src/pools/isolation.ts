/**
 * Keeps each statement at the isolation level that it would have outside `Transactions.run`.
 *
 * Outside `run`, each transaction and each single statement has its own level and its own snapshot. We call both _units_.
 * Inside `run` they share one branch, which has one level and at most one snapshot. A stricter level is not always a
 * substitute for a weaker one: "lock the row, then count" is correct only if the count gets a new snapshot.
 *
 * These rules look only at the levels, and never at what a statement seems to do, because a trigger or a stored function
 * can do anything.
 */

import { type Level, LEVELS } from "../participants/database-branch.ts";
import type { DatabaseType } from "../participants/keywords.ts";

export type Verdict =
  | { readonly type: "run" }
  /** The work must run again, with the branch at `level`. */
  | { readonly type: "repeat"; readonly level: Level }
  | { readonly type: "refuse" };

/**
 * Returns the level at which a branch begins for its first unit.
 * @param isChosen - Whether the unit has asked for its level, instead of taking the default.
 */
export function firstLevel(type: DatabaseType, level: Level, isChosen: boolean): Level {
  // At `REPEATABLE READ`, any second unit would make the work run again. So InnoDB's default gets the level that serves
  // all units right away.
  return type === "mariadb" && level === "REPEATABLE READ" && !isChosen ? "SERIALIZABLE" : level;
}

/**
 * Judges a further unit in InnoDB. `SERIALIZABLE` serves every unit there, because it uses no snapshot: reads lock the
 * latest rows.
 */
export function inInnoDb(branch: Level, unit: Level): Verdict {
  const isServed = branch === "SERIALIZABLE" || (branch === "READ COMMITTED" && unit === branch);
  return isServed ? { type: "run" } : { type: "repeat", level: "SERIALIZABLE" };
}

/**
 * Judges a further unit in PostgreSQL, unless both it and the branch are at `READ COMMITTED`. The other levels keep their
 * first snapshot until the end. So a unit at such a level may only follow units that have merely read, and a weaker unit
 * may only come before it.
 * @param isTaken - Whether an earlier unit has asked for the branch's level.
 * @param holdsLocks - Whether the earlier units have written or locked anything, according to the database.
 */
export function inPostgres(branch: Level, unit: Level, isTaken: boolean, holdsLocks: boolean): Verdict {
  if (holdsLocks) return { type: "refuse" };
  if (LEVELS.indexOf(unit) > LEVELS.indexOf(branch)) return { type: "repeat", level: unit };
  return { type: isTaken && unit !== branch ? "refuse" : "run" };
}
