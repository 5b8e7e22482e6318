/** A branch of a transaction in PostgreSQL. */

import type { Outcome, TxId } from "@quorate/commit";
import { branchId, parseBranchId } from "@quorate/commit/ledger";
import pg from "pg";

import type { BlockedStatement, DatabaseBranch, Vote } from "./database-branch.ts";
import { mayEndTransaction, postgresKeywords } from "./keywords.ts";
import { destroyAfter, ENABLE_PREPARED, ParticipantError } from "./participant.ts";
import { cancelInPostgres } from "./postgres-cancel.ts";
import { afterRollback, blockedStatements, claimKey, TAKE_TICKET } from "./postgres-locks.ts";
import { lacksPreparedSlot } from "./temporary.ts";
import { postgresVote, showsWrite } from "./votes.ts";

/**
 * SQL that resets the session settings, cursors, temporary tables and advisory locks that a branch has left behind. It
 * returns a row only on a primary, not on a standby.
 */
const CLEAN = `SET SESSION AUTHORIZATION DEFAULT; RESET ALL; CLOSE ALL; DISCARD TEMP;
  SELECT pg_advisory_unlock_all() WHERE NOT pg_is_in_recovery()`;
/**
 * SQL that restores the connection's role and search path before the prepare. A prepared transaction belongs to the
 * current role, and other roles could not end it. Deferred triggers are run first, so that they still see the
 * application's settings.
 */
const RESTORE = "SET CONSTRAINTS ALL IMMEDIATE; RESET ROLE; RESET search_path";
/**
 * SQL that turns on `synchronous_commit` if it is off, because a commit decision must be on disk before the other
 * branches commit. A prepare does not need this, since it is always flushed.
 */
const DURABLE = `SELECT set_config('synchronous_commit', 'local', true)
  WHERE current_setting('synchronous_commit') = 'off'`;
/** Matches statements that would commit or prepare a branch independently of the others. */
const COMMITS = /^(COMMIT|END|PREPARE TRANSACTION)\b/;
const LOCK_FREE = new Set(["SET", "RESET", "SHOW", "SAVEPOINT", "RELEASE", "ROLLBACK"]);
/** The commands that normally leave nothing in the session once their transaction has ended. */
const TRANSIENT = new Set([
  "SELECT",
  "INSERT",
  "UPDATE",
  "DELETE",
  "MERGE",
  "SHOW",
  "SAVEPOINT",
  "RELEASE",
  "ROLLBACK",
]);
/**
 * Matches statements that may change the session although their command is in `TRANSIENT`. The last alternative matches
 * a `SELECT` that only calls a function.
 */
