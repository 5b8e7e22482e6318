/**
 * The application sees many connections to a database, but a run has only one branch there. This file lets those
 * connections take turns in it, one _unit_ at a time. A unit is one of the application's transactions, or a statement that
 * it sends without one.
 *
 * While a transaction is open, the other connections wait. Their statements would see its uncommitted rows and its local
 * settings, and its rollback would undo them.
 */

import { isError } from "@quorate/kernel";
import { pause } from "@quorate/calls";

import type { Waits } from "../client/waits.ts";
import { type DatabaseBranch, type Entry, isRole, type Level } from "../participants/database-branch.ts";
import { type DatabaseType, statementsOf } from "../participants/keywords.ts";
import { type BranchLimits, codeOf, ParticipantError } from "../participants/participant.ts";
import { Restart } from "../participants/temporary.ts";
import { firstLevel, inInnoDb, inPostgres } from "./isolation.ts";
import { replaces, Settings } from "./settings.ts";
import { type Change, classify, type Modes, type Query, type Step } from "./statements.ts";

/** Sends a statement. It takes the class of branch that belongs to the participant's type. */
export type Send<Result> = (branch: never) => Promise<Result>;

/** A function to call after the commit. */
export interface Hook {
  call: () => unknown;
  /** Whether the hook is discarded if the application rolls back the transaction in which it has registered the hook. */
  isRevocable: boolean;
}

/** What a shared branch needs of its transaction. `DistributedTransaction` describes the members. */
interface Attempt {
  readonly isClosed: boolean;
  readonly isSerializable: boolean;
  readonly limits: BranchLimits;
  readonly levels: Map<string, Level>;
  readonly waits: Waits;
  readonly hooks: readonly Hook[];
  statements: number;
  branch(name: string, type: DatabaseType): Promise<DatabaseBranch>;
  noteFailure(name: string, error: unknown, waitedMs: number): void;
  checkOpen(): void;
}

/** What a rollback to the beginning of a unit, or to one of its savepoints, must restore on our side. */
interface Mark {
  readonly name: string;
  readonly settings: readonly Change[];
  /** The number of the run's `afterCommit` hooks. */
  readonly hooks: number;
  /** The number of statements that the run's other units have finished. */
  readonly others: number;
}

export class Unit implements Entry {
  readonly type: Entry["type"];
  readonly guest: Settings;
  /** The modes that the unit itself has asked for. */
  modes: Modes;
  isReadOnly = false;
  mayHaveLocalRole = false;
  /** Whether it has sent a statement. Until then, the database knows nothing of it, and its modes can change. */
  isStarted = false;
  statements = 0;
  readonly marks: Mark[] = [];

  constructor(type: Entry["type"], guest: Settings, modes: Modes) {
    this.type = type;
    this.guest = guest;
    this.modes = modes;
  }
}

/** How long an open transaction may keep another connection waiting while it sends nothing. */
const IDLE_MS = 5000;
/**
 * The pauses between repeated requests to cancel a statement. A single request is not enough, because it has no effect
 * if it reaches the server before the statement does.
 */
const CANCEL_PAUSES_MS = [100, 400, 1500];
const OVERLAP =
  "a transaction of the ORM seems to wait for a query or a transaction outside it, but both share one connection within run(): send that query through the transaction or after it, or use transactions.outside() if it must commit independently (REQUIRES_NEW)";
const ONE_SNAPSHOT =
  'PostgreSQL has one level and one snapshot for the whole run, so only reads may come before a REPEATABLE READ or SERIALIZABLE transaction, and no query may follow it: move the other queries into that transaction, or pass isolation: "serializable" to run()';
const UNKNOWN_SETTING =
  "this connection has called set_config in a way that run() cannot repeat: pass the name and the value as literals or parameters in a SELECT without FROM, or make the setting local to a transaction that no other query interrupts";
const UNKNOWN_MODE =
  "this connection has changed its isolation level or its access mode to a value that run() cannot see: name the value, as in SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
const UNCERTAIN_HOOK =
  "a transaction of the ORM was rolled back, and an afterCommit hook may belong to it or to other queries that ran meanwhile: register the hook after the transaction has succeeded";
const EARLY_UNLOCK =
  "an advisory lock cannot be released within run(), because its next holder would not see the run's writes yet: leave out the release, since the lock ends with the run, or use a lock that ends with its transaction, such as SELECT … FOR UPDATE";
const UNLOCK = /^(PG_ADVISORY_UNLOCK\w*|RELEASE_LOCK|RELEASE_ALL_LOCKS)$/;

