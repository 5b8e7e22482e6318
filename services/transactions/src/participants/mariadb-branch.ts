/** A branch of a transaction in MariaDB or MySQL. */

import { isError } from "@quorate/kernel";
import { randomUUID } from "node:crypto";

import type { Outcome, TxId } from "@quorate/commit";
import { branchId } from "@quorate/commit/ledger";
import type { PoolConnection, QueryOptions, QueryResult, RowDataPacket } from "mysql2/promise";

import {
  type BlockedStatement,
  type DatabaseBranch,
  type Entry,
  type Guest,
  type Level,
  type Setting,
  type Vote,
} from "./database-branch.ts";
import { firstWord, mayBeSeveral, statementsOf } from "./keywords.ts";
import { blockedStatements } from "./mariadb-locks.ts";
import { coreOf, execute, giveBack, type Login, seconds } from "./mariadb-session.ts";
import { type BranchLimits, codeOf } from "./participant.ts";
import { isTemporary } from "./temporary.ts";

/** Matches `SET TRANSACTION`, and captures the isolation level and the access mode. */
const SET_TRANSACTION = /^\s*SET\s+TRANSACTION\s([\w\s,]+);?\s*$/i;
const SAVEPOINT = "SAVEPOINT quorate_unit";
/**
 * Lists the session's write counters that are not zero. They start at zero after each reset of the session, and include
 * writes by stored functions.
 */
const WRITES = `SHOW SESSION STATUS
  WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete') AND Value <> '0'`;
/** The flag with which the server reports that a statement has changed a variable or created a temporary table. */
const STATE_CHANGED = 0x4000;
/** Matches the tokens of the assignments to user variables for which the server does not set that flag. */
const ASSIGNS = /: =|\bINTO @|^CALL .*@/;
const REFUSED: Readonly<Record<string, string>> = {
  XA: "XA is refused: run() commits all participants",
  // Resetting a connection does not restore its default database, so later branches would write to the wrong one.
  USE: "USE is refused: name tables as DATABASE.TABLE",
};
const FOREIGN_STATE =
  "another connection has left a variable or a temporary table in the session that all connections share within run(): use one connection for the run's queries to this database, or set variables to literals with SET";
/** Errors after which the transaction may have committed. */
const INTERRUPTED = new Set([
  "ER_SERVER_SHUTDOWN",
  "ER_CONNECTION_KILLED",
  "ER_QUERY_INTERRUPTED",
  // After these two errors the commit may have happened. If the server had rolled back, it would report
  // ER_XA_RBROLLBACK instead.
  "ER_XAER_RMERR",
  "ER_ERROR_DURING_COMMIT",
]);

export interface MariaDbBranchOptions {
  readonly connection: PoolConnection;
  readonly login: Login;
  readonly tx: TxId;
  readonly participant: string;
  /** The table of marker rows. */
  readonly branches: string;
  readonly limits: BranchLimits;
  /** Timeout for resetting the connection after the branch has ended. */
  readonly resetMs: number;
  readonly explain: (error: unknown) => Error;
  /** Cancels the statement of the session that holds a user lock. */
  readonly cancelSession: (sessionLock: string) => Promise<void>;
}

