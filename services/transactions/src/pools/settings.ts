/**
 * The session settings of one of the application's connections. They are repeated in the branch whenever it is that
 * connection's turn.
 */

import { type Guest, isRole } from "../participants/database-branch.ts";
import { type Change, type Modes, modesIn } from "./statements.ts";

/** Matches the names of the settings that choose the isolation level or the access mode of later transactions. */
const TRANSACTION_MODE = /^(CHARACTERISTICS|TRANSACTION|(DEFAULT_TRANSACTION|TRANSACTION|TX)_(ISOLATION|READ_ONLY))$/;

/** Matches a `SET` of MariaDB that has a variable on its right side. */
const READS_VARIABLE = /=(?:[^']|'[^']*')*@/;

export class Settings implements Guest {
  /** What the application's statements have set. The list is replaced and never changed, so a rollback can restore it. */
  own: readonly Change[] = [];
  /** What the pool's options set at the login. */
  readonly login: readonly Change[];

  constructor(login: readonly Change[] = []) {
    this.login = login;
  }

  /** The settings for a branch. The modes are left out, because they cannot change once a transaction has begun. */
  get settings(): readonly Change[] {
    if (this.isEmpty) return this.own;
    return [...this.login, ...this.own].filter(({ names }) => !names.every(isMode));
  }

  /** The modes of a transaction that asks for none, or undefined if a statement has set one to a value that we cannot see. */
  get modes(): Modes | undefined {
    const modes: Modes = {};
    if (this.isEmpty) return modes;
    for (const { names, sql } of [...this.login, ...this.own]) {
      if (!names.some(isMode)) continue;
      const own = modesIn(sql);
      const isKnown = (name: string): boolean =>
        name.endsWith("_ISOLATION") ? "level" in own : name.endsWith("_READ_ONLY") ? "isReadOnly" in own : true;
      // In MySQL, `@@name` without a scope holds only for the next transaction.
      if (!names.filter(isMode).every(isKnown) || /@@(tx|transaction)_\w+\s*:?=/i.test(sql)) return undefined;
      Object.assign(modes, own);
    }
    return modes;
  }

  private get isEmpty(): boolean {
    return this.login.length + this.own.length === 0;
  }

  record(change: Change): void {
    // An overwritten value stays in the list if a later statement may have read it.
    const reader =
      change.type === "set" ? [...this.own, change].findLastIndex(({ sql }) => READS_VARIABLE.test(sql)) : -1;
    const kept = this.own.filter((earlier, index) => index < reader || !replaces(change, earlier));
    // A reset of a mode also takes back a part of `SET SESSION CHARACTERISTICS`. We keep it, so that `modes` notices.
    const isPartial = change.names.some(isMode) && kept.some(({ names }) => names[0] === "CHARACTERISTICS");
    this.own = change.type === "reset" && !isPartial ? kept : [...kept, change];
  }
}

/** Whether a change makes an earlier one obsolete. */
export function replaces({ names, sql }: Change, earlier: Change): boolean {
  const [name] = names;
  // PostgreSQL's `RESET ALL` spares the role, and `DISCARD ALL` does not.
  if (name === "ALL") return /^DISCARD/i.test(sql) || !isRole(earlier);
  if (sql !== "" && sql === earlier.sql) return true;
  // A statement that sets a session's modes may name only the isolation level or only the access mode. The earlier
  // statement must then stay, because it may have set the other one.
  if (name === "CHARACTERISTICS" || name === "TRANSACTION") return false;
  return earlier.names.every((each) => names.includes(each));
}

function isMode(name: string): boolean {
  return TRANSACTION_MODE.test(name);
}
