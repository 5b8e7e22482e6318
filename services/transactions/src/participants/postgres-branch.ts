/**
 * A branch of a transaction in PostgreSQL. Our own statements, such as `BEGIN` and those between two units, wait in a
 * list and travel with the next request.
 */

import { isError } from "@quorate/kernel";
import type { Outcome, TxId } from "@quorate/commit";
import { branchId, parseBranchId } from "@quorate/commit/ledger";
import pg from "pg";

import {
  type BlockedStatement,
  type DatabaseBranch,
  type Entry,
  isRole,
  type Level,
  type Vote,
} from "./database-branch.ts";
import { endingOf, mayBeSeveral, mayEndTransaction, statementsOf } from "./keywords.ts";
import { type BranchLimits, destroyAfter, ENABLE_PREPARED, ParticipantError } from "./participant.ts";
import { cancelInPostgres } from "./postgres-cancel.ts";
import { blockedStatements, claimKey, HELD_LOCKS, TAKE_TICKET } from "./postgres-locks.ts";
import { PrefixedQuery, type QueryOptions, runBatch } from "./postgres-requests.ts";
import {
  atLeastAsDurable,
  CHECK_HIDDEN_TABLES,
  checkRole,
  cleanUp,
  DURABILITIES,
  durabilityIn,
  FIRE_DEFERRED,
  INITIALLY_IMMEDIATE,
  limitsOf,
  RESET_ROLE,
  type SessionFacts,
} from "./postgres-session.ts";
import { lacksPreparedSlot } from "./temporary.ts";

/** SQL that asks whether the branch has written. A row lock counts as a write. */
const VOTE = `SELECT CASE WHEN txid_current_if_assigned() IS NOT NULL THEN 'written'
  WHEN current_setting('transaction_read_only') = 'on' THEN 'unwritable' ELSE 'unwritten' END AS vote`;
const SAVEPOINT = "SAVEPOINT quorate_unit";
const WRITES = new Set(["INSERT", "UPDATE", "DELETE", "MERGE"]);
const LOCK_FREE = new Set(["SET", "RESET", "SHOW", "SAVEPOINT", "RELEASE", "ROLLBACK"]);
const ENDED = "the application has ended the transaction";

export interface PostgresBranchOptions {
  readonly client: pg.PoolClient;
  /** The branch's name. */
  readonly branch: string;
  readonly facts: SessionFacts;
  readonly limits: BranchLimits;
  /** Timeout for a session that waits for its outcome, and for the request that ends the branch. */
  readonly resetMs: number;
  readonly explain: (error: unknown) => Error;
}

/** A branch on its own connection, which runs the application's queries until the branch is prepared. */
export class PostgresBranch implements DatabaseBranch {
  label = "";
  readonly defaultLevel: Level;
  level: Level;
  isEmpty = true;
  private readonly options: PostgresBranchOptions;
  private readonly limits: readonly string[];
  /** The branch's connection, or undefined once it was released or destroyed. */
  private client: pg.PoolClient | undefined;
  /** Our statements that have yet to be sent. */
  private pending: string[] = [];
  /** Why the branch can only be rolled back: one of our own statements has failed, or the application has tried to end it. */
  private failure: Error | undefined;
  /** Whether the rollback or the commit has begun. A statement that is sent after it would commit on its own. */
  private isEnding = false;
  private isPrepared = false;
  /** The last unit, which may have left settings and deferred triggers in the transaction. */
  private unit: Entry | undefined;
  private hasSeveralUnits = false;
  /** Whether the last unit was a single statement, on a connection that has set no role as far as we know. */
  private expectsLoginRole = false;
  /** The strictest `synchronous_commit` that the server's default or any unit has asked for. */
  private durability: number;
  private hasSavepoint = false;
  /** Whether a statement of the current unit has failed. */
  private hasFailed = false;
  /** Whether a result has shown a write, so that the vote needs no query. */
  private hasWritten = false;
  private mayHoldLocks = false;
  /** Whether the current unit has run a command that can create a table, according to the server's answers. */
  private mayHaveTables = false;
  /** Whether a cursor is open. The driver sends no statement until the application has read or closed it. */
  private hasCursor = false;
  /** Whether the prepare or commit has succeeded without the acknowledgement of a synchronous standby. */
  private isOnlyLocal = false;
  /** Whether a statement was cancelled. The request may arrive late, so the connection is not reused. */
  private isCancelled = false;

