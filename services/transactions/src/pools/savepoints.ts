/**
 * An application or its ORM may begin transactions of its own inside `Transactions.run`. This file emulates them as
 * savepoints in the database's branch.
 *
 * The application sees many connections, but the branch has only one, and a rollback to a savepoint undoes all later
 * statements. So while a savepoint is open, statements from the other connections wait.
 *
 * But the savepoint's transaction may itself be waiting for one of those statements, for example when its callback uses
 * the ORM's outer handle. We cannot detect that, so after some idle time the other statements go ahead, and the
 * savepoint becomes _shared_. A shared savepoint can still commit, but rolling it back fails the attempt.
 */

import { setImmediate } from "node:timers/promises";

import { mariaDbKeyword } from "../participants/keywords.ts";
import { ParticipantError } from "../participants/participant.ts";
import type { Settings } from "./settings.ts";
import { type DatabaseType, LEVELS, type Modes } from "./statements.ts";

/** Settings for the next attempt at a transaction, learned from the failures of earlier attempts. */
export interface Needs {
  /** Isolation levels by participant, if the default is too weak. */
  readonly levels: Map<string, NonNullable<Modes["level"]>>;
  /**
   * Whether other connections' statements wait longer for an idle savepoint to end: {@link PATIENT_MS} instead of
   * {@link IDLE_MS}.
   */
  isPatient: boolean;
}

/** Fails the current attempt, so that the transaction starts again with the settings in {@link Needs} updated. */
export class Restart extends ParticipantError {}

export class Savepoint {
  name = "";
  isShared = false;
  isReadOnly = false;
}

export interface SavepointsOptions {
  readonly name: string;
  readonly type: DatabaseType;
  readonly needs: Needs;
  /** Runs a statement in the branch, and resolves to its rows. */
  readonly execute: (sql: string) => Promise<readonly Record<string, unknown>[]>;
}

interface Waiter {
  readonly owner: Savepoint | undefined;
  readonly start: () => void;
}

/**
 * While one connection has a savepoint open, other connections' statements wait. They go ahead once the savepoint has
 * been idle for this long. If that has made an attempt fail, the retry uses `PATIENT_MS` instead.
 */
const IDLE_MS = 20;
const PATIENT_MS = 1000;
/**
 * A savepoint that is put around a single statement, so that the statement's failure does not abort the whole branch.
 */
const GUARD = "SAVEPOINT quorate_statement";
const ISOLATION: Readonly<Record<DatabaseType, string>> = {
  postgres: "SHOW transaction_isolation",
  mariadb: "SHOW VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation')",
};
const WRITES = /^(INSERT|UPDATE|DELETE|REPLACE|LOAD)$/;
const ROLLS_BACK = /^\s*ROLLBACK\b/i;
const OVERLAP =
  "a transaction of the ORM was rolled back after it had waited for a query outside it, which the rollback would undo: send that query through the transaction, or after it";

export class Savepoints {
  /**
   * The error that this class has thrown to the application to keep the attempt from committing. It stays undefined if
   * the application throws an error of its own first, as it may after a failed rollback.
   */
  reported: Error | undefined;
  /** Why the attempt must not commit. */
  private error: Error | undefined;
  private readonly options: SavepointsOptions;
  /** The open savepoints, oldest first. */
  private readonly open: Savepoint[] = [];
  private count = 0;
  private readonly waiters: Waiter[] = [];
  private isRunning = false;
  private rollbacks: Promise<unknown> | undefined;
  private timer: NodeJS.Timeout | undefined;
  /**
   * Whether the {@link GUARD} savepoint around the previous statement is still open. It is released together with the
   * next statement, which saves a round trip.
   */
  private isGuarded = false;
  /** The `SET` statements that were sent on the branch's connection, by setting name. */
  private readonly applied = new Map<string, string>();

  constructor(options: SavepointsOptions) {
    this.options = options;
  }

