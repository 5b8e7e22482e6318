/**
 * The session settings of one of the application's connections. They are repeated on the real connection that runs its
 * queries.
 */

import type { Guest } from "../participants/database-branch.ts";
import { type Change, type Modes, modesIn } from "./statements.ts";

/** Matches the names of the settings that choose the isolation level or the access mode of later transactions. */
const TRANSACTION_MODE = /^(CHARACTERISTICS|TRANSACTION|(DEFAULT_TRANSACTION|TRANSACTION|TX)_(ISOLATION|READ_ONLY))$/;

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

  /** The modes of a transaction that asks for none. */
  get modes(): Modes {
    if (this.isEmpty) return {};
    const changes = [...this.login, ...this.own].filter(({ names }) => names.some(isMode));
    return Object.assign({}, ...changes.map(({ sql }) => modesIn(sql)));
  }

  private get isEmpty(): boolean {
    return this.login.length + this.own.length === 0;
  }

  record(change: Change): void {
    const kept = this.own.filter((earlier) => !replaces(change, earlier));
    this.own = change.type === "reset" ? kept : [...kept, change];
  }
}

/** Whether a change makes an earlier one obsolete. */
export function replaces({ type, names, sql }: Change, earlier: Change): boolean {
  const [name] = names;
  // PostgreSQL's `RESET ALL` spares the role, and `DISCARD ALL` does not.
  if (name === "ALL") return /^DISCARD/i.test(sql) || !/^(ROLE|SESSION_AUTHORIZATION)$/.test(earlier.names[0]!);
  if (type !== "unknown" && sql === earlier.sql) return true;
  // These statements may change only a part of what the earlier one has set, or build on its value.
  if (name === "CHARACTERISTICS" || name === "TRANSACTION" || /=[^]*@@/.test(sql)) return false;
  return earlier.names.every((each) => names.includes(each));
}

function isMode(name: string): boolean {
  return TRANSACTION_MODE.test(name);
}
