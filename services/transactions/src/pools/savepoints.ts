/**
 * The transactions that an application begins within one branch, as savepoints.
 *
 * The application sees many connections, but the branch has one, and a rollback to a savepoint undoes all later
 * statements. So while a savepoint is open, the statements of other connections wait. Its transaction may in turn wait for
 * one of them, as when its callback uses the outer handle of an ORM. That cannot be seen from here, so after some idle
 * time the others go ahead, and the savepoint is *shared*. It can still commit. Its rollback fails the attempt.
 */

import { setImmediate } from "node:timers/promises";

import { mariaDbKeyword } from "../participants/keywords.ts";
import { ParticipantError } from "../participants/participant.ts";
import type { Settings } from "./settings.ts";
import { type DatabaseType, LEVELS, type Modes } from "./statements.ts";

/** What earlier attempts of a run have found to be necessary. */
export interface Needs {
  /** Isolation levels by participant, if the default is too weak. */
  readonly levels: Map<string, NonNullable<Modes["level"]>>;
  /** Whether statements wait {@link PATIENT_MS} for an idle savepoint. */
  isPatient: boolean;
}

/** The attempt has failed, and the next one has other {@link Needs}. */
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

/** Idle times after which a savepoint is shared: at first, and after that has failed an attempt. */
const IDLE_MS = 20;
const PATIENT_MS = 1000;
/** The savepoint of a single statement. */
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
  /** The {@link error}, once the application has received it. After a failed rollback it may throw its own first. */
  reported: Error | undefined;
  /** Why the attempt must not commit. */
  private error: Error | undefined;
  private readonly options: SavepointsOptions;
  /** From the oldest to the newest. */
  private readonly open: Savepoint[] = [];
  private count = 0;
  private readonly waiters: Waiter[] = [];
  private isRunning = false;
  private rollbacks: Promise<unknown> | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** Whether {@link GUARD} is open. It is released with the next statement, which saves a round trip. */
  private isGuarded = false;
  /** The settings that the branch has received. */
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

  /** Resolves to what has happened: PostgreSQL rolls back a transaction in which a statement has failed. */
  commit(savepoint: Savepoint): Promise<"COMMIT" | "ROLLBACK"> {
    return this.inTurn(savepoint, async () => {
      // A release would also end the newer savepoints.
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

  /** Never rejects, since ORMs would report that instead of the cause. A failure fails the attempt. */
  async rollback(savepoint: Savepoint): Promise<void> {
    this.rollbacks = Promise.allSettled([
      this.rollbacks,
      this.inTurn(savepoint, () => this.undo(savepoint)),
    ]);
    await this.rollbacks;
  }

  /** Checks the end of the work. @throws Error if the attempt has failed, or a query or transaction is open */
  async end(): Promise<void> {
    // Neither the release of a connection nor the end of a stream waits for its statement here.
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
      // The drivers and branches throw only errors.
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

  /** The statement that releases the guard, if it is open. */
  private takeGuard(): string {
    const statement = this.isGuarded ? `RELEASE ${GUARD};` : "";
    this.isGuarded = false;
    return statement;
  }

  /** The level of a branch cannot change. @throws Restart if it is weaker than the requested one */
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

  /** In PostgreSQL the restriction ends with the savepoint. MariaDB cannot change it, so `query` refuses writes. */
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

  /** Starts the next statement of the newest savepoint, or else the oldest of the others. */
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
