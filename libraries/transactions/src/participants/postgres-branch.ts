/** A branch of a transaction in PostgreSQL. All settings that it makes are local, and so end with the transaction. */

import type { Outcome } from "@quorate/commit";
import { branchId, type CommitAnswer, parseTxId } from "@quorate/commit/ledger";
import pg from "pg";

import { type BlockedStatement, type BranchOptions, DatabaseBranch, type Vote } from "./database-branch.ts";
import { isServerError } from "./link.ts";
import { codeOf, destroyAfter, ParticipantError, QUERY_MS } from "./participant.ts";
import { cancelInPostgres } from "./postgres-cancel.ts";
import { endingIn } from "./postgres-endings.ts";
import { AS_LOGIN, BLOCKED, claimKey, GUARDING_LOCKS, TAKE_TICKET } from "./postgres-locks.ts";
import { postgresRequest } from "./postgres-request.ts";
import type { Risk } from "./risks.ts";
import { lacksPreparedSlot } from "./temporary.ts";

/** SQL that asks whether the branch has written. A row lock counts as a write. */
const voteQuery = (isLocking: string): string => `SELECT CASE WHEN txid_current_if_assigned() IS NOT NULL THEN 'written'
  WHEN current_setting('transaction_read_only') = 'on' THEN 'unwritable'
  WHEN ${isLocking} THEN 'locking' ELSE 'unwritten' END AS vote`;
/**
 * Ends the application's part of the transaction. Its deferred triggers fire first, so that they still see its role.
 * Our tables need the login's role, and a prepared transaction can be ended only by the role that has prepared it.
 */
const END_USER_WORK = ["SET CONSTRAINTS ALL IMMEDIATE", AS_LOGIN];
/** The statement that makes the commit wait for the disk, even if the session has turned `synchronous_commit` off. */
const DURABLE =
  "SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'";
/** Asks for the server's process in a transaction of its own, because the query takes a snapshot. */
const ASK_PID = "BEGIN; SELECT pg_backend_pid()::text; COMMIT; ";
const WRITES = new Set(["INSERT", "UPDATE", "DELETE", "MERGE"]);
const LOCK_FREE = new Set(["SET", "RESET", "SHOW", "SAVEPOINT", "RELEASE", "ROLLBACK"]);
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, min: 60_000, h: 3_600_000 };
/** The error of any statement in a transaction that has failed. */
const IN_FAILED_TRANSACTION = "25P02";

export const PREPARED_OFF =
  "prepared transactions are off, so it can write only as the last database that a run is using, and a run with a key uses them all (a lock counts as a write): list it last in participants, or run ALTER SYSTEM SET max_prepared_transactions = 100; there and restart that server";

/** What a branch must know about its connection. */
export interface PostgresSession {
  /** The server's process. Behind a pooler, each transaction may get another. */
  readonly pid: string;
  /** Whether the connection leads through a pooler, which announces a process id of its own at the login. */
  readonly isPooled: boolean;
  readonly hasUserTimeout: boolean;
  /**
   * Whether a backslash escapes a quote in any string, as it does with `standard_conforming_strings` off. The server
   * reports each change of that setting.
   */
  readonly hasEscapes: () => boolean;
  readonly risks: readonly Risk[];
}

interface PostgresBranchOptions extends BranchOptions, PostgresSession {
  /** Whether our own connections come from the same pool of a pooler as the application's. */
  readonly sharesPool: boolean;
}

export class PostgresBranch extends DatabaseBranch<PostgresBranchOptions> {
  /** The role that the session has after the prepare. */
  private role = "none";
  /** Whether the prepare or commit has succeeded without the acknowledgement of a synchronous standby. */
  private isOnlyLocal = false;
  private pid = this.options.pid;
  /** The comment with the notes that other sessions see, until the application's next statement replaces it. */
  private comment = "";

  /** None of these statements takes a snapshot, so the ORM can still set its isolation level. */
  async begin(sql: string): Promise<void> {
    const { limits, isPooled, hasUserTimeout } = this.options;
    const { lockMs, idleMs, level } = limits;
    const timeouts = Object.entries({ lock_timeout: lockMs, idle_in_transaction_session_timeout: idleMs });
    const first = timeouts.map(([name, ms]) => `SHOW ${name}; SET LOCAL ${name} = ${ms}`);
    // The idle timeout does not apply while a session receives a query or sends a result. Only TCP keepalives detect a
    // dead link then. TCP sends none while data is unacknowledged, so that case needs its own timeout.
    first.push(`SET LOCAL tcp_keepalives_idle = ${Math.ceil(idleMs / 1000)}; SET LOCAL tcp_keepalives_interval = 1`);
    if (hasUserTimeout) first.push(`SET LOCAL tcp_user_timeout = ${idleMs}`);
    if (level !== undefined) first.push(`SET TRANSACTION ISOLATION LEVEL ${level}; SHOW role`);
    const request = `${isPooled ? ASK_PID : ""}${sql}\n; ${first.join("; ")}`;
    const shown = (await this.activeLink().rows(request)).map((row) => row[0]!);
    if (isPooled) this.pid = shown.shift()!;
    const second =
      level === undefined ? [] : [AS_LOGIN, TAKE_TICKET, `SET LOCAL role = ${pg.escapeLiteral(shown[2]!)}`];
    // If the application has given its session a stricter timeout than ours, we restore that timeout.
    for (const [index, [name, ms]] of timeouts.entries()) {
      if (timeoutMsOf(shown[index]!) < ms) second.push(`SET LOCAL ${name} = '${shown[index]}'`);
    }
    if (second.length > 0) await this.activeLink().send(second.join("; "));
  }