  /**
   * If the wait for a synchronous standby is cancelled, the server only sends a warning. We recognise that warning by its
   * `routine` field, because its text depends on the server's language.
   */
  private readonly onNotice = ({ routine }: { readonly routine: string | undefined }): void => {
    this.isOnlyLocal ||= routine === "SyncRepWaitForLSN";
  };

  constructor(options: PostgresBranchOptions) {
    this.options = options;
    this.client = options.client;
    this.defaultLevel = options.facts.level;
    this.level = options.limits.level ?? this.defaultLevel;
    this.durability = options.facts.durability;
    this.limits = limitsOf(options.facts, options.limits);
  }

  /**
   * Runs a query within the transaction, and resolves to the result of `pg`.
   * @param query - The text, or the driver's options with the text.
   * @throws the driver's error, or QuorateError `participant` if the database cannot be used or the query would end the
   *   transaction. A query takes effect only if the whole transaction commits.
   * @example
   * await tx.postgres("orders").query("INSERT INTO orders (item) VALUES ($1)", ["lamp"]);
   */
  query<Row extends pg.QueryResultRow>(
    query: string | pg.QueryConfig | pg.QueryArrayConfig,
    values?: readonly unknown[],
  ): Promise<pg.QueryResult<Row>> {
    const given: pg.QueryConfig = typeof query === "string" ? { text: query } : query;
    // The text and the values may be getters, as those of SQL templates are.
    return this.send(Object.assign({}, given, { text: given.text, values: (values ?? given.values) as unknown[] }));
  }

  /**
   * Runs a query, and may change its options.
   * @internal
   */
  async send<Row extends pg.QueryResultRow>(options: QueryOptions): Promise<pg.QueryResult<Row>> {
    const { text } = options;
    if (typeof text !== "string" || !Array.isArray(options.values ?? [])) {
      throw new TypeError("a query needs a text, and its values must be an array");
    }
    // If a later statement of the text might end the transaction, use the extended protocol, in which the server refuses
    // a text with several statements.
    if (mayEndTransaction(text)) Object.assign(options, this.refuseEnding(text));
    // A named statement would stay in the session, with the types that this connection's `search_path` has given it.
    if (options.name) Object.assign(options, { name: undefined, queryMode: "extended" });
    options.text = this.label + text;
    this.durability = Math.max(this.durability, durabilityIn(text));
    if (mayBeSeveral(text)) await this.flush();
    const client = this.working();
    try {
      const result = await new Promise<pg.QueryResult<Row>>((resolve, reject) => {
        const callback = (error: unknown, value: pg.QueryResult<Row>) => (error ? reject(error) : resolve(value));
        client.query(new PrefixedQuery(this.takePending(), options, callback, (error) => this.fail(error)));
      });
      // For several statements the driver returns an array, which its types do not declare.
      for (const { command, rowCount, fields } of Array.isArray(result) ? result : [result]) {
        this.hasWritten ||= WRITES.has(command) && rowCount !== 0;
        this.mayHoldLocks ||= !LOCK_FREE.has(command);
        this.mayHaveTables ||= fields.length === 0 && !WRITES.has(command) && !LOCK_FREE.has(command);
      }
      return result;
    } catch (error) {
      this.hasFailed = true;
      // Replace the stack trace with one that leads to the application's query.
      if (isError(error)) Error.captureStackTrace(error);
      throw error;
    }
  }

