/**
 * One connection that the application has opened inside `Transactions.run`. It is _virtual_: it has no socket, and its
 * statements run in that transaction's branch, even if an ORM sends one of them from another caller's async context.
 */

import { unreachable } from "@quorate/kernel";

import type { DistributedTransaction } from "../client/transaction.ts";
import { ParticipantError } from "../participants/participant.ts";
import type { Database } from "./database.ts";
import { Settings } from "./settings.ts";
import { type Send, type SharedBranch, Unit } from "./shared-branch.ts";
import type { Change, Modes, Statement } from "./statements.ts";

/** The command tag to return for a statement that we emulate instead of sending it to the database. */
export type Command = "BEGIN" | "SET" | "COMMIT" | "ROLLBACK";

const LATE = "the transaction of this query has ended: await the query within run(), or use transactions.outside()";
const UNSUPPORTED =
  "within run(), BEGIN, SET TRANSACTION and the SET of MariaDB and MySQL each need a query of its own, and WITH CONSISTENT SNAPSHOT is not available";
const LATE_MODES = "within run(), SET TRANSACTION must come before a transaction's first statement";
const SECOND_BEGIN = "within run(), a connection must end its transaction before it begins the next one";
const EARLY_HOOKS =
  "the ORM would call its after-commit hooks before run() has committed: pass it to deferCommitHooks(transactions, orm), or give its driver the option hasCommitHooks: false";
const EARLY_CONNECTION =
  "this connection was opened outside run(), and its settings cannot move into the transaction: take it from its pool within run(), or use transactions.outside()";

/**
 * Returns the error for a query on a real connection, unless the caller is outside `run`. We cannot read all of a
 * session's state, so in the branch such a connection might have another tenant, role or database than it has had so far.
 * @param isInTransaction - Whether the connection has a transaction of its own, to which the query then belongs.
 */
export function refusalOfReal({ transactions, name }: Database, isInTransaction: boolean): Error | undefined {
  if (transactions.current === undefined || isInTransaction) return undefined;
  return new ParticipantError(name, EARLY_CONNECTION);
}

export class Session {
  private readonly settings: Settings;
  private readonly database: Database;
  private readonly tx: DistributedTransaction;
  /** The transaction that the application has begun on this connection. */
  private open: Unit | undefined;
  /** Modes from `SET TRANSACTION` for the next transaction. In MariaDB, that statement comes before `BEGIN`. */
  private nextModes: Modes = {};
  /** Resolves when the connection's statements have ended. It is undefined if none is under way. */
  private last: Promise<void> | undefined;
  private isInHook = false;

  constructor(database: Database, login: readonly Change[], tx: DistributedTransaction) {
    this.database = database;
    this.settings = new Settings(login);
    this.tx = tx;
  }

  private get shared(): SharedBranch {
    return this.tx.sharedBranch(this.database.name, this.database.type);
  }

  /**
   * Runs a statement in the branch, and emulates transaction control. As on a real connection, a statement begins only
   * when the earlier ones have ended, so that a `SET` cannot overtake a query.
   * @param send - Sends the statement unchanged.
   * @param answer - Builds the driver's result for a statement that is not sent.
   */
  run<Result>(statement: Statement, send: Send<Result>, answer: (command: Command) => Result): Promise<Result> {
    const start = (): Promise<Result> => {
      try {
        return this.start(statement, send, answer);
      } catch (error) {
        return Promise.reject(error);
      }
    };
    const result = this.last?.then(start) ?? start();
    const onEnd = (): void => {
      if (this.last === last) this.last = undefined;
    };
    const last = (this.last = result.then(onEnd, onEnd));
    // A query that a `release` hook sends at the end of the work may come too late, but then nothing depends on it.
    if (this.isInHook) this.shared.tracked(result).catch((error: unknown) => this.tx.isWorking && this.fail(error));
    return result;
  }

  /**
   * Calls the hooks of a pool, which do not await their queries. So the run waits for those queries, and fails if one of
   * them does, because the connection may then lack a setting.
   */
  callHooks(call: () => void): void {
    this.isInHook = this.tx.isWorking;
    try {
      if (this.isInHook) call();
    } finally {
      this.isInHook = false;
    }
  }

  /** Fails the run with the error of a query that nobody awaits. */
  fail(error: unknown): void {
    this.shared.fail(error);
  }

  /** Rolls back the open transaction, as when the connection is released or closed. */
  reset(): Promise<unknown> | undefined {
    if (this.open === undefined && this.last === undefined) return undefined;
    const nothing = (): Promise<void> => Promise.resolve();
    return this.shared.tracked(this.run({ type: "rollback" }, nothing, () => {}));
  }

  private start<Result>(
    statement: Statement,
    send: Send<Result>,
    answer: (command: Command) => Result,
  ): Promise<Result> {
    const { name, type, driver } = this.database;
    const { open: unit, shared } = this;
    // Report success now, and send the setting with the next query. Only PostgreSQL's settings are part of a transaction.
    if (statement.type === "setting" && (unit === undefined || type === "mariadb")) {
      for (const step of statement.steps) if ("names" in step) this.settings.record(step);
      return Promise.resolve(answer("SET"));
    }
    if (statement.type !== "rollback") {
      if (!this.tx.isWorking) throw new ParticipantError(name, LATE);
      if (driver?.hasEarlyHooks === true) throw shared.fail(EARLY_HOOKS);
    }
    switch (statement.type) {
      case "begin": {
        // PostgreSQL ignores a second `BEGIN`, but MariaDB would commit.
        if (unit !== undefined && type === "mariadb") throw shared.fail(SECOND_BEGIN);
        if (unit !== undefined) return Promise.resolve(answer("BEGIN"));
        const next = this.newUnit("transaction", statement.modes);
        const begun = (): Result => ((this.open = next), answer("BEGIN"));
        return shared.begin(next)?.then(begun) ?? Promise.resolve(begun());
      }
      case "modes":
        if (unit === undefined) this.nextModes = type === "mariadb" ? { ...this.nextModes, ...statement.modes } : {};
        else if (unit.statements > 0) throw new ParticipantError(name, LATE_MODES);
        else unit.modes = this.withAccess({ ...unit.modes, ...statement.modes });
        return Promise.resolve(answer("SET"));
      case "commit":
      case "rollback": {
        const command = statement.type === "commit" ? "COMMIT" : "ROLLBACK";
        this.open = undefined;
        return unit === undefined ? Promise.resolve(answer(command)) : shared.finish(unit, command).then(answer);
      }
      case "setting":
      case "query":
        return shared.query(unit ?? this.newUnit("single", {}), statement, send);
      case "unsupported":
        throw new ParticipantError(name, UNSUPPORTED);
      default:
        return unreachable(statement);
    }
  }

  private newUnit(type: "transaction" | "single", modes: Modes): Unit {
    const unit = new Unit(type, this.settings, this.withAccess(Object.assign(this.nextModes, modes)));
    this.nextModes = {};
    return unit;
  }

  /** A replica's connection stays read-only, whatever it asks for. */
  private withAccess(modes: Modes): Modes {
    return this.database.isReplica ? { ...modes, isReadOnly: true } : modes;
  }
}
