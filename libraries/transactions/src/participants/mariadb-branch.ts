/**
 * A branch of a transaction in MariaDB or MySQL. These servers have no settings that end with a transaction. So the
 * branch saves those that it changes in user variables, and restores them at its end.
 *
 * A branch is an XA transaction, because the server then refuses every statement that would end it, such as `TRUNCATE`.
 * The exception is the deciding branch on a server with a binary log. Change feeds such as Maxwell do not understand XA
 * there, and MariaDB brings an acknowledged `XA COMMIT … ONE PHASE` back from a crash as prepared. So that branch is an
 * ordinary transaction. Nothing can prevent its implicit commit, but three guards limit the harm and reveal it:
 *
 * - Autocommit is off. So if the transaction ends, the statements queued behind that commit nothing.
 * - It begins with a savepoint, and decides only if that still exists.
 * - It inserts a _witness_ row first, and deletes that just before its commit. A deadlock or a lost connection takes
 *   the savepoint away too, but only an early commit lets another session see the witness.
 */

import { randomUUID } from "node:crypto";

import type { Outcome, TxId } from "@quorate/commit";
import { branchId, type CommitAnswer, parseTxId } from "@quorate/commit/ledger";
import { isError } from "@quorate/kernel";

import {
  type BlockedStatement,
  type BranchOptions,
  DatabaseBranch,
  type Vote,
  type WaitReader,
} from "./database-branch.ts";
import { isServerError } from "./link.ts";
import { blockedStatements } from "./mariadb-locks.ts";
import { codeOf, hasCause } from "./participant.ts";
import type { Risk } from "./risks.ts";

/** The errors with which the server rolls back the whole transaction, and not only the statement. */
const ROLLED_BACK = ["ER_LOCK_DEADLOCK", "ER_CHECKREAD"];
/** The numbers of the errors for a deadlock, and for one of user locks in MySQL. */
const DEADLOCKS = new Set([1213, 3058]);
/** The error number for a savepoint that does not exist. */
const NO_SAVEPOINT = 1305;
const READ_ONLY_TRANSACTION = "ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION";
const CHECK_SAVEPOINT = "RELEASE SAVEPOINT quorate_branch";
/** Overrides the session's `completion_type`, with which an ordinary transaction's end may begin the next one. */
const NO_CHAIN = "AND NO CHAIN NO RELEASE";
/** The bit of the server's status that is set while a transaction is open. */
const IN_TRANSACTION = 1;
/** Each branch holds a user lock that is named after its session, so that others can wait for it. */
const OWN_LOCK = "concat('quorate ', connection_id())";

/** The prefix of the witness rows' keys. With it, one range scan finds all rows that were committed early. */
export const WITNESS = "early.";
/** The warning with which a rollback reports changes that it could not undo. */
const INCOMPLETE_ROLLBACK = "1196";

/** What a branch must know about its connection. */
export interface MariaDbSession {
  readonly isMariaDb: boolean;
  /**
   * Whether the server fails a transaction that locks a row which has changed since its snapshot, as MariaDB 11.6 does.
   */
  readonly checksSnapshots: boolean;
  /** Whether a lock wait that times out rolls back the whole transaction. */
  readonly rollsBackOnTimeout: boolean;
  /** Whether a deciding branch can be an XA transaction. */
  readonly decidesInXa: boolean;
  readonly database: string;
  readonly risks: readonly Risk[];
}

interface MariaDbBranchOptions extends BranchOptions, MariaDbSession {
  /** The quoted name of the database that holds our tables. */
  readonly schema: string;
  /** Ends the session that holds a user lock. */
  readonly cancelSession: (sessionLock: string) => Promise<void>;
  /** Reads, on another connection, whether a row of our table `branches` is committed. */
  readonly hasRow: (branch: string) => Promise<boolean>;
  readonly waits: WaitReader;
  /** Is called when a rollback has reported a write to a table that does not use InnoDB. */
  readonly onOtherEngine: () => void;
  /** Reads, on another connection, whether the database has such a table. */
  readonly hasOtherEngine: () => Promise<boolean>;
}