  /**
   * Starts a cursor or a stream on the branch's connection, on behalf of a pool.
   * @internal
   */
  async submit(query: pg.Submittable & { readonly cursor?: object }, text: string): Promise<void> {
    if (mayEndTransaction(text)) throw this.error("a cursor must not end the transaction");
    await this.flush();
    const client = this.working();
    // A stream keeps its SQL text in its `cursor` object.
    Object.assign(query.cursor ?? query, { name: undefined, text: this.label + text });
    // We do not see how the cursor ends, so `keep` must ask the database.
    this.mayHoldLocks = this.hasCursor = this.hasFailed = true;
    client.once("drain", () => (this.hasCursor = false)).query(query);
  }

  enter(entry: Entry): void {
    const [{ guest, type, isReadOnly }, { facts }, last] = [entry, this.options, this.unit];
    // A unit that is alone in the transaction needs no savepoint, because a `ROLLBACK` undoes it. But a pooler
    // would then take the connection away.
    this.hasSavepoint = isReadOnly || (type !== "direct" && type !== "own" && (!this.isEmpty || facts.isPooled));
    this.hasFailed = false;
    const pending = this.begun();
    if (last !== undefined) {
      // The reset would give a connection more rights if a function had restricted it.
      const expectsLoginRole = last.type === "direct" ? hasNoRole(last) : this.expectsLoginRole;
      if (expectsLoginRole && type !== "own") pending.push(checkRole(facts));
      pending.push(FIRE_DEFERRED, "SET CONSTRAINTS ALL DEFERRED", ...RESET_ROLE);
      if (this.mayHaveTables) pending.push(CHECK_HIDDEN_TABLES);
      pending.push(...facts.reset, ...this.limits);
      this.hasSeveralUnits = true;
    }
    this.unit = entry;
    this.mayHaveTables = this.expectsLoginRole = false;
    for (const { sql } of guest.settings) {
      pending.push(sql);
      this.durability = Math.max(this.durability, durabilityIn(sql));
    }
    if (last !== undefined && type !== "single" && facts.deferrable === "immediate") pending.push(INITIALLY_IMMEDIATE);
    if (this.hasSavepoint) pending.push(SAVEPOINT);
    // The access mode ends with the savepoint.
    if (isReadOnly) pending.push("SET TRANSACTION READ ONLY");
  }

  keep(): Promise<unknown> | undefined {
    this.expectsLoginRole = this.unit?.type === "single" && hasNoRole(this.unit);
    const release = this.hasSavepoint ? [`RELEASE ${SAVEPOINT}`] : [];
    // Deferred triggers always fire before the next unit, with the settings of their own. Where there are any, they fire
    // now, so that their error reaches the `COMMIT`. The same request shows whether a failed statement has aborted the unit.
    if (!this.hasFailed && this.options.facts.deferrable === "none") return void this.pending.push(...release);
    return runBatch(this.working(), [...this.takePending(), FIRE_DEFERRED, ...release], []);
  }

  async undo(): Promise<void> {
    const undo = this.hasSavepoint ? [`ROLLBACK TO ${SAVEPOINT}`, `RELEASE ${SAVEPOINT}`] : ["ROLLBACK"];
    await runBatch(this.working(), [...this.takePending(), ...undo], []);
    if (this.hasSavepoint) return;
    this.isEmpty = true;
    this.unit = undefined;
    this.hasWritten = this.mayHoldLocks = false;
  }

  async holdsLocks(): Promise<boolean> {
    return (await this.query(HELD_LOCKS)).rowCount !== 0;
  }

  takeTicket(): Promise<unknown> {
    return this.explained(this.query(TAKE_TICKET));
  }

  async cancel(): Promise<void> {
    if (this.client === undefined) return;
    this.isCancelled = true;
    await cancelInPostgres(this.client).catch(() => {});
  }

  async blocked(): Promise<readonly BlockedStatement[]> {
    // Skip the query if the branch cannot hold any locks yet. The query would take the transaction's snapshot, and
    // after that the application could no longer set the isolation level.
    return this.mayHoldLocks ? blockedStatements(this.working()) : [];
  }

  vote(): Vote | Promise<Vote> {
    // A branch that has failed counts as written, so that the attempt to commit it reports the failure.
    if (this.hasWritten || this.failure !== undefined || this.client?.getTransactionStatus() === "E") return "written";
    return this.isEmpty
      ? "unwritten"
      : this.explained(this.query<{ vote: Vote }>(VOTE)).then(({ rows }) => rows[0]!.vote);
  }