/** A branch on its own connection, which runs the application's queries until the branch is prepared. */
export class MariaDbBranch implements DatabaseBranch {
  label = "";
  readonly defaultLevel: Level;
  level: Level;
  isEmpty = true;
  private readonly options: MariaDbBranchOptions;
  private readonly xid: string;
  /** The session takes a user lock of this name, by which mariadb-cancel.ts finds it. */
  private readonly sessionLock = randomUUID();
  /** The branch's connection, or undefined once it was released or destroyed. */
  private held: PoolConnection | undefined;
  /** Why the branch can only be rolled back: one of our own statements has failed. */
  private failure: Error | undefined;
  /** Whether the rollback or the commit has begun. A statement that is sent after it would commit on its own. */
  private isEnding = false;
  private isPrepared = false;
  private unit: Entry | undefined;
  /** Whether the unit's savepoint is still to be made. It is undefined if the unit needs none. */
  private needsSavepoint: boolean | undefined;
  /** The application's connections that have run queries in this branch. The session has the settings of the last one. */
  private readonly guests: Guest[] = [];
  private guest: Guest | undefined;
  private applied: readonly Setting[] = [];
  /** Whether the last connection has left something in the session that we cannot take back. */
  private hasForeignState = false;
  /** Whether a connection has set a role. One that is set in another way counts as foreign state. */
  private hasRole = false;
  /** Whether the connection must not be reused, because it leads to a former primary, or a cancellation may arrive late. */
  private isSpoiled = false;
  /** Whether the application has made the whole branch `READ ONLY`. */
  private isUnwritable = false;
  /**
   * Whether the branch must be prepared, and so cannot count as read-only. It is set after a write. It is also set
   * after an error that may have made the server roll the branch back, because the prepare then fails and tells us so.
   */
  private mustPrepare = false;

  constructor(options: MariaDbBranchOptions) {
    this.options = options;
    this.held = options.connection;
    this.xid = xid(options.tx, options.participant);
    this.defaultLevel = options.login.level;
    this.level = options.limits.level ?? this.defaultLevel;
  }

  /**
   * Runs a query within the transaction, and resolves to rows and columns as `mysql2/promise` does.
   * @param query - The text, or the driver's options with the text.
   * @param values - As for the driver: a list, one value, or an object.
   * @throws the driver's error, or QuorateError `participant` if the database cannot be used. A query takes effect only if the
   *   whole transaction commits.
   * @example
   * await tx.mariadb("stock").query("UPDATE stock SET count = count - 1 WHERE item = ?", ["lamp"]);
   */
  async query<Result extends QueryResult>(query: string | QueryOptions, values?: unknown): Promise<[Result, unknown]> {
    const options = typeof query === "string" ? { sql: query } : query;
    const modes = this.isEmpty ? SET_TRANSACTION.exec(options.sql)?.[1] : undefined;
    // The cast is safe because the driver checks the values.
    if (modes === undefined)
      return await this.lend(options.sql, (connection, sql) =>
        connection.query<Result>({ ...options, sql }, values as never),
      );
    // The server accepts these modes only before a transaction starts. The level is set again then, from `level`.
    if (/READ\s+(ONLY|WRITE)/i.test(modes)) this.isUnwritable = /ONLY/i.test(modes);
    return this.working().query<Result>(`SET SESSION TRANSACTION ${modes}`);
  }

  /**
   * Lends the connection to a pool for one statement: calls `send` with the connection and the labelled statement. The
   * first element of `send`'s result must be the rows, or the count of affected rows.
   * @internal
   */
  async lend<Result extends readonly unknown[]>(
    sql: string,
    send: (connection: PoolConnection, labelled: string) => Promise<Result>,
  ): Promise<Result> {
    const words = mayBeSeveral(sql) ? statementsOf("mariadb", sql).map(({ tokens }) => tokens[0]!) : [firstWord(sql)];
    for (const word of words) {
      if (Object.hasOwn(REFUSED, word)) throw this.error(REFUSED[word]!);
      // The access mode cannot change within a transaction. A write that this check misses is undone by `keep`.
      if (this.unit?.isReadOnly && /^(INSERT|UPDATE|DELETE|REPLACE|LOAD)$/.test(word))
        throw this.error("the transaction is read-only");
    }
    await this.ready();
    const connection = this.working();
    // A direct query's `SET ROLE` is sent as it is, and must be taken back too.
    this.hasRole ||= words.includes("SET") && /\bROLE\b/i.test(sql);
    // An error has no flags, so the driver would keep those of our own last `SET`.
    coreOf(connection).serverStatus &= ~STATE_CHANGED;
    try {
      const result = await send(connection, this.label + sql);
      const { affectedRows = 0 } = Object(result[0]) as { readonly affectedRows?: number };
      this.mustPrepare ||= affectedRows > 0;
      return result;
    } catch (error) {
      // Replace the stack trace with one that leads to the application's query.
      if (isError(error)) Error.captureStackTrace(error);
      this.isSpoiled ||= codeOf(error) === "ER_OPTION_PREVENTS_STATEMENT";
      this.mustPrepare ||= isTemporary(error);
      throw error;
    } finally {
      this.hasForeignState ||= hasChangedState(connection) || assignsVariable(sql);
    }
  }

