/** A branch of a transaction in MariaDB or MySQL. */

import type { Socket } from "node:net";

import type { Outcome, TxId } from "@quorate/commit";
import { branchId } from "@quorate/commit/ledger";
import type { PoolConnection, QueryOptions, QueryResult, RowDataPacket } from "mysql2/promise";

import type { BlockedStatement, DatabaseBranch, Vote } from "./database-branch.ts";
import { mariaDbKeyword } from "./keywords.ts";
import { blockedStatements } from "./mariadb-locks.ts";
import { runAll } from "./mariadb-statements.ts";
import { codeOf, destroyAfter } from "./participant.ts";
import { isTemporary } from "./temporary.ts";
import { mariaDbVote } from "./votes.ts";

/**
 * At this level InnoDB locks every row and gap that a branch reads until the branch ends. So, unlike in PostgreSQL, no
 * extra lock (`takeTicket`) is needed to order serializable transactions.
 */
const SERIALIZABLE = "SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE";
/** Matches `SET TRANSACTION`, and captures the isolation level and the access mode. */
const SET_TRANSACTION = /^\s*SET\s+TRANSACTION\s([\w\s,]+);?\s*$/i;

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

/** A branch on its own connection, which runs the application's queries until the branch is prepared. */
export class MariaDbBranch implements DatabaseBranch {
  label = "";
  /** The branch's connection, or undefined once it was released or destroyed. */
  private held: PoolConnection | undefined;
  private isPrepared = false;
  /** Whether the server has refused a write. It may be a former primary, so the connection is not reused. */
  private isReadOnly = false;
  /** Whether the application has sent no statement but `SET TRANSACTION`. */
  private isEmpty = true;
  /** Whether the application has made the branch `READ ONLY`. */
  private isUnwritable = false;
  /**
   * Whether the branch must be prepared, and so cannot count as read-only. It is set after a write. It is also set
   * after an error that may have made the server roll the branch back, because the prepare then fails and tells us so.
   */
  private mustPrepare = false;
  /** Whether a statement was cancelled. The request may arrive late, so the connection is not reused. */
  private isCancelled = false;
  private readonly cancelSession: () => Promise<void>;
  private readonly isSerializable: boolean;
  private readonly tx: TxId;
  private readonly participant: string;
  /** The table of marker rows. */
  private readonly branches: string;
  private readonly resetMs: number;
  private readonly explain: (error: unknown) => Error;

