/**
 * One connection as the application sees it. It decides for each statement whether it joins the caller's
 * `Transactions.run` or goes directly to the database.
 *
 * After a `BEGIN`, all statements go to the same place as that `BEGIN` until its transaction ends. We cannot ask the
 * async context each time, because ORMs send some statements from another caller's context.
 */

import { unreachable } from "@quorate/kernel";

import type { DistributedTransaction } from "../client/transaction.ts";
import { ParticipantError } from "../participants/participant.ts";
import type { Database } from "./database.ts";
import { Settings } from "./settings.ts";
import { type Send, Unit } from "./shared-branch.ts";
import type { Change, Modes, Statement } from "./statements.ts";

/** The command tag to return for a statement that we emulate instead of sending it to the database. */
export type Command = "BEGIN" | "SET" | "COMMIT" | "ROLLBACK";

const LATE = "the transaction of this query has ended: await the query within run(), or use transactions.outside()";
const UNSUPPORTED =
  "within run(), BEGIN, SET TRANSACTION and SET ROLE each need a query of its own, and WITH CONSISTENT SNAPSHOT is not available";
const EARLY_HOOKS =
  "the ORM would call its after-commit hooks before run() has committed: pass it to deferCommitHooks(transactions, orm), or give its driver the option hasCommitHooks: false";

export class Session {
  readonly settings: Settings;
  private readonly database: Database;
  /** The transaction in which the connection was taken from its pool. */
  private readonly owner: DistributedTransaction | undefined;
  /** The transaction that the application has begun on this connection inside `Transactions.run`. */
  private open: { readonly tx: DistributedTransaction; readonly unit: Unit } | undefined;
  /** Modes from `SET TRANSACTION` for the next transaction. In MariaDB, that statement comes before `BEGIN`. */
  private nextModes: Modes = {};
  /** The settings from before the last `BEGIN` outside `run`, which a `ROLLBACK` restores in PostgreSQL. */
  private committed: readonly Change[] | undefined;

  constructor(database: Database, login: readonly Change[], owner?: DistributedTransaction) {
    this.database = database;
    this.settings = new Settings(login);
    this.owner = owner;
  }

  /**
   * Returns the transaction in which a statement must run, if any. If that transaction has already ended, it will
   * refuse the statement.
   * @param isInTransaction - Whether the connection has an open transaction outside `run`.
   */
  route(statement: Statement, isInTransaction: boolean): DistributedTransaction | undefined {
    if (this.open !== undefined) return this.open.tx;
    if (isInTransaction) return undefined;
    // An ORM may open and configure a connection during one run, and keep using it after that run has ended.
    return statement.type === "setting" ? this.owner : (this.owner ?? this.database.transactions.current);
  }

  /**
   * Notes a statement that is sent outside `run`, so that its settings also hold in later branches. That happens at once,
   * because a pool's hooks do not await their statements. If `result` rejects, the settings are taken back.
   */
  noteOutside<Result>(statement: Statement, result: Promise<Result>): Promise<Result> {
    const { settings } = this;
    const before = settings.own;
    this.note(statement);
    const after = settings.own;
    if (after === before) return result;
    return result.catch((error: unknown) => {
      const later = settings.own.filter((each) => !after.includes(each));
      settings.own = before;
      for (const change of later) settings.record(change);
      throw error;
    });
  }

  private note(statement: Statement): void {
    const { settings } = this;
    if (statement.type === "rollback" && this.database.type === "postgres")
      settings.own = this.committed ?? settings.own;
    if (!("steps" in statement)) this.committed = statement.type === "begin" ? settings.own : undefined;
    else for (const step of statement.steps) if ("names" in step && step.type !== "local") settings.record(step);
  }

  /**
   * Runs a statement in a branch, and emulates transaction control.
   * @param send - Sends the statement unchanged.
   * @param answer - Builds the driver's result for a statement that is not sent.
   */
  run<Result>(
    tx: DistributedTransaction,
    statement: Statement,
    send: Send<Result>,
    answer: (command: Command) => Result,
  ): Promise<Result> {
    try {
      const result = this.start(tx, statement, send, answer);
      return typeof result === "string" ? Promise.resolve(answer(result)) : result;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  private start<Result>(
    tx: DistributedTransaction,
    statement: Statement,
    send: Send<Result>,
    answer: (command: Command) => Result,
  ): Promise<Result> | Command {
    const { name, type, isReplica, driver } = this.database;
    const unit = this.open?.unit;
    // Report success now, and send the setting with the next query. A pool's hooks do not await their `SET` statements, so
    // nobody would handle an error here. Only PostgreSQL's settings are part of a transaction.
    if (statement.type === "setting" && (unit === undefined || type === "mariadb")) {
      this.note(statement);
      return "SET";
    }
    if (statement.type === "rollback") return this.reset()?.then(answer) ?? "ROLLBACK";
    if (!tx.isWorking) throw new ParticipantError(name, LATE);
    const shared = tx.sharedBranch(name, type);
    if (driver?.hasEarlyHooks === true) throw shared.fail(EARLY_HOOKS);
    switch (statement.type) {
      case "begin":
        if (unit !== undefined) return "BEGIN";
        // Set `open` before awaiting, so that statements sent without waiting for `BEGIN` also belong to the unit.
        this.open = { tx, unit: this.newUnit("transaction", statement.modes) };
        return (
          shared.begin(this.open.unit)?.then(
            () => answer("BEGIN"),
            (error: unknown) => ((this.open = undefined), Promise.reject(error)),
          ) ?? "BEGIN"
        );
      case "modes":
        if (unit === undefined) this.nextModes = type === "mariadb" ? { ...this.nextModes, ...statement.modes } : {};
        else if (unit.statements === 0)
          unit.modes = { ...unit.modes, ...statement.modes, ...(isReplica && { isReadOnly: true }) };
        else
          throw new ParticipantError(
            name,
            "within run(), SET TRANSACTION must come before a transaction's first statement",
          );
        return "SET";
      case "commit":
        this.open = undefined;
        return unit === undefined ? "COMMIT" : shared.finish(unit, "COMMIT").then(answer);
      case "setting":
      case "query":
        return shared.query(unit ?? this.newUnit("single", {}), statement, send);
      case "unsupported":
        throw new ParticipantError(name, UNSUPPORTED);
      default:
        return unreachable(statement);
    }
  }

  /** Rolls back the open transaction, as when the connection is released or closed. */
  reset(): Promise<Command> | undefined {
    const { open, database } = this;
    this.open = undefined;
    return open?.tx.sharedBranch(database.name, database.type).finish(open.unit, "ROLLBACK");
  }

  private newUnit(type: "transaction" | "single", modes: Modes): Unit {
    const unit = new Unit(
      type,
      this.settings,
      Object.assign(this.nextModes, modes, this.database.isReplica ? { isReadOnly: true } : undefined),
    );
    this.nextModes = {};
    return unit;
  }
}