const LASTING = /set_config|advisory|\bTEMP(ORARY)?\b|pg_temp|^\s*SELECT\s+(\*\s+FROM\s+)?[\w."]+\((?![^]*\bFROM\b)/i;
const ENDED = "the application has ended the transaction";

/** A branch on its own connection, which runs the application's queries until the branch is prepared. */
export class PostgresBranch implements DatabaseBranch {
  label = "";
  /** The branch's connection, or undefined once it was released or destroyed. */
  private client: pg.PoolClient | undefined;
  private isPrepared = false;
  /** Whether a result has shown a write. */
  private hasWritten = false;
  private mayHoldLocks = false;
  /**
   * Whether a statement has failed, or may have changed the session's role, settings or locks. Only then is the session
   * reset, because a reset costs more than half as much as a whole small transaction. What a trigger or a nested function
   * leaves in the session goes unnoticed, and stays there as it would in an ordinary pool.
   */
  private needsReset = false;
  /** Whether a cursor is open. The driver sends no statement until the application has read or closed it. */
  private hasCursor = false;
  /** Whether the prepare or commit has succeeded without the acknowledgement of a synchronous standby. */
  private isOnlyLocal = false;
  /** Whether a statement was cancelled. The request may arrive late, so the connection is not reused. */
  private isCancelled = false;
  private readonly beginAt: (level: string) => string;
  private readonly branch: string;
  private readonly resetMs: number;
  private readonly explain: (error: unknown) => Error;

  /**
   * @param resetMs - Timeout for resetting the connection after the branch has ended.
   * @param beginAt - Returns the SQL that begins this branch at an isolation level.
   */
  constructor(
    client: pg.PoolClient,
    branch: string,
    resetMs: number,
    explain: (error: unknown) => Error,
    beginAt: (level: string) => string,
  ) {
    this.beginAt = beginAt;
    this.client = client;
    this.branch = branch;
    this.resetMs = resetMs;
    this.explain = explain;
  }

  /**
   * Runs a query within the transaction, and resolves to the result of `pg`.
   * @param query - The text, or the driver's options with the text.
   * @throws the driver's error, or QuorateError `participant` if the database cannot be used or the query would commit by
   *   itself. A query takes effect only if the whole transaction commits.
   * @example
   * await tx.postgres("orders").query("INSERT INTO orders (item) VALUES ($1)", ["lamp"]);
   */
  async query<Row extends pg.QueryResultRow>(
    query: string | pg.QueryConfig | pg.QueryArrayConfig,
    values?: readonly unknown[],
  ): Promise<pg.QueryResult<Row>> {
    const options = typeof query === "string" ? { text: query } : query;
    const { text } = options;
    const client = this.connection();
    if (client.getTransactionStatus() === "I") throw this.explain(new Error(ENDED));
    const mayEnd = mayEndTransaction(text);
    const commit = mayEnd ? COMMITS.exec(postgresKeywords(text)[0] ?? "")?.[0] : undefined;
    if (commit !== undefined) {
      throw this.explain(new Error(`${commit} is refused: run() commits all participants`));
    }
    // The check above sees only the first statement of the text. So if a later one might end the transaction, use the
    // extended protocol, in which the server refuses a text with several statements.
    const checked = mayEnd ? { ...options, queryMode: "extended" } : options;
    const neededReset = this.needsReset || LASTING.test(text);
    this.needsReset = true;
    const result = await client.query<Row>(
      { ...checked, text, ...this.labelled(text) },
      values === undefined ? undefined : [...values],
    );
    // For several statements the driver returns an array, which its types do not declare.
    const results: readonly pg.QueryResult[] = Array.isArray(result) ? result : [result];
    this.needsReset = neededReset || results.some(({ command }) => !TRANSIENT.has(command));
    for (const each of results) {
      this.hasWritten ||= showsWrite(each);
      this.mayHoldLocks ||= !LOCK_FREE.has(each.command);
    }
    return result;
  }

  async takeTicket(): Promise<void> {
    await this.explained(this.query(TAKE_TICKET));
  }

  async cancel(): Promise<void> {
    if (this.client === undefined) return;
    this.isCancelled = true;
    await cancelInPostgres(this.client).catch(() => {});
  }

  async renew(level: string): Promise<void> {
    // End the old transaction with COMMIT, because ROLLBACK would also undo the application's `SET` statements. A branch
    // is renewed only before it has written a row, so no row is committed early.
    await this.explained(this.connection().query(`COMMIT; ${this.beginAt(level)}`));
    this.mayHoldLocks = false;
  }

  async blocked(): Promise<readonly BlockedStatement[]> {
    // Skip the query if the branch cannot hold any locks yet. The query would take the transaction's snapshot, and
    // after that the application could no longer set the isolation level.
    return this.mayHoldLocks ? blockedStatements(this.connection()) : [];
  }

  async vote(): Promise<Vote> {
    return this.hasWritten ? "written" : this.explained(postgresVote(this.connection()));
  }

  /**
   * Starts a cursor or a stream on the branch's connection, on behalf of a pool.
   * @internal
   */
  submit(query: pg.Submittable & { readonly cursor?: object }, text: string): void {
    const client = this.connection();
    if (client.getTransactionStatus() === "I") throw this.explain(new Error(ENDED));
    if (mayEndTransaction(text)) throw this.explain(new Error("a cursor must not end the transaction"));
    // A stream keeps its SQL text in its `cursor` object.
    Object.assign(query.cursor ?? query, this.labelled(text));
    this.mayHoldLocks = true;
    this.hasCursor = true;
    this.needsReset = true;
    client.once("drain", () => (this.hasCursor = false)).query(query);
  }

  async claim(): Promise<void> {
    const client = this.connection();
    // A transaction that has failed or ended cannot take the lock. It cannot commit either, and `commit` will say why.
    if (client.getTransactionStatus() !== "T") return;
    const { tx } = parseBranchId(this.branch)!;
    await client.query(`SELECT pg_advisory_xact_lock_shared(${claimKey(tx)})`);
  }

  async prepare(): Promise<void> {
    // Open an empty transaction right after the prepare, so that a pooler such as PgBouncer does not take our server
    // connection away. Otherwise, sessions that wait for this branch's locks could occupy all of the pooler's
    // connections. None would be left for committing the branch.
    const keep = `BEGIN; SET LOCAL idle_in_transaction_session_timeout = ${this.resetMs}`;
    try {
      await this.end("follows", `PREPARE TRANSACTION '${this.branch}'; ${keep}`, [this.branch]);
    } catch (error) {
      const hasRemedy = obstacleToPrepare(error) !== undefined || lacksPreparedSlot(error);
      throw hasRemedy ? this.explain(error) : error;
    }
    this.isPrepared = true;
    if (this.isOnlyLocal) throw this.explain(new Error("the wait for the standby was cancelled"));
  }

  async commit(markers: readonly string[] = [], tx?: TxId): Promise<"committed" | "unknown"> {
    const client = this.connection();
    const own = tx === undefined ? this.branch : branchId(tx, parseBranchId(this.branch)!.participant);
    try {
      await this.end("decides", "COMMIT", [own, ...markers]);
    } catch (error) {
      // After a FATAL error the transaction may have committed.
      const isAnswer = error instanceof pg.DatabaseError && error.severity === "ERROR";
      if (isAnswer || error instanceof ParticipantError) throw error;
      return "unknown";
    }
    if (this.isOnlyLocal) return "unknown";
    this.release(client);
    return "committed";
  }

  /**
   * Inserts the marker rows and runs `statement`, which prepares or commits the branch.
   * @throws the driver's error
   */
  private async end(state: "follows" | "decides", statement: string, markers: readonly string[]): Promise<void> {
    // Guard against an application that has ended the transaction or run `RESET ALL`. The setting `quorate.branch` is
    // empty then, so the row gets an empty name, which the table's constraint rejects.
    const guarded = (name: string) => `CASE current_setting('quorate.branch') WHEN '' THEN '' ELSE '${name}' END`;
    const rows = markers.map((name) => `(${guarded(name)}, '${state}')`).join(", ");
    const insert = `INSERT INTO quorate_tx.branches (branch, state) VALUES ${rows}`;
    const restore = state === "follows" || this.needsReset ? `${RESTORE}; ` : "";
    // Force a durable commit only if it is the decision for other branches too. The commit of a single branch keeps the
    // durability that the application has configured.
    const durable = state === "decides" && markers.length > 1 ? `${DURABLE}; ` : "";
    const text = `${restore}${insert}; ${durable}${statement}`;
    const client = this.connection();
    // If the wait for a synchronous standby is cancelled, the server only sends a warning. Recognise that warning by
    // its `routine` field, because its text depends on the server's language.
    const onNotice = ({ routine }: { readonly routine: string | undefined }): void => {
      this.isOnlyLocal ||= routine === "SyncRepWaitForLSN";
    };
    let results: readonly pg.QueryResult[];
    try {
      results = await allResults(client.on("notice", onNotice), text);
    } catch (error) {
      this.needsReset = true;
      const isEnded = error instanceof pg.DatabaseError && error.constraint === "quorate_in_transaction";
      throw isEnded ? this.explain(new Error(`${ENDED}, or has used RESET ALL`)) : error;
    } finally {
      client.off("notice", onNotice);
    }
    // If the transaction has failed, PostgreSQL reports no error here, only the command ROLLBACK.
    if (results.some(({ command }) => command === "ROLLBACK"))
      throw this.explain(new Error("an earlier statement of the transaction has failed"));
  }

  async settle(outcome: Outcome): Promise<void> {
    const client = this.connection();
    // An open cursor blocks further statements, so close the connection, which makes the server roll back.
    if (this.hasCursor && outcome === "aborted") return this.abandon();
    try {
      if (this.isPrepared) await afterRollback(client, endOf(outcome, this.branch));
      else await client.query(outcome === "committed" ? "COMMIT" : "ROLLBACK");
    } catch (error) {
      this.abandon();
      throw this.explain(error);
    }
    this.release(client);
  }

  private release(client: pg.PoolClient): void {
    if (this.isCancelled) return this.abandon();
    this.client = undefined;
    if (this.needsReset) void giveBack(client, this.resetMs);
    else client.release();
  }

  abandon(): void {
    this.client?.release(true);
    this.client = undefined;
  }

  /**
   * Returns the query options that put the branch's label (an SQL comment for deadlock detection) in front of a
   * statement. They also clear the statement's name, because a named statement cannot change its text.
   */
  private labelled(text: string): object {
    return this.label === "" ? {} : { name: "", text: this.label + text };
  }

  private explained<T>(call: Promise<T>): Promise<T> {
    return call.catch((error: unknown) => Promise.reject(this.explain(error)));
  }

  private connection(): pg.PoolClient {
    if (this.client === undefined) throw this.explain(new Error("the transaction has ended"));
    return this.client;
  }
}

/**
 * Returns the reason and a remedy if the server has refused a prepare in a way that a retry cannot fix. Errors are
 * recognised by code and routine, because messages depend on the server's language.
 */
export function obstacleToPrepare(error: unknown): string | undefined {
  if (!(error instanceof pg.DatabaseError)) return undefined;
  if (error.code === "55000" && error.routine === "MarkAsPreparing") {
    return `prepared transactions are off, and only the deciding database works without them: ${ENABLE_PREPARED}`;
  }
  if (error.code !== "0A000" || !/Prepare/.test(error.routine ?? "")) return undefined;
  return `${error.message}, which only the deciding database may do: name it in decidedBy, and move such work of other databases out of the transaction`;
}

/**
 * Resets a connection and returns it to the pool. A connection to a standby is closed instead, because a new one may
 * reach the primary.
 */
async function giveBack(client: pg.PoolClient, limitMs: number): Promise<void> {
  try {
    if ((await resultWithin(client, CLEAN, limitMs)).rowCount === 0) return client.release(true);
  } catch {
    return client.release(true);
  }
  client.release();
}

/**
 * Runs statements and returns the result of the last one. Destroys the connection if there is no answer within
 * `limitMs`.
 */
export async function resultWithin<Row extends pg.QueryResultRow>(
  client: pg.PoolClient,
  statements: string,
  limitMs: number,
): Promise<pg.QueryResult<Row>> {
  const timer = destroyAfter(client.connection.stream, limitMs);
  try {
    return (await allResults<Row>(client, statements)).at(-1)!;
  } finally {
    clearTimeout(timer);
  }
}

/** Runs one or several statements in one round trip. */
async function allResults<Row extends pg.QueryResultRow>(
  client: pg.PoolClient,
  statements: string,
): Promise<readonly pg.QueryResult<Row>[]> {
  // For several statements the driver returns an array, which its types do not declare.
  const result = await client.query<Row>(statements);
  return Array.isArray(result) ? result : [result];
}

/**
 * Builds the statement that ends a prepared branch. The name is inlined because it cannot be a parameter; it contains
 * no character that needs escaping.
 */
export function endOf(outcome: Outcome, branch: string): string {
  return `${outcome === "committed" ? "COMMIT" : "ROLLBACK"} PREPARED '${branch}'`;
}