  /** @param resetMs - Timeout for resetting the connection after the branch has ended. */
  constructor(
    connection: PoolConnection,
    tx: TxId,
    participant: { readonly name: string; readonly branches: string },
    resetMs: number,
    explain: (error: unknown) => Error,
    isSerializable = false,
    cancelSession: () => Promise<void> = async () => {},
  ) {
    this.cancelSession = cancelSession;
    this.held = connection;
    this.tx = tx;
    this.participant = participant.name;
    this.branches = participant.branches;
    this.resetMs = resetMs;
    this.isSerializable = isSerializable;
    this.explain = explain;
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
  query<Result extends QueryResult>(query: string | QueryOptions, values?: unknown): Promise<[Result, unknown]> {
    const options = typeof query === "string" ? { sql: query } : query;
    const modes = this.isEmpty ? SET_TRANSACTION.exec(options.sql)?.[1] : undefined;
    if (modes !== undefined) return this.restart(modes);
    // The cast is safe because the driver checks the values.
    return this.lend(options.sql, (connection, sql) => connection.query<Result>({ ...options, sql }, values as never));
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
    const keyword = mariaDbKeyword(sql);
    if (keyword === "XA") {
      throw this.explain(new Error("XA is refused: run() commits all participants"));
    }
    if (keyword === "USE") {
      // Resetting a connection does not restore its default database, so later branches would write to the wrong one.
      throw this.explain(new Error("USE is refused: name tables as DATABASE.TABLE"));
    }
    this.isEmpty = false;
    try {
      const result = await send(this.connection(), this.label + sql);
      const { affectedRows = 0 } = Object(result[0]) as { readonly affectedRows?: number };
      this.mustPrepare ||= affectedRows > 0;
      return result;
    } catch (error) {
      // Replace the stack trace with one that leads to the application's query.
      if (error instanceof Error) Error.captureStackTrace(error);
      this.isReadOnly ||= codeOf(error) === "ER_OPTION_PREVENTS_STATEMENT";
      this.mustPrepare ||= isTemporary(error);
      throw error;
    }
  }

  /**
   * Applies `SET TRANSACTION` by restarting the still empty branch, because the server accepts these modes only before
   * a transaction starts.
   */
  private async restart<Result extends QueryResult>(modes: string): Promise<[Result, unknown]> {
    const name = xid(this.tx, this.participant);
    try {
      await this.connection().query(`XA END ${name}`);
      await this.connection().query(`XA ROLLBACK ${name}`);
      const result = await this.connection().query<Result>(`SET SESSION TRANSACTION ${modes}`);
      if (this.isSerializable) await this.connection().query(SERIALIZABLE);
      await this.connection().query(`XA START ${name}`);
      if (/READ\s+(ONLY|WRITE)/i.test(modes)) this.isUnwritable = /ONLY/i.test(modes);
      return result;
    } catch (error) {
      // Drop the connection, because it may now be outside a transaction, where the next statement would commit on its
      // own.
      this.abandon();
      throw error;
    }
  }

  async cancel(): Promise<void> {
    if (this.held === undefined) return;
    this.isCancelled = true;
    await this.cancelSession().catch(() => {});
  }

  async renew(level: string): Promise<void> {
    await this.restart(`ISOLATION LEVEL ${level}`);
  }

  async blocked(): Promise<readonly BlockedStatement[]> {
    return blockedStatements(this.connection());
  }

  async vote(): Promise<Vote> {
    if (this.mustPrepare) return "written";
    try {
      return await mariaDbVote(this.connection(), this.isUnwritable);
    } catch (error) {
      throw this.explain(error);
    }
  }

  async claim(): Promise<void> {
    // The lock is released when the session is reset or closed.
    await this.connection().query(`DO GET_LOCK('${this.tx}', 0)`);
  }

  async prepare(): Promise<void> {
    const connection = this.connection();
    const prepare = `XA PREPARE ${xid(this.tx, this.participant)}`;
    await this.end(connection, "follows", [branchId(this.tx, this.participant)], prepare);
    this.isPrepared = true;
  }

  async commit(markers: readonly string[] = [], tx: TxId = this.tx): Promise<"committed" | "unknown"> {
    const connection = this.connection();
    try {
      const commit = `XA COMMIT ${xid(this.tx, this.participant)} ONE PHASE`;
      await this.end(connection, "decides", [branchId(tx, this.participant), ...markers], commit);
    } catch (error) {
      const code = codeOf(error);
      if (code.startsWith("ER_") && !INTERRUPTED.has(code)) throw error;
      return "unknown";
    }
    this.release(connection);
    return "committed";
  }

  /**
   * Inserts the marker rows, which later prove that the branch committed, and runs `statement`, which prepares or commits it.
   * @throws the driver's error
   */
  private async end(
    connection: PoolConnection,
    state: "follows" | "decides",
    markers: readonly string[],
    statement: string,
  ): Promise<void> {
    const { tx, participant } = this;
    const rows = markers.map((name) => `('${name}', '${state}')`);
    try {
      const insert = `INSERT INTO ${this.branches} (branch, state) VALUES ${rows.join(", ")}`;
      await runAll(connection, [insert, `XA END ${xid(tx, participant)}`, statement]);
    } catch (error) {
      this.isReadOnly ||= codeOf(error) === "ER_OPTION_PREVENTS_STATEMENT";
      // Change only the message. `commit` needs the error's code to recognise that nothing was committed.
      if (error instanceof Error && codeOf(error) === "ER_DUP_ENTRY") {
        error.message = `${participant}: a transaction of this name has already committed or aborted (${error.message})`;
      }
      throw error;
    }
  }

  async settle(outcome: Outcome): Promise<void> {
    const connection = this.connection();
    const name = xid(this.tx, this.participant);
    try {
      // `XA END` fails if the server chose the branch as a deadlock victim. Ignore that, because the branch then only
      // needs its rollback.
      if (!this.isPrepared) await connection.query(`XA END ${name}`).catch(() => {});
      const isOnePhase = outcome === "committed" && !this.isPrepared;
      await connection.query(`${endOf(outcome)} ${name}${isOnePhase ? " ONE PHASE" : ""}`);
      if (outcome === "committed" && this.isPrepared) await this.verify(connection);
    } catch (error) {
      this.abandon();
      throw this.explain(error);
    }
    this.release(connection);
  }

  private release(connection: PoolConnection): void {
    if (this.isReadOnly || this.isCancelled) return this.abandon();
    this.held = undefined;
    void giveBack(connection, this.resetMs);
  }

  abandon(): void {
    this.held?.destroy();
    this.held = undefined;
  }

  /**
   * Checks that the commit really happened by reading the marker row. A session that has lost its branch answers OK to
   * `XA COMMIT` but commits nothing.
   */
  private async verify(connection: PoolConnection): Promise<void> {
    const branch = branchId(this.tx, this.participant);
    const query = `SELECT branch FROM ${this.branches} WHERE branch = ?`;
    const [rows] = await connection.query<RowDataPacket[]>(query, [branch]);
    if (rows.length === 0) throw new Error("the server answered OK and committed nothing");
  }

  private connection(): PoolConnection {
    if (this.held === undefined) throw this.explain(new Error("the transaction has ended"));
    return this.held;
  }
}

/** Resets the session and returns its connection to the pool. The pool's own reset has no time limit. */
export async function giveBack(connection: PoolConnection, limitMs: number): Promise<void> {
  const timer = destroyAfter(socketOf(connection.connection), limitMs);
  try {
    await connection.reset();
    connection.release();
  } catch {
    connection.destroy();
  } finally {
    clearTimeout(timer);
  }
}

export function socketOf(connection: object): Socket {
  // The driver's type declarations omit `stream`.
  return (connection as { readonly stream: Socket }).stream;
}

/** Formats a branch's XA identifier. The names contain no character that needs escaping. */
export function xid(tx: TxId, participant: string): string {
  return `'${tx}','${participant}'`;
}

export function endOf(outcome: Outcome): string {
  return outcome === "committed" ? "XA COMMIT" : "XA ROLLBACK";
}