  checkStatement(sql: string): Error | undefined {
    this.comment = "";
    const ending = endingIn(sql, this.options.hasEscapes());
    if (ending !== undefined) this.failure ??= this.error(`${ending} is refused: run() commits all participants`);
    return this.failure;
  }

  override onResult(error: unknown, result?: unknown): void {
    super.onResult(error);
    const { command, rowCount } = Object(result);
    this.hasWritten ||= WRITES.has(command) && rowCount !== 0;
    this.isUsed ||= !LOCK_FREE.has(command);
    // The server's own report reveals an end that `checkStatement` could not see, as in a query object without a text.
    const hasCommitted = Array.isArray(result) && result.some((each) => each.command === "COMMIT");
    if (this.isOver || !(hasCommitted || command === "COMMIT" || this.link.real.getTransactionStatus!() === "I"))
      return;
    this.mayHaveCommitted = true;
    this.failure ??= this.error("the application has ended the transaction");
  }

  async blocked(): Promise<readonly BlockedStatement[]> {
    // Skip the query if the branch has no locks, because it would take the transaction's snapshot too early.
    if (!this.isUsed || this.failure !== undefined) return [];
    return (await this.unlessFailed(this.comment + BLOCKED)).map(([text = ""]) => ({ text, isCertain: true }));
  }

  session(): Promise<string> {
    return Promise.resolve(this.pid);
  }

  /** A statement that is only a comment takes no snapshot, and works even in a transaction that has failed. */
  async note(notes: readonly string[]): Promise<void> {
    const comment = `/* ${notes.join(" ")} */`;
    if (comment !== this.comment) await this.activeLink().send((this.comment = comment));
  }

  override async makeRoom(): Promise<void> {
    if (this.options.sharesPool && (await this.unlessFailed(GUARDING_LOCKS)).length === 0) await this.settle("aborted");
  }

  async write(sql: string, values: readonly string[] = []): Promise<unknown> {
    const link = this.activeLink();
    this.hasWritten = true;
    if (!link.real.pipeline) return link.send(postgresRequest([...END_USER_WORK, [sql, values]]));
    // In its pipeline mode, `pg` accepts only its own class of query.
    await link.send(END_USER_WORK.join("; "));
    return this.activeLink().send(sql, values);
  }

  /**
   * Waits on this branch's own connection until all branches that are prepared now have ended. Each of them has
   * inserted a marker row, so we only have to wait for a lock on the table of those rows. None of these statements
   * takes the transaction's snapshot.
   */
  async waitForPrepared(): Promise<void> {
    const lock = `${AS_LOGIN}; LOCK TABLE quorate_tx.branches IN SHARE MODE`;
    await this.unlessFailed(`SAVEPOINT quorate_wait; ${lock}; ROLLBACK TO quorate_wait; RELEASE quorate_wait`);
  }

  async claim(): Promise<void> {
    await this.unlessFailed(this.takeClaim);
  }

  async prepare(): Promise<void> {
    const { tx, participant, isPooled, explain } = this.options;
    const branch = branchId(tx, participant);
    // Open an empty transaction right after the prepare, so that a pooler such as PgBouncer does not take our server
    // connection away. Otherwise, sessions that wait for this branch's locks could occupy all of the pooler's
    // connections. None would be left for committing the branch.
    const keep = isPooled ? `; BEGIN; SET LOCAL idle_in_transaction_session_timeout = ${QUERY_MS}` : "";
    try {
      // In a failed transaction, `PREPARE TRANSACTION` rolls back and reports no error. The statements in front of it
      // do report one, so such a branch is never taken for prepared.
      const rows = await this.end(`${marking("follows", [branch])}; PREPARE TRANSACTION '${branch}'${keep}; SHOW role`);
      this.role = rows[0]![0]!;
      this.isPrepared = true;
    } catch (error) {
      // Without the server's answer, the branch may be prepared. Recovery will find it.
      if (!isServerError(error) && !(error instanceof ParticipantError)) this.abandon();
      throw obstacleToPrepare(error) !== undefined || lacksPreparedSlot(error) ? explain(error) : error;
    }
    if (this.isOnlyLocal) throw this.error("the wait for the standby was cancelled");
  }