  enter(entry: Entry): void {
    this.unit = entry;
    // The server itself undoes a single statement that fails. A transaction that is alone in the branch is undone together
    // with the branch.
    this.needsSavepoint = entry.isReadOnly || (entry.type === "transaction" && !this.isEmpty) ? true : undefined;
  }

  keep(): Promise<unknown> | undefined {
    return this.unit?.isReadOnly ? this.undo() : undefined;
  }

  async undo(): Promise<void> {
    if (this.needsSavepoint === false) return this.run(`ROLLBACK TO ${SAVEPOINT}`);
    if (this.needsSavepoint === true || this.unit?.type === "single" || this.isEmpty) return;
    // `XA END` fails if the server chose the branch as a deadlock victim.
    await this.run(`XA END ${this.xid}`).catch(() => {});
    await execute(this.working(), `XA ROLLBACK ${this.xid}`);
    this.isEmpty = true;
    this.mustPrepare = false;
  }

  async cancel(): Promise<void> {
    if (this.held === undefined) return;
    this.isSpoiled = true;
    await this.options.cancelSession(this.sessionLock).catch(() => {});
  }

  async blocked(): Promise<readonly BlockedStatement[]> {
    return blockedStatements(this.working());
  }

  vote(): Vote | Promise<Vote> {
    if (this.mustPrepare || this.failure !== undefined) return "written";
    if (this.isEmpty) return this.isUnwritable ? "unwritable" : "unwritten";
    return this.working()
      .query<RowDataPacket[]>(WRITES)
      .then(
        // Ignore the counters for a read-only branch, because MySQL also counts writes to its internal temporary tables.
        ([writes]) => (this.isUnwritable ? "unwritable" : writes.length > 0 ? "written" : "unwritten"),
        (error: unknown) => Promise.reject(this.options.explain(error)),
      );
  }

  async claim(): Promise<void> {
    // The lock is released when the session is reset or closed.
    await this.run(`DO GET_LOCK('${this.options.tx}', 0)`);
  }

  async prepare(): Promise<void> {
    const { tx, participant } = this.options;
    await this.end("follows", [branchId(tx, participant)], `XA PREPARE ${this.xid}`);
    this.isPrepared = true;
  }

  async commit(markers: readonly string[] = [], tx: TxId = this.options.tx): Promise<"committed" | "unknown"> {
    this.working();
    try {
      await this.end(
        "decides",
        [branchId(tx, this.options.participant), ...markers],
        `XA COMMIT ${this.xid} ONE PHASE`,
      );
    } catch (error) {
      const code = codeOf(error);
      if (code.startsWith("ER_") && !INTERRUPTED.has(code)) throw error;
      return "unknown";
    }
    this.release();
    return "committed";
  }

  async settle(outcome: Outcome): Promise<void> {
    const { tx, participant, branches, login, explain } = this.options;
    const { held: connection, xid: name } = this;
    if (connection === undefined) throw this.error("the transaction has ended");
    this.isEnding = true;
    // After a failure of our own, we do not know the session's state. Closing it makes the server roll back.
    if (this.failure !== undefined) return this.abandon();
    try {
      if (this.isPrepared && outcome === "committed" && login.isMariaDb) {
        // A MariaDB session that has lost its branch answers OK and commits nothing. Only the marker row shows that.
        const check = `IF NOT EXISTS (SELECT 1 FROM ${branches} WHERE branch = '${branchId(tx, participant)}') THEN
          SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the server answered OK and committed nothing'; END IF`;
        await execute(connection, `BEGIN NOT ATOMIC XA COMMIT ${name}; ${check}; END`);
      } else if (this.isPrepared) await execute(connection, `${endOf(outcome)} ${name}`);
      else if (!this.isEmpty) {
        // `XA END` fails if the server chose the branch as a deadlock victim. Ignore that, because the branch then only
        // needs its rollback.
        await execute(connection, `XA END ${name}`).catch(() => {});
        await execute(connection, `${endOf(outcome)} ${name}${outcome === "committed" ? " ONE PHASE" : ""}`);
      }
    } catch (error) {
      this.abandon();
      throw explain(error);
    }
    this.release();
  }

