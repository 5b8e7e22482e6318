/**
 * Gives each of the application's transactions the isolation that it would have outside `Transactions.run`.
 *
 * Outside `run`, each transaction and each single statement has its own isolation level and its own snapshot. We call
 * both _units_. Inside `run`, all units share one branch, which has one level and at most one snapshot. A stricter level
 * is no substitute for a weaker one: "lock the row, then count" is correct only if the count gets a new snapshot.
 *
 * This file looks at each statement before it is sent, and chooses the cheapest way to keep its meaning:
 *
 * 1. While the branch has only read, it has nothing to lose. We _renew_ it: it begins again, at the unit's level.
 * 2. Later units can stay in the branch as long as they could not notice a difference.
 * 3. In MariaDB and MySQL, the work otherwise runs again at a level that suits all its units. Such a level always
 *    exists, because at `SERIALIZABLE` InnoDB uses no snapshot: reads lock the latest rows.
 * 4. In PostgreSQL, every level above `READ COMMITTED` keeps its first snapshot, so the statement is refused.
 */

import type { Effects } from "./effects.ts";
import { type DatabaseType, type Level, LEVELS } from "./statements.ts";

/** A transaction of the application, or a statement that it sends without one. */
export interface Unit {
  readonly level: Level;
  /** Whether this is a single statement that needs no repeatable reads. It would commit by itself outside `run`. */
  readonly isSingle: boolean;
  /** How many reads from a snapshot the unit has made so far. */
  reads: number;
}

/** What must happen before a statement is sent, if it cannot simply run in the branch as it is. */
export type Conflict =
  | { readonly type: "restart"; readonly level: Level }
  | { readonly type: "refuse"; readonly reason: string };

export class Isolation {
  /** The branch's level. Undefined stands for the database's default. */
  level: Level | undefined;
  /** Whether the branch has run nothing but plain reads, so that it could begin again without any loss. */
  isClean = true;
  private readonly type: DatabaseType;
  /** The level that an earlier attempt has found to be necessary. It holds for the whole branch. */
  private readonly required: Level | undefined;
  /**
   * The unit whose statement has taken the branch's snapshot. At a level that keeps no snapshot, it is the unit that
   * would have taken it.
   */
  private snapshotOwner: Unit | undefined;
  /** Whether a unit must see commits that happened after the branch's first read. */
  private needsNewSnapshots = false;
  /** Whether a unit depends on `REPEATABLE READ`, because it reads twice or relies on InnoDB's gap locks. */
  private needsRepeatable = false;

  constructor(type: DatabaseType, required: Level | undefined) {
    this.type = type;
    this.required = required;
    this.level = required;
  }

  /** The level at which an empty branch should begin for this unit. */
  levelFor({ level, isSingle }: Unit): Level {
    // In InnoDB a single statement sees the same rows at `READ COMMITTED` as at the stricter levels, and that level leaves
    // no snapshot behind for the statements that follow.
    const isRelaxed = this.type === "mariadb" && isSingle && keepsSnapshot(level);
    return this.required ?? (isRelaxed ? "READ COMMITTED" : level);
  }

  /** Whether the branch, which runs at `current`, must begin again to give this new unit its level and a new snapshot. */
  needsRenewal(unit: Unit, current: Level): boolean {
    if (current !== this.levelFor(unit)) return true;
    if (this.snapshotOwner === undefined) return false;
    return this.type === "postgres" ? keepsSnapshot(current) : current === "REPEATABLE READ";
  }

  /** Notes that the earlier units no longer matter, because the branch is new or they have left nothing in it. */
  forget(): void {
    this.snapshotOwner = undefined;
    this.needsNewSnapshots = false;
    this.needsRepeatable = false;
  }

  /** Notes a statement, and returns what keeps it from running in a branch at the level `current`, if anything does. */
  admit(unit: Unit, effects: Effects, current: Level): Conflict | undefined {
    const conflict =
      this.type === "postgres" ? this.inPostgres(unit, effects, current) : this.inInnoDb(unit, effects, current);
    this.isClean &&= effects.isPlainRead;
    if (this.takesSnapshot(effects)) this.snapshotOwner ??= unit;
    return conflict;
  }

  private takesSnapshot({ snapshotReads, isControl }: Effects): boolean {
    return this.type === "postgres" ? !isControl : snapshotReads > 0;
  }

  private inPostgres(unit: Unit, effects: Effects, current: Level): Conflict | undefined {
    if (keepsSnapshot(unit.level) && isWeaker(current, unit.level)) {
      const reason = `a transaction asks for ${unit.level}, but the run has already written or locked rows here at ${current}, and PostgreSQL cannot change the level of a transaction`;
      return { type: "refuse", reason };
    }
    const isForeign = this.snapshotOwner !== undefined && this.snapshotOwner !== unit;
    if (!keepsSnapshot(current) || !isForeign || effects.isControl || effects.ignoresSnapshot) {
      return undefined;
    }
    const reason = `this query would not see the latest commits, because an earlier ${current} transaction of the run has fixed PostgreSQL's snapshot`;
    return { type: "refuse", reason };
  }

  private inInnoDb(unit: Unit, effects: Effects, current: Level): Conflict | undefined {
    const { snapshotReads, locksGaps } = effects;
    const isRepeatable = !unit.isSingle && keepsSnapshot(unit.level);
    unit.reads += snapshotReads;
    const isForeign = this.snapshotOwner !== undefined && this.snapshotOwner !== unit;
    this.needsNewSnapshots ||= snapshotReads > 0 && isForeign;
    if (isRepeatable) this.needsRepeatable ||= locksGaps || unit.reads > 1;
    else this.needsNewSnapshots ||= unit.reads > 1;
    const level = this.sufficientLevel(unit, current);
    if (level === current) return undefined;
    // If the level from an earlier attempt does not suffice either, take the one that always does. The work may take
    // another path each time, and could otherwise alternate between two levels.
    return { type: "restart", level: this.required === undefined ? level : "SERIALIZABLE" };
  }

  /** Returns `current` if that level of InnoDB suits all units so far, and otherwise the weakest one that does. */
  private sufficientLevel(unit: Unit, current: Level): Level {
    const { needsNewSnapshots, needsRepeatable } = this;
    const isAsked = !unit.isSingle && unit.level === "SERIALIZABLE";
    if (current === "SERIALIZABLE" || isAsked) return "SERIALIZABLE";
    if (needsRepeatable) return needsNewSnapshots ? "SERIALIZABLE" : "REPEATABLE READ";
    const isTooOld = current === "REPEATABLE READ" && needsNewSnapshots;
    const isTooWeak = current === "READ UNCOMMITTED" && unit.level !== current;
    return isTooOld || isTooWeak ? "READ COMMITTED" : current;
  }
}

function keepsSnapshot(level: Level): boolean {
  return isWeaker("READ COMMITTED", level);
}

function isWeaker(level: Level, other: Level): boolean {
  return LEVELS.indexOf(level) < LEVELS.indexOf(other);
}