  async commit(markers: readonly string[] = []): Promise<CommitAnswer> {
    const mark = marking("decides", [branchId(this.options.tx, this.options.participant), ...markers]);
    try {
      // Deferred triggers may take so long that recovery sees the prepared branches, and must know that we are alive.
      // And a decision for other branches must be on disk before those commit.
      await this.end(markers.length > 0 ? `${this.takeClaim}; ${mark}; ${DURABLE}; COMMIT` : `${mark}; COMMIT`);
    } catch (error) {
      if (error instanceof ParticipantError) throw error;
      if (!isServerError(error)) return "unknown";
      // A transaction that is still open has failed before its `COMMIT`, as on a deferred constraint. Reading the
      // marker row would take another connection, and those of a pooler may all be waiting for this run's locks.
      if ((await this.link.send("SELECT").catch(codeOf)) === IN_FAILED_TRANSACTION) throw error;
      return { error };
    }
    if (this.isOnlyLocal) return "unknown";
    this.releaseLink(true);
    return "committed";
  }

  protected async askVote(): Promise<Vote> {
    // The deciding branch holds its locks until the decision anyway, so it is spared the search for them.
    const follows = parseTxId(this.options.tx)?.decider !== undefined;
    const sql = voteQuery(follows && this.isUsed ? `EXISTS (${GUARDING_LOCKS})` : "false");
    // A branch that has failed counts as written, so that the attempt to commit it reports the failure. The cast is
    // safe because the query has no other results.
    return ((await this.unlessFailed(sql))[0]?.[0] ?? "written") as Vote;
  }

  protected async finish(outcome: Outcome): Promise<void> {
    const { link, tx, participant, isPooled } = this.options;
    if (!this.isPrepared) return void (await link.send(outcome === "committed" ? "COMMIT" : "ROLLBACK"));
    const end = [...(isPooled ? ["COMMIT"] : []), endOf(outcome, branchId(tx, participant))];
    const all = this.role === "none" ? end : ["RESET ROLE", ...end, `SET role = ${pg.escapeLiteral(this.role)}`];
    // A pooler gets all of this in one request, so that it does not take the connection away in between.
    for (const request of isPooled ? [postgresRequest(all)] : all) await link.send(request);
  }

  protected cancel(): Promise<void> {
    return cancelInPostgres(Object(this.link.real));
  }

  private get takeClaim(): string {
    return `SELECT pg_advisory_xact_lock_shared(${claimKey(this.options.tx)})`;
  }

  /** Runs a query, or returns no rows if one of the application's statements has failed the transaction. */
  private async unlessFailed(sql: string): Promise<readonly (readonly string[])[]> {
    return this.activeLink()
      .rows(sql)
      .catch((error: unknown) => (codeOf(error) === IN_FAILED_TRANSACTION ? [] : Promise.reject(error)));
  }

  /** Sends the request that prepares or commits the branch. */
  private async end(sql: string): Promise<readonly (readonly string[])[]> {
    const link = this.activeLink();
    // If the wait for a synchronous standby is cancelled, the server only sends a warning. We recognise that warning by
    // its `routine` field, because its text depends on the server's language.
    const onNotice = ({ routine }: { routine?: string }) => (this.isOnlyLocal ||= routine === "SyncRepWaitForLSN");
    link.real.on("notice", onNotice);
    try {
      return await link.rows(sql);
    } finally {
      link.real.off("notice", onNotice);
    }
  }
}

/** Returns the statements that insert marker rows. */
function marking(state: "follows" | "decides", markers: readonly string[]): string {
  return `${END_USER_WORK.join("; ")}; INSERT INTO quorate_tx.branches VALUES ${markers.map((name) => `('${name}', '${state}')`).join()}`;
}

/** Converts a timeout as `SHOW` prints it, such as `200ms`. `0` means no limit, and days exceed any of ours. */
function timeoutMsOf(shown: string): number {
  const unitMs = UNITS_MS[shown.replace(/^\d+/, "")];
  return unitMs === undefined ? Infinity : Number.parseInt(shown) * unitMs;
}

/**
 * Returns the reason and a remedy if the server has refused a prepare in a way that a retry cannot fix. Errors are
 * recognised by code and routine, because messages depend on the server's language.
 */
export function obstacleToPrepare(error: unknown): string | undefined {
  const { code, routine = "", message } = Object(error);
  if (code === "55000" && routine === "MarkAsPreparing") return PREPARED_OFF;
  if (code !== "0A000" || !/Prepare/.test(routine)) return undefined;
  return `${message}, which only the last database may do: list it last in participants, or move that work out of the run, for example into afterCommit`;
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
    // For several statements the driver returns an array, which its types do not declare.
    return [await client.query<Row>(statements)].flat().at(-1)!;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Builds the statement that ends a prepared branch. The name is inlined because it cannot be a parameter; it contains
 * no character that needs escaping.
 */
export function endOf(outcome: Outcome, branch: string): string {
  return `${outcome === "committed" ? "COMMIT" : "ROLLBACK"} PREPARED '${branch}'`;
}