  abandon(): void {
    this.held?.destroy();
    this.held = undefined;
  }

  /** Sends what must come before the unit's next statement: the beginning of the branch, its settings and its savepoint. */
  private async ready(): Promise<void> {
    const { unit, options } = this;
    try {
      if (this.isEmpty) await this.begin();
      if (unit !== undefined && this.guest !== unit.guest) await this.changeTo(unit);
      // A direct query's settings are sent as they are, and count as foreign state.
      const missing =
        unit?.type === "direct" ? [] : (unit?.guest.settings ?? []).filter((each) => !this.applied.includes(each));
      for (const setting of missing) {
        this.hasRole ||= setting.names.includes("ROLE");
        this.applied = [...this.applied, setting];
        await execute(this.working(), setting.sql);
      }
      if (this.needsSavepoint !== true) return;
      await this.run(SAVEPOINT);
      this.needsSavepoint = false;
    } catch (error) {
      throw (this.failure ??= isError(error) && codeOf(error) !== "ER_XAER_DUPID" ? error : options.explain(error));
    }
  }

  private async begin(): Promise<void> {
    const { login } = this.options;
    const level = `${login.levelVariable} = '${this.level.replace(" ", "-")}'`;
    // At `SERIALIZABLE` all reads lock their rows, so no update can be lost. MariaDB's check would also fail every statement
    // that had to wait for a row, which it does not do at the weaker levels that the units have asked for.
    const check = login.checksSnapshots
      ? [`innodb_snapshot_isolation = ${this.level === "SERIALIZABLE" ? "OFF" : "ON"}`]
      : [];
    const first =
      this.guest === undefined
        ? [...this.defaults(), "session_track_state_change = ON", `@quorate = GET_LOCK('${this.sessionLock}', 0)`]
        : [];
    const statements = [`SET ${[...first, level, ...check].join(", ")}`, `XA START ${this.xid}`];
    this.isEmpty = false;
    // A compound statement restores `sql_mode` when it ends.
    if (first.some((each) => each.startsWith("sql_mode"))) await execute(this.working(), statements.shift()!);
    await this.runTogether(statements);
  }

  /** The assignments that turn a session that was just reset into a branch's. They keep a stricter limit of the server. */
  private defaults(): readonly string[] {
    const { login, limits } = this.options;
    return [
      ...login.assignments,
      "autocommit = 1",
      // The server closes the session of a client that hangs, and rolls back its branch unless it is prepared.
      `wait_timeout = ${Math.min(login.idleSeconds, seconds(limits.idleMs))}`,
      `innodb_lock_wait_timeout = ${Math.min(login.lockSeconds, seconds(limits.lockMs))}`,
    ];
  }

  /** Takes back the last connection's settings, and gives the next one its own `LAST_INSERT_ID()`. */
  private async changeTo({ guest, type }: Entry): Promise<void> {
    const { guests, guest: last, options } = this;
    this.guest = guest;
    if (!guests.includes(guest)) guests.push(guest);
    if (last === undefined) return;
    // MySQL reports a query's change of the session only with the next answer that has no rows.
    if (!options.login.isMariaDb) await this.run("DO 0");
    if (this.hasForeignState && type !== "own") throw this.error(FOREIGN_STATE);
    const [saved, next] = [last, guest].map((each) => `@quorate_${guests.indexOf(each)}`);
    const assignments = [`${saved} = last_insert_id()`, `last_insert_id = CAST(coalesce(${next}, 0) AS UNSIGNED)`];
    const { settings } = guest;
    const isSame =
      settings.length === this.applied.length && settings.every(({ sql }, index) => sql === this.applied[index]!.sql);
    if (!isSame) {
      const names = this.applied.flatMap((each) => each.names).filter((name) => name !== "ROLE");
      assignments.push(
        ...names.map(
          (name) => `${name} = ${name.startsWith("@") ? "NULL" : (options.login.values.get(name) ?? "DEFAULT")}`,
        ),
        ...this.defaults(),
      );
      await this.restoreRole();
    }
    this.applied = isSame ? settings : [];
    await execute(this.working(), `SET ${assignments.join(", ")}`);
  }