  begin(savepoint: Savepoint, modes: Modes, settings: Settings): Promise<void> {
    return this.inTurn(undefined, async () => {
      await settings.apply(this.applied, this.options.execute);
      await this.demand(modes);
      savepoint.name = `SAVEPOINT quorate_${++this.count}`;
      await this.options.execute(`${this.takeGuard()}${savepoint.name}`);
      this.open.push(savepoint);
      await this.restrict(savepoint, modes);
    });
  }

  setModes(savepoint: Savepoint, modes: Modes): Promise<void> {
    return this.inTurn(savepoint, async () => {
      await this.demand(modes);
      await this.restrict(savepoint, modes);
    });
  }

  /** Runs a query in a savepoint, or with no `owner` directly in the branch. */
  query<Result>(
    owner: Savepoint | undefined,
    sql: string,
    send: () => Promise<Result>,
  ): Promise<Result> {
    return this.inTurn(owner, async () => {
      if (owner?.isReadOnly === true && WRITES.test(mariaDbKeyword(sql))) {
        throw new ParticipantError(this.options.name, "the transaction is read-only");
      }
      // The application rolls back to a savepoint of its own.
      if (ROLLS_BACK.test(sql)) {
        if (owner?.isShared === true) throw this.overlap();
        this.applied.clear();
      }
      if (this.isGuarded) await this.options.execute(this.takeGuard());
      return send();
    });
  }

  /** Runs a query of a connection without a transaction. As with autocommit, its failure does not affect other queries. */
  alone<Result>(settings: Settings, send: () => Promise<Result>): Promise<Result> {
    const { execute, type } = this.options;
    return this.inTurn(undefined, async () => {
      await settings.apply(this.applied, execute);
      if (type === "mariadb") return send();
      await execute(`${this.takeGuard()}${GUARD}`);
      this.isGuarded = true;
      try {
        return await send();
      } catch (error) {
        await execute(`ROLLBACK TO ${GUARD}`).catch((failure: Error) => (this.error ??= failure));
        throw error;
      }
    });
  }

  /**
   * Commits a savepoint. Resolves to `ROLLBACK` if one of its statements has failed, because that is what PostgreSQL
   * does with such a transaction.
   */
  commit(savepoint: Savepoint): Promise<"COMMIT" | "ROLLBACK"> {
    return this.inTurn(savepoint, async () => {
      // If newer savepoints are open, send no `RELEASE`, because it would end them too.
      if (this.open.at(-1) !== savepoint) return this.remove(savepoint, "COMMIT");
      try {
        await this.release(savepoint);
        return this.remove(savepoint, "COMMIT");
      } catch (error) {
        await this.undo(savepoint);
        if (this.error !== undefined || (error as { code?: string }).code !== "25P02") throw error;
        return "ROLLBACK";
      }
    });
  }

  /**
   * Rolls back to a savepoint. It never rejects, because ORMs would report that error instead of the original cause. If
   * the rollback fails, the whole attempt fails.
   */
  async rollback(savepoint: Savepoint): Promise<void> {
    this.rollbacks = Promise.allSettled([
      this.rollbacks,
      this.inTurn(savepoint, () => this.undo(savepoint)),
    ]);
    await this.rollbacks;
  }

  /**
   * Checks that the work has left nothing unfinished.
   * @throws Error if the attempt has failed, or a query or transaction is still open
   */
  async end(): Promise<void> {
    // Let pending statements finish first. An application can release a connection or end a stream without waiting for
    // the statement that this sends.
    await this.rollbacks;
    if (this.isRunning) await setImmediate();
    if (this.error !== undefined) throw (this.reported = this.error);
    if (!this.isRunning && this.open.length + this.waiters.length === 0) return;
    const reason =
      "the work has returned before its queries and transactions have ended: await each of them";
    throw new ParticipantError(this.options.name, reason);
  }