  async claim(): Promise<void> {
    // A transaction that has failed cannot take the lock. It cannot commit either, and `commit` will say why.
    if (this.client?.getTransactionStatus() === "E") return;
    await this.query(this.takeClaim);
  }

  private get takeClaim(): string {
    return `SELECT pg_advisory_xact_lock_shared(${claimKey(parseBranchId(this.options.branch)!.tx)})`;
  }

  async prepare(): Promise<void> {
    const { branch, facts, resetMs, explain } = this.options;
    // A prepare makes the session's settings permanent. A pooler would hand them to its next client if we never got to
    // reset them, so that happens in the same request.
    const reset = facts.isPooled ? ["BEGIN", ...cleanUp(facts), "COMMIT"] : [];
    // Open an empty transaction right after the prepare, so that a pooler such as PgBouncer does not take our server
    // connection away. Otherwise, sessions that wait for this branch's locks could occupy all of the pooler's
    // connections. None would be left for committing the branch.
    const keep = ["BEGIN", `SET LOCAL idle_in_transaction_session_timeout = ${resetMs}`];
    const tags: string[] = [];
    try {
      await this.end("follows", [branch], [`PREPARE TRANSACTION '${branch}'`, ...reset, ...keep], tags);
    } catch (error) {
      throw obstacleToPrepare(error) !== undefined || lacksPreparedSlot(error) ? explain(error) : error;
    } finally {
      this.isPrepared = tags.includes("PREPARE TRANSACTION");
    }
    if (this.isOnlyLocal) throw this.error("the wait for the standby was cancelled");
  }

  async commit(markers: readonly string[] = [], tx?: TxId): Promise<"committed" | "unknown"> {
    const { branch, facts } = this.options;
    const own = tx === undefined ? branch : branchId(tx, branch.slice(branch.lastIndexOf(".") + 1));
    const tags: string[] = [];
    try {
      await this.end("decides", [own, ...markers], ["COMMIT", ...cleanUp(facts)], tags);
    } catch (error) {
      // After a FATAL error the transaction may have committed. An error after the tag `COMMIT` concerns only the reset.
      const isAnswer = error instanceof pg.DatabaseError && error.severity === "ERROR";
      if (!tags.includes("COMMIT")) {
        if (isAnswer || error instanceof ParticipantError) throw error;
        return "unknown";
      }
    }
    if (this.isOnlyLocal) return "unknown";
    this.release(tags);
    return "committed";
  }

  async settle(outcome: Outcome): Promise<void> {
    const { branch, resetMs, explain } = this.options;
    const { client } = this;
    if (client === undefined) throw this.error("the transaction has ended");
    this.isEnding = true;
    // An open cursor blocks further statements, so close the connection, which makes the server roll back.
    if (this.hasCursor && outcome === "aborted") return this.abandon();
    const unprepared = outcome === "committed" ? "COMMIT" : "ROLLBACK";
    const end = this.isPrepared
      ? ["ROLLBACK", endOf(outcome, branch)]
      : client.getTransactionStatus() === "I" && this.isEmpty
        ? []
        : [unprepared];
    const tags: string[] = [];
    const timer = destroyAfter(client.connection.stream, resetMs);
    try {
      // All of this is one request, so that a pooler does not take the connection away in between.
      await runBatch(client, [...end, ...RESET_ROLE, ...cleanUp(this.options.facts, true)], tags, this.isPrepared);
    } catch (error) {
      if (tags.length < end.length) throw explain(error);
    } finally {
      clearTimeout(timer);
      this.release(tags);
    }
  }

  abandon(): void {
    this.client?.release(true);
    this.client = undefined;
  }