  private async restoreRole(): Promise<void> {
    for (const sql of this.hasRole ? this.options.login.setRole : []) await execute(this.working(), sql);
    this.hasRole = false;
  }

  /**
   * Inserts the marker rows, which later prove that the branch committed, and runs `statement`, which prepares or commits it.
   * @throws the driver's error
   */
  private async end(state: "follows" | "decides", markers: readonly string[], statement: string): Promise<void> {
    const { participant, branches } = this.options;
    const rows = markers.map((name) => `('${name}', '${state}')`);
    try {
      if (this.isEmpty) await this.ready();
      if (this.hasRole) await this.restoreRole();
      const insert = `INSERT INTO ${branches} (branch, state) VALUES ${rows.join(", ")}`;
      await this.runTogether([insert, `XA END ${this.xid}`, statement]);
    } catch (error) {
      this.isSpoiled ||= codeOf(error) === "ER_OPTION_PREVENTS_STATEMENT";
      // Change only the message. `commit` needs the error's code to recognise that nothing was committed.
      if (isError(error) && codeOf(error) === "ER_DUP_ENTRY") {
        error.message = `${participant}: a transaction of this name has already committed or aborted (${error.message})`;
      }
      throw error;
    }
  }

  /**
   * Runs statements in order, and stops at the first error. MariaDB takes them all in one compound statement. MySQL has no
   * such statement, and the driver's `multipleStatements` is no alternative: it would also apply to the application's
   * queries, where it makes SQL injection worse.
   */
  private async runTogether(statements: readonly string[]): Promise<void> {
    const isCompound = this.options.login.isMariaDb && statements.length > 1;
    for (const sql of isCompound ? [`BEGIN NOT ATOMIC ${statements.join("; ")}; END`] : statements)
      await execute(this.working(), sql);
  }

  /** Runs a statement of ours that does not change the session itself. */
  private async run(sql: string): Promise<void> {
    const connection = this.working();
    await execute(connection, sql);
    this.hasForeignState ||= hasChangedState(connection);
  }

  private release(): void {
    const { held, options } = this;
    if (held === undefined || this.isSpoiled) return this.abandon();
    this.held = undefined;
    void giveBack(held, options.resetMs, options.login.setRole);
  }

  private error(reason: string): Error {
    return this.options.explain(new Error(reason));
  }

  /** Returns the connection for a further statement of the transaction. */
  private working(): PoolConnection {
    if (this.failure !== undefined) throw this.failure;
    if (this.held === undefined || this.isEnding) throw this.error("the transaction has ended");
    return this.held;
  }
}

function assignsVariable(sql: string): boolean {
  const statements = sql.includes("@") ? statementsOf("mariadb", sql) : [];
  return statements.some(({ tokens }) => ASSIGNS.test(tokens.filter((each) => !/^['"`]/.test(each)).join(" ")));
}

function hasChangedState(connection: PoolConnection): boolean {
  return (coreOf(connection).serverStatus & STATE_CHANGED) !== 0;
}

/** Formats a branch's XA identifier. The names contain no character that needs escaping. */
export function xid(tx: TxId, participant: string): string {
  return `'${tx}','${participant}'`;
}

export function endOf(outcome: Outcome): string {
  return outcome === "committed" ? "XA COMMIT" : "XA ROLLBACK";
}