  private async undo(savepoint: Savepoint): Promise<void> {
    this.remove(savepoint, "ROLLBACK");
    this.applied.clear();
    try {
      if (savepoint.isShared) throw this.overlap();
      await this.options.execute(`ROLLBACK TO ${savepoint.name}`);
      await this.release(savepoint);
    } catch (error) {
      // The cast is safe because drivers and branches throw only `Error` objects.
      this.error ??= error as Error;
    }
  }

  private async release(savepoint: Savepoint): Promise<void> {
    this.isGuarded = false;
    await this.options.execute(`RELEASE ${savepoint.name}`);
  }

  private remove<Command>(savepoint: Savepoint, command: Command): Command {
    this.open.splice(this.open.indexOf(savepoint), 1);
    return command;
  }

  /** Returns the SQL that releases the {@link GUARD} savepoint, or "" if it is not open. The caller must send it. */
  private takeGuard(): string {
    const statement = this.isGuarded ? `RELEASE ${GUARD};` : "";
    this.isGuarded = false;
    return statement;
  }

  /**
   * Checks that the branch has at least the requested isolation level. If not, the whole transaction must start again,
   * because a branch's level cannot be changed.
   * @throws Restart if the level is too weak
   */
  private async demand({ level }: Modes): Promise<void> {
    const { name, type, needs, execute } = this.options;
    if (level === undefined) return;
    const shown = async () => Object.values((await execute(ISOLATION[type]))[0]!).at(-1);
    const current = String(await shown())
      .replace("-", " ")
      .toUpperCase();
    if (LEVELS.slice(LEVELS.indexOf(level)).some((each) => each === current)) return;
    needs.levels.set(name, level);
    throw (this.error = new Restart(name, `the work runs again at the isolation level ${level}`));
  }

  /**
   * Makes a savepoint read-only if `Modes` asks for it. In PostgreSQL the restriction ends with the savepoint. MariaDB
   * cannot change the access mode within a transaction, so `query` refuses writes instead.
   */
  private async restrict(savepoint: Savepoint, { isReadOnly }: Modes): Promise<void> {
    if (isReadOnly !== true) return;
    if (this.options.type === "mariadb") savepoint.isReadOnly = true;
    else await this.options.execute(`${this.takeGuard()}SET TRANSACTION READ ONLY`);
  }

  private overlap(): Error {
    const { name, needs } = this.options;
    this.error ??= needs.isPatient
      ? new ParticipantError(name, OVERLAP)
      : new Restart(name, OVERLAP);
    needs.isPatient = true;
    return this.error;
  }

  private async inTurn<Result>(
    owner: Savepoint | undefined,
    action: () => Promise<Result>,
  ): Promise<Result> {
    await new Promise<void>((start) => {
      this.waiters.push({ owner, start });
      this.next();
    });
    try {
      if (this.error !== undefined) throw this.error;
      if (owner !== undefined && !this.open.includes(owner)) {
        throw new ParticipantError(
          this.options.name,
          "the transaction of this query has failed to begin",
        );
      }
      for (const each of this.open) each.isShared ||= each !== owner;
      return await action();
    } catch (error) {
      if (error === this.error) this.reported = this.error;
      throw error;
    } finally {
      this.isRunning = false;
      this.next();
    }
  }

  /**
   * Starts the next waiting statement. Statements of the newest savepoint go first. Other statements run oldest first,
   * but only once that savepoint has been idle long enough, or is already shared with them.
   */
  private next(): void {
    if (this.isRunning || this.waiters.length === 0) return;
    const newest = this.error === undefined ? this.open.at(-1) : undefined;
    const index =
      newest === undefined ? 0 : this.waiters.findIndex(({ owner }) => owner === newest);
    if (index >= 0 || newest?.isShared === true) return this.start(Math.max(0, index));
    this.timer ??= setTimeout(
      () => this.start(0),
      this.options.needs.isPatient ? PATIENT_MS : IDLE_MS,
    );
  }

  private start(index: number): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.isRunning = true;
    this.waiters.splice(index, 1)[0]!.start();
  }
}