export class MariaDbBranch extends DatabaseBranch<MariaDbBranchOptions> {
  /**
   * Whether this is the deciding branch. Only there does the transaction's name lack the deciding database's suffix.
   */
  private readonly decides = parseTxId(this.options.tx)?.decider === undefined;
  /** Whether the branch is an ordinary transaction, and not one of XA. */
  private readonly isOrdinary = this.decides && !this.options.decidesInXa;
  /** Whether the savepoint of an ordinary transaction has yet to be checked. */
  private hasSavepoint = false;
  /** The session takes a user lock of this name, by which mariadb-cancel.ts finds it. */
  private readonly sessionLock = randomUUID();
  /** Recovery never looks for a deciding branch, so its name is random, and cannot be in use. */
  private xid = xid(this.decides ? this.sessionLock : this.options.tx, this.options.participant);
  /** The key of the witness row, if there is one. A row that was committed early stays until it is acknowledged. */
  private witness: string | undefined;
  /** The statement that takes back our settings and user locks. */
  private restore = `SET @quorate = RELEASE_LOCK('${this.sessionLock}'), @quorate = RELEASE_LOCK(${OWN_LOCK})`;
  private sessionId: Promise<string | undefined> | undefined;
  private notes: readonly string[] = [];

  async begin(sql: string, preamble: string = ""): Promise<void> {
    const { limits, checksSnapshots, schema } = this.options;
    const settings = {
      // After an XA transaction, our check of the commit needs autocommit, or it would leave a transaction open.
      autocommit: this.decides ? "0" : "1",
      // The server closes the session of a client that hangs, and rolls back its branch unless it is prepared.
      wait_timeout: `CAST(least(@@wait_timeout, ${seconds(limits.idleMs)}) AS UNSIGNED)`,
      innodb_lock_wait_timeout: `CAST(least(@@innodb_lock_wait_timeout, ${seconds(limits.lockMs)}) AS UNSIGNED)`,
      // At `SERIALIZABLE` all reads lock their rows, so no update can be lost. MariaDB's check would only fail every
      // statement that had to wait for a row.
      ...(checksSnapshots && limits.level && { innodb_snapshot_isolation: "0" }),
    };
    let set = `SET @quorate = GET_LOCK('${this.sessionLock}', 0), @quorate = GET_LOCK(${OWN_LOCK}, 0)`;
    for (const [name, value] of Object.entries(settings)) {
      set += `, @quorate_${name} = @@${name}, ${name} = ${value}`;
      this.restore += `, ${name} = @quorate_${name}`;
    }
    // `XA START` lacks the options of `START TRANSACTION`, so other statements have their effect.
    const access = /READ (ONLY|WRITE)/i.exec(`${sql}; ${preamble}`)?.[0];
    const modes = [limits.level && `ISOLATION LEVEL ${limits.level}`, access].filter(Boolean);
    // A read-only branch is never prepared. It leaves its name to the branch that stores the run's idempotency key.
    if (!this.decides && access?.toUpperCase() === "READ ONLY")
      this.xid = xid(this.options.tx, `${this.participant} reads`);
    if (modes.length > 0) await this.activeLink().send(`SET TRANSACTION ${modes.join()}`);
    if (this.isOrdinary) await this.beginOrdinary(set);
    else for (const request of this.together(set, `XA START ${this.xid}`)) await this.activeLink().send(request);
    if (/CONSISTENT SNAPSHOT/i.test(sql)) await this.activeLink().send(`SELECT 1 FROM ${schema}.identity`);
  }

  checkStatement(): Error | undefined {
    const { witness, options } = this;
    this.isUsed = true;
    if (witness !== undefined) this.askEarlyCommit ??= () => options.hasRow(witness);
    if (this.failure === undefined) this.askKeptWrites = options.hasOtherEngine;
    return this.failure;
  }

  override onResult(error: unknown, result?: unknown): void {
    super.onResult(error);
    this.hasWritten ||= Object(result).affectedRows > 0;
    const isTimeout = this.options.rollsBackOnTimeout && hasCause(error, "ER_LOCK_WAIT_TIMEOUT");
    if (isError(error) && (isTimeout || hasCause(error, ...ROLLED_BACK))) this.failure ??= error;
    // The status reveals most implicit commits at once, before further writes, and before a lost connection can hide
    // them. The driver `mysql2` reports it with each result. `mariadb` keeps only the latest, which may be a later
    // statement's.
    const latest = this.link.isBusy ? undefined : Object(this.link.real.info).status;
    const status: number = Object(result).serverStatus ?? latest ?? IN_TRANSACTION;
    if (this.hasSavepoint && !error && (status & IN_TRANSACTION) === 0) this.onEarlyEnd();
  }

  async blocked(): Promise<readonly BlockedStatement[]> {
    return this.failure === undefined ? blockedStatements(() => this.activeLink(), this.options.database) : [];
  }