export class SharedBranch {
  /** Whether a statement has its turn. */
  isRunning = false;
  private readonly tx: Attempt;
  private readonly name: string;
  readonly type: DatabaseType;
  private branch: DatabaseBranch | undefined;
  /** Why the attempt must not commit. */
  private failure: Error | undefined;
  /** The transaction that has the turn, from its `BEGIN` to its end. */
  private open: Unit | undefined;
  private directUnit: Unit | undefined;
  /** The unit that has sent the last statement. */
  private current: Unit | undefined;
  /** Whether a unit has asked for the level at which the branch runs. */
  private isTaken = false;
  private readonly waiters: { readonly unit: Unit; readonly start: () => void }[] = [];
  private idleTimer: NodeJS.Timeout | undefined;
  /** The ends of units that the application cannot await, as when it releases a connection or has read a stream. */
  private cleanUp: Promise<unknown> | undefined;

  constructor(tx: Attempt, name: string, type: DatabaseType) {
    this.tx = tx;
    this.name = name;
    this.type = type;
  }

  /** Gives a transaction the turn. Returns a promise only if it must wait, or has failed. */
  begin(unit: Unit): Promise<void> | undefined {
    const open = (): Promise<void> | undefined => {
      unit.marks.push(this.markOf(unit, ""));
      if (this.failure === undefined) this.open = unit;
      this.next();
      return this.failure === undefined ? undefined : Promise.reject(this.failure);
    };
    return this.turnOf(unit)?.then(open) ?? open();
  }

  /**
   * Runs a query of a unit.
   * @param query - Undefined for a statement of our own, to which no isolation level matters.
   */
  async query<Result>(unit: Unit, query: Query | undefined, send: Send<Result>): Promise<Result> {
    const { tx, name } = this;
    const turn = this.turnOf(unit);
    if (turn !== undefined) await turn;
    const startMs = performance.now();
    try {
      this.checkWorking();
      const branch = (this.branch ??= await tx.branch(name, this.type));
      const waiting = tx.waits.start(name, branch);
      if (waiting !== undefined) await waiting;
      if (query !== undefined) this.checkQuery(unit, query);
      if (this.current !== unit) {
        const verdict = query && this.admit(unit, branch);
        if (verdict !== undefined) await verdict;
        this.enter(unit, branch);
      }
      try {
        for (const step of query?.steps ?? []) this.follow(unit, step);
        // The cast is safe because `tx.branch` has checked the participant's type.
        const result = await send(branch as never);
        const kept = unit.type === "single" ? branch.keep() : undefined;
        if (kept !== undefined) await this.tracked(kept);
        return result;
      } catch (error) {
        // As with autocommit, the failure of a single statement does not affect the others.
        if (unit.type === "single") await this.tracked(this.undo(unit, branch));
        throw error;
      }
    } catch (error) {
      tx.noteFailure(name, error, performance.now() - startMs);
      throw error;
    } finally {
      unit.statements++;
      tx.statements++;
      this.next();
    }
  }

  /** Runs a query that the application sends with `tx.postgres` or `tx.mariadb`. They all form one transaction. */
  direct<Result>(sql: string, values: readonly unknown[] | undefined, send: Send<Result>): Promise<Result> {
    const { tx, name, type } = this;
    const unit = (this.directUnit ??= new Unit("direct", new Settings(), {}));
    const statement = classify(type, sql, values);
    const query: Query = "steps" in statement ? statement : { type: "query", sql, steps: [] };
    const level = statement.type === "modes" && !tx.isSerializable ? statement.modes.level : undefined;
    if (level === undefined) return this.query(unit, query, send);
    return this.query(unit, query, async (branch: DatabaseBranch) => {
      const result = await send(branch as never);
      unit.modes = { level };
      branch.level = type === "postgres" ? level : (tx.levels.get(name) ?? level);
      this.isTaken = true;
      return result;
    });
  }

  /**
   * Commits or rolls back a transaction, and resolves to what has happened. A rollback never rejects, because ORMs would
   * report that error instead of the original cause. If it fails, the whole attempt fails.
   */
  finish(unit: Unit, command: "COMMIT" | "ROLLBACK"): Promise<"COMMIT" | "ROLLBACK"> {
    if (command === "COMMIT") return this.finishInTurn(unit, command);
    return this.tracked(this.finishInTurn(unit, command).catch(() => command));
  }

  /** Keeps the attempt from committing, even if the application catches the error. Returns the first such error. */
  fail(error: unknown): Error {
    this.failure ??= isError(error) ? error : new ParticipantError(this.name, String(error));
    this.tx.noteFailure(this.name, this.failure, 0);
    return this.failure;
  }