  /**
   * Inserts the marker rows and runs `statements`, which prepare or commit the branch.
   * @throws the driver's error
   */
  private end(state: string, markers: readonly string[], statements: readonly string[], tags: string[]): Promise<void> {
    const client = this.working();
    const rows = markers.map((name) => `('${name}', '${state}')`).join(", ");
    // The deferred triggers fire first, so that they still see the application's role. The marker rows need ours, and a
    // prepared transaction can be ended only by the role that has prepared it.
    const insert = [FIRE_DEFERRED, ...RESET_ROLE];
    // Deferred triggers may take so long that recovery sees the prepared branches, and must know that we are alive.
    if (markers.length > 1 && this.options.facts.deferrable !== "none") insert.unshift(this.takeClaim);
    // Only the last unit's settings still hold, but the commit stands for all units. And a decision for other branches must
    // be on disk before those commit. A prepare is always flushed.
    const own = this.hasSeveralUnits ? this.durability : 0;
    const durability = Math.max(own, markers.length > 1 ? DURABILITIES.indexOf("local") : 0);
    if (durability > 0) insert.push(atLeastAsDurable(durability));
    insert.push(`INSERT INTO quorate_tx.branches VALUES ${rows}`);
    this.isEnding = true;
    return runBatch(client.on("notice", this.onNotice), [...this.takePending(), ...insert, ...statements], tags);
  }

  /**
   * Returns the connection to the pool if its reset has completed. A connection to a standby is closed instead, because
   * a new one may reach the primary.
   */
  private release(tags: readonly string[]): void {
    const isClean = tags.at(-1) === "SELECT 1" && tags.at(-2) === "DISCARD TEMP";
    this.client?.off("notice", this.onNotice).release(!isClean || this.isCancelled || this.failure !== undefined);
    this.client = undefined;
  }

  /** Refuses a query whose first statement would end the transaction, and returns the options for any other. */
  private refuseEnding(text: string): object {
    const [first] = statementsOf("postgres", text);
    const ending = first && endingOf(first);
    if (ending === undefined) return { queryMode: "extended" };
    // The application expects its earlier statements to be undone, so they must not commit.
    if (/^(ROLLBACK|ABORT)/.test(ending)) throw (this.failure ??= this.error(ENDED));
    throw this.error(`${ending} is refused: run() commits all participants`);
  }

  /** Returns the list of pending statements, after it has added the beginning of the transaction if that is missing. */
  private begun(): string[] {
    if (!this.isEmpty) return this.pending;
    this.isEmpty = false;
    // The default may have been lowered since we read it, so we rely on it only where no level is lower.
    const isDefault = this.level === "READ COMMITTED" && this.level === this.defaultLevel;
    const level = isDefault ? [] : [`SET TRANSACTION ISOLATION LEVEL ${this.level}`];
    return (this.pending = this.options.facts.isPooled ? level : ["BEGIN", ...level, ...this.limits]);
  }

  private takePending(): readonly string[] {
    const pending = this.begun();
    this.pending = [];
    return pending;
  }

  /** Sends the pending statements in a request of their own. */
  private async flush(): Promise<void> {
    const client = this.working();
    const pending = this.takePending();
    if (pending.length > 0)
      await runBatch(client, pending, []).catch((error: Error) => Promise.reject(this.fail(error)));
  }

  /** Notes that one of our own statements has failed. */
  private fail(error: Error): Error {
    // The server quotes the reason of `checkRole` as a text that is no number.
    error.message = /within run\(\).*\w/.exec(error.message)?.[0] ?? error.message;
    return (this.failure ??= error);
  }

  private explained<T>(call: Promise<T>): Promise<T> {
    return call.catch((error: unknown) => Promise.reject(this.options.explain(error)));
  }

  private error(reason: string): Error {
    return this.options.explain(new Error(reason));
  }

  /** Returns the connection for a further statement of the transaction. */
  private working(): pg.PoolClient {
    if (this.failure !== undefined) throw this.failure;
    if (this.client === undefined || this.isEnding) throw this.error("the transaction has ended");
    return this.client;
  }
}

/** Whether none of the statements that we have recognised has given a unit a role. */
function hasNoRole({ guest, mayHaveLocalRole }: Entry): boolean {
  return !mayHaveLocalRole && !guest.settings.some(isRole);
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