  /**
   * Returns the session's id by asking who holds our user lock, because the id from the login is wrong behind a proxy.
   */
  session(): Promise<string | undefined> {
    return (this.sessionId ??= this.options.waits.holdersOf([this.sessionLock]).then(
      ([held]) => held?.[0],
      () => (this.sessionId = undefined),
    ));
  }

  async note(notes: readonly string[]): Promise<void> {
    const { isMariaDb, schema } = this.options;
    const added = notes.filter((note) => !this.notes.includes(note));
    if (added.length === 0) return;
    const link = this.activeLink();
    this.notes = [...this.notes, ...added];
    for (const note of added) this.restore += `, @quorate = RELEASE_LOCK('${note}')`;
    const take = link.send(`DO ${added.map((note) => `GET_LOCK('${note}', 0)`).join()}`);
    // MariaDB shows a transaction as a blocker only once it has an id, which this empty read gives it. That fails
    // without harm in a read-only transaction.
    await Promise.all([take, isMariaDb && link.send(`SELECT 1 FROM ${schema}.identity WHERE one = 0 FOR UPDATE`)]);
  }

  /** User locks are metadata locks, so the server looks for a cycle among both. MySQL waits only for whole seconds. */
  override async waitFor(sessions: readonly string[]): Promise<boolean> {
    const limit = this.options.isMariaDb ? 0.02 : 1;
    const waits = sessions.map((id) => `IF(GET_LOCK('quorate ${id}', ${limit}), RELEASE_LOCK('quorate ${id}'), 0)`);
    try {
      await this.activeLink().send(`SET @quorate = ${waits.join(" + ")}`);
      return false;
    } catch (error) {
      this.onResult(error);
      return DEADLOCKS.has(Object(error).errno);
    }
  }

  write(sql: string, values?: readonly string[]): Promise<unknown> {
    this.hasWritten = this.isUsed = true;
    return this.activeLink()
      .send(sql, values)
      .catch((error: unknown) => {
        // A deadlock also removes the savepoint, which must not be taken for an implicit commit.
        this.onResult(error);
        throw error;
      });
  }

  async claim(): Promise<void> {
    this.restore += `, @quorate = RELEASE_LOCK('${this.options.tx}')`;
    await this.activeLink().send(`DO GET_LOCK('${this.options.tx}', 0)`);
  }

  async prepare(): Promise<void> {
    const { tx, participant } = this.options;
    await this.end(
      this.marking("follows", [branchId(tx, participant)]),
      `XA END ${this.xid}`,
      `XA PREPARE ${this.xid}`,
    );
    this.isPrepared = true;
  }

  async commit(markers: readonly string[] = []): Promise<CommitAnswer> {
    const link = this.activeLink();
    const mark = this.marking("decides", [branchId(this.options.tx, this.options.participant), ...markers]);
    const { witness, options } = this;
    const removal = witness === undefined ? [] : [`DELETE FROM ${options.schema}.branches WHERE branch = '${witness}'`];
    this.hasSavepoint = false;
    try {
      if (this.isOrdinary) await this.end(CHECK_SAVEPOINT, ...removal, mark, `COMMIT ${NO_CHAIN}`);
      else await this.end(mark, `XA END ${this.xid}`, `XA COMMIT ${this.xid} ONE PHASE`);
    } catch (error) {
      if (Object(error).errno === NO_SAVEPOINT) throw this.onEarlyEnd();
      // Only the marker row can be a duplicate, and it is inserted before the `COMMIT`.
      if (codeOf(error) === "ER_DUP_ENTRY") throw error;
      return isServerError(error) ? { error } : "unknown";
    }
    // This is a request of its own, so that its failure cannot be taken for that of the commit.
    await link.send(this.restore).then(
      () => this.releaseLink(true),
      () => this.abandon(),
    );
    return "committed";
  }

  /** Tests with an empty `DELETE` whether the branch is read-only. If not, any stored function may have written. */
  protected async askVote(): Promise<Vote> {
    try {
      await this.activeLink().send(`DELETE FROM ${this.options.schema}.branches WHERE branch IS NULL LIMIT 0`);
      return this.isUsed ? "written" : "unwritten";
    } catch (error) {
      if (codeOf(error) === READ_ONLY_TRANSACTION) return "unwritable";
      throw error;
    }
  }

  protected async finish(outcome: Outcome): Promise<void> {
    const { link, tx, participant, schema, isMariaDb } = this.options;
    if (!this.isPrepared) return this.rollBack();
    const end = `${endOf(outcome)} ${this.xid}`;
    if (outcome === "aborted") return this.undo(end);
    // A MariaDB session that has lost its branch answers OK and commits nothing. Only the marker row shows that.
    const check = `IF NOT EXISTS (SELECT 1 FROM ${schema}.branches WHERE branch = '${branchId(tx, participant)}') THEN
      SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the server answered OK and committed nothing'; END IF`;
    for (const request of this.together(end, ...(isMariaDb ? [check] : []), this.restore)) await link.send(request);
  }