  /** Waits for what the application cannot await: the rollback at a connection's release, and the end of a stream. */
  async drain(): Promise<void> {
    for (let awaited: unknown = null; awaited !== this.cleanUp;) {
      await (awaited = this.cleanUp);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** @throws Error if the attempt has failed, or the work has left a query or a transaction open */
  checkEnded(): void {
    const { tx, name, branch } = this;
    if (this.failure !== undefined) throw this.failure;
    if (this.isRunning || this.open !== undefined) {
      const reason = `the work has returned before its query to ${name} has ended: await each query and transaction`;
      throw new ParticipantError(name, reason);
    }
    // An earlier attempt has raised PostgreSQL's level for a transaction that this attempt has not made. The other units
    // may then have written with an old snapshot.
    if (this.type === "postgres" && branch?.isEmpty === false && !this.isTaken && tx.levels.delete(name)) {
      throw this.fail(new Restart(name, "the work runs again at the default isolation level"));
    }
  }

  /** Rejects the statements that wait for their turn, because the attempt has ended. */
  close(): void {
    if (!this.isRunning) this.next();
  }

  /** Cancels the running statement, so that the rollback need not wait for it. */
  async cancel(): Promise<void> {
    for (const pauseMs of CANCEL_PAUSES_MS) {
      if (!this.isRunning || this.branch === undefined) return;
      await this.branch.cancel();
      await pause(pauseMs, { isBackground: true });
    }
  }

  private async finishInTurn(unit: Unit, command: "COMMIT" | "ROLLBACK"): Promise<"COMMIT" | "ROLLBACK"> {
    const { tx, name } = this;
    const turn = this.turnOf(unit);
    if (turn !== undefined) await turn;
    const branch = unit.isStarted ? this.branch : undefined;
    const startMs = performance.now();
    try {
      this.checkWorking();
      const waiting = branch && tx.waits.start(name, branch);
      if (waiting !== undefined) await waiting;
      const ended = command === "COMMIT" ? branch?.keep() : this.undo(unit, branch);
      if (ended !== undefined) await ended;
      return command;
    } catch (error) {
      tx.noteFailure(name, error, performance.now() - startMs);
      if (this.failure === undefined) await this.undo(unit, branch);
      // PostgreSQL answers the `COMMIT` of a failed transaction in this way, without an error.
      if (codeOf(error) === "25P02") return "ROLLBACK";
      throw error;
    } finally {
      if (this.open === unit) this.open = undefined;
      this.next();
    }
  }

  /** Makes {@link drain} wait for a statement that the application cannot await. */
  tracked<T>(end: Promise<T>): Promise<T> {
    this.cleanUp = Promise.allSettled([this.cleanUp, end]);
    return end;
  }

  private checkWorking(): void {
    if (this.failure !== undefined) throw this.failure;
    this.tx.checkOpen();
  }

  private checkQuery(unit: Unit, { sql, steps }: Query): void {
    if (unit.type === "direct") return;
    const statements = /_unlock|release_/i.test(sql) ? statementsOf(this.type, sql) : [];
    const isUnlock = (token: string, index: number, all: readonly string[]) =>
      UNLOCK.test(token) && all[index + 1] === "(";
    if (statements.some(({ tokens }) => tokens.some(isUnlock))) throw this.fail(EARLY_UNLOCK);
    if (unit.type === "single" && this.type === "postgres" && /^\s*CREATE\s+TEMP(ORARY)?\b[^;]*;?\s*$/i.test(sql)) {
      throw this.fail(
        "within run(), a temporary table ends with its transaction: create and use it in one transaction",
      );
    }
    // The branch has logged in as the participant, so it would return to the participant's value, and not to the pool's.
    const resets = steps
      .filter((step) => "names" in step)
      .filter((step) => step.type === "reset" || /\bDEFAULT$/i.test(step.sql));
    if (resets.some((step) => unit.guest.login.some((each) => replaces(step, each)))) {
      throw this.fail("within run(), a setting from the pool's options can be reset only outside a transaction");
    }
  }

  /** Chooses the branch's level for its first unit, or checks that the level suits a later one (see isolation.ts). */
  private admit(unit: Unit, branch: DatabaseBranch): Promise<void> | undefined {
    const { tx, name, type } = this;
    const { modes } = unit.guest;
    if (modes === undefined) throw this.fail(UNKNOWN_MODE);
    const level = unit.modes.level ?? modes.level ?? branch.defaultLevel;
    unit.isReadOnly = unit.type !== "direct" && (unit.modes.isReadOnly ?? modes.isReadOnly) === true;
    if (tx.isSerializable) return undefined;
    if (branch.isEmpty) {
      const isChosen = unit.type === "direct" || unit.modes.level !== undefined;
      branch.level = tx.levels.get(name) ?? firstLevel(type, level, isChosen);
      this.isTaken = branch.level === level;
      return undefined;
    }
    if (level === "READ COMMITTED" && branch.level === level) return undefined;
    return this.judge(branch, level);
  }

  private async judge(branch: DatabaseBranch, level: Level): Promise<void> {
    const verdict =
      branch.holdsLocks === undefined
        ? inInnoDb(branch.level, level)
        : inPostgres(branch.level, level, this.isTaken, await branch.holdsLocks());
    this.isTaken ||= branch.level === level;
    if (verdict.type === "run") return;
    if (verdict.type === "refuse") throw this.fail(ONE_SNAPSHOT);
    this.tx.levels.set(this.name, verdict.level);
    throw this.fail(new Restart(this.name, `the work runs again at the isolation level ${verdict.level}`));
  }

  private enter(unit: Unit, branch: DatabaseBranch): void {
    if (unit.guest.own.some(({ sql }) => sql === "")) throw this.fail(UNKNOWN_SETTING);
    if (unit.type === "single") unit.marks.push(this.markOf(unit, ""));
    branch.enter(unit);
    unit.isStarted = true;
    this.current = unit;
  }

  /** Notes what a statement is about to do to its connection. If it fails, the rollback that must follow takes that back. */
  private follow(unit: Unit, step: Step): void {
    const { marks } = unit;
    if (!("name" in step)) {
      // The local settings of the direct queries last for the whole run, although other units may come in between.
      if (step.type !== "local" || unit.type === "direct") unit.guest.record(step);
      unit.mayHaveLocalRole ||= step.type === "local" && (step.sql === "" || isRole(step));
    } else if (step.type === "savepoint") marks.push(this.markOf(unit, step.name));
    else {
      const index = marks.findLastIndex(({ name }) => name === step.name);
      // The database may still know a savepoint of this name from another unit.
      if (index < 0) throw new ParticipantError(this.name, `this transaction has no savepoint ${step.name}`);
      marks.length = step.type === "release" ? index : index + 1;
      if (step.type === "rollback") this.restore(unit, marks[index]!);
    }
  }

  private async undo(unit: Unit, branch: DatabaseBranch | undefined): Promise<void> {
    this.restore(unit, unit.marks[0]!);
    await branch?.undo().catch((error: unknown) => this.fail(error));
  }

  private markOf({ guest, statements }: Unit, name: string): Mark {
    return { name, settings: guest.own, hooks: this.tx.hooks.length, others: this.tx.statements - statements };
  }

  private restore(unit: Unit, mark: Mark): void {
    // A rollback takes back session settings in PostgreSQL, but not in MariaDB.
    if (this.type === "postgres") unit.guest.own = mark.settings;
    // We cannot see which code has registered a hook. It is the transaction's own if nothing else has run meanwhile.
    const hooks = unit.type === "single" ? [] : this.tx.hooks.slice(mark.hooks).filter((each) => each.isRevocable);
    if (hooks.length > 0 && this.tx.statements - unit.statements !== mark.others) this.fail(UNCERTAIN_HOOK);
    for (const hook of hooks) Object.assign(hook, { isRevocable: false, call: () => {} });
  }

  /** Takes the turn. Returns a promise only if the unit must wait for it. */
  private turnOf(unit: Unit): Promise<void> | undefined {
    if (!this.isRunning && this.mayRun(unit)) {
      this.isRunning = true;
      this.stopIdleTimer();
      return undefined;
    }
    return new Promise((start) => {
      this.waiters.push({ unit, start });
      if (!this.isRunning) this.next();
    });
  }

  private mayRun(unit: Unit): boolean {
    const { open } = this;
    if (open === undefined || open === unit || this.failure !== undefined || this.tx.isClosed) return true;
    return !open.isStarted && unit.type !== "transaction";
  }

  /** Ends the turn, and gives it to the first statement that may run. */
  private next(): void {
    if (this.branch !== undefined) this.tx.waits.end(this.branch);
    const index = this.waiters.findIndex(({ unit }) => this.mayRun(unit));
    this.isRunning = index >= 0;
    if (this.isRunning) {
      this.stopIdleTimer();
      const { unit, start } = this.waiters.splice(index, 1)[0]!;
      // Before a new transaction opens, let the code go on that has awaited the last statement. Otherwise its
      // `afterCommit` hooks would seem to belong to the new transaction.
      if (unit.type === "transaction" && this.open === undefined) setImmediate(start);
      else start();
    } else if (this.waiters.length > 0) {
      // The open transaction may itself be waiting for one of these statements. We cannot see that, except by its silence.
      const giveUp = () => (this.fail(OVERLAP), this.next());
      this.idleTimer ??= setTimeout(giveUp, Math.min(IDLE_MS, this.tx.limits.lockMs));
    }
  }

  private stopIdleTimer(): void {
    clearTimeout(this.idleTimer);
    this.idleTimer = undefined;
  }
}