  protected cancel(): Promise<void> {
    return this.options.cancelSession(this.sessionLock);
  }

  /** @param set - The statement that makes the branch's settings. */
  private async beginOrdinary(set: string): Promise<void> {
    const witness = WITNESS + branchId(this.options.tx, this.participant);
    const start = [set, "START TRANSACTION", "SAVEPOINT quorate_branch", this.marking("refused", [witness])];
    try {
      for (const request of this.together(...start)) await this.activeLink().send(request);
      this.witness = witness;
    } catch (error) {
      // A read-only transaction refuses the witness, and needs none, because it has no writes to commit.
      if (codeOf(error) !== READ_ONLY_TRANSACTION) throw error;
    }
    this.hasSavepoint = true;
  }

  /**
   * Ends a branch that is not prepared. If its run has committed, the branch has written nothing, so nothing is lost.
   */
  private async rollBack(): Promise<void> {
    const { link } = this;
    if (this.hasSavepoint && this.isUsed) {
      this.hasSavepoint = false;
      await link.send(CHECK_SAVEPOINT).then(
        () => (this.askEarlyCommit = undefined),
        (error) => Object(error).errno === NO_SAVEPOINT && this.onEarlyEnd(),
      );
    }
    // `XA END` fails if the server chose the branch as a deadlock victim. The branch then only needs its rollback.
    if (!this.isOrdinary) await link.send(`XA END ${this.xid}`).catch(() => {});
    await this.undo(this.isOrdinary ? `ROLLBACK ${NO_CHAIN}` : `XA ROLLBACK ${this.xid}`);
  }

  /** Sends a rollback, notes whether the server has kept some writes, and restores the session. */
  private async undo(rollback: string): Promise<void> {
    const { link } = this;
    const { warningStatus = 0 } = Object(await link.send(rollback));
    if (warningStatus > 0 && (await link.rows("SHOW WARNINGS")).some(([, code]) => code === INCOMPLETE_ROLLBACK)) {
      this.hasKeptWrites = true;
      this.options.onOtherEngine();
    }
    // After a deadlock, the server has already rolled back by itself, and so our rollback had nothing to warn about.
    if (this.failure === undefined) this.askKeptWrites = undefined;
    await link.send(this.restore);
  }

  /**
   * Fails an ordinary transaction that has ended too early. Unless an error explains that, it may have
   * committed.
   */
  private onEarlyEnd(): Error {
    this.mayHaveCommitted ||= this.failure === undefined;
    return (this.failure ??= this.error("a statement has ended the transaction"));
  }

  /** Returns the statement that inserts rows into `branches`, which later prove that the branch committed. */
  private marking(state: "follows" | "decides" | "refused", markers: readonly string[]): string {
    const rows = markers.map((name) => `('${name}', '${state}')`);
    return `INSERT INTO ${this.options.schema}.branches (branch, state) VALUES ${rows.join(", ")}`;
  }

  /**
   * Runs the statements that prepare or commit the branch, up to the first that fails.
   * @throws the driver's error
   */
  private async end(...statements: readonly string[]): Promise<void> {
    const { participant } = this.options;
    try {
      for (const request of this.together(...statements)) await this.activeLink().send(request);
    } catch (error) {
      this.onResult(error);
      // Change only the message, because `commit` needs the error's code.
      if (isError(error) && codeOf(error) === "ER_DUP_ENTRY") {
        error.message = `${participant}: a transaction of this name has already committed or aborted (${error.message})`;
      }
      throw error;
    }
  }

  /**
   * Returns the requests that run statements in order. MariaDB takes them in one compound statement, which MySQL lacks.
   */
  private together(...statements: readonly string[]): readonly string[] {
    return this.options.isMariaDb ? [`BEGIN NOT ATOMIC ${statements.join("; ")}; END`] : statements;
  }
}

export function seconds(ms: number): number {
  return Math.max(1, Math.ceil(ms / 1000));
}

/** Formats a branch's XA identifier. The names contain no character that needs escaping. */
export function xid(tx: TxId, participant: string): string {
  return `'${tx}','${participant}'`;
}

export function endOf(outcome: Outcome): string {
  return outcome === "committed" ? "XA COMMIT" : "XA ROLLBACK";
}
