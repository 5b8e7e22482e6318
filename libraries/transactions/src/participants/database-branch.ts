/**
 * What the branches in PostgreSQL and in MariaDB have in common. A branch usually runs on a connection of the
 * application's pool, so it must either leave the session as an ordinary transaction would, or destroy the connection.
 */

import type { Outcome, TxId } from "@quorate/commit";

import { within } from "../time.ts";
import type { Link } from "./link.ts";
import { type Branch, type BranchLimits, hasCause } from "./participant.ts";
import type { Risk } from "./risks.ts";

/**
 * Whether a branch may have written anything. `unwritable` means that it is `READ ONLY`, so it cannot store a commit
 * decision either. `locking` means that it has written nothing, but holds a lock that may guard the other databases.
 */
export type Vote = "written" | "locking" | "unwritten" | "unwritable";

/** A participant that can run a branch on the application's connection. */
export interface Database {
  readonly name: string;
  /**
   * Checks that recovery could finish a branch of this connection. Only the first call for a session sends a query.
   * @throws ParticipantError if the connection leads to another database
   */
  admit(link: Link, limitMs: number): Promise<void>;
  /** Returns a branch that has yet to begin, on a connection that was admitted. */
  branchOn(link: Link, tx: TxId, limits: BranchLimits): DatabaseBranch;
  readonly waits: WaitReader;
}

/** Asks a database about its waiting sessions, on our own connections. Sessions are named by the server's ids. */
export interface WaitReader {
  lockWaits(): Promise<LockWaits>;
  /** Finds the sessions that carry one of these notes (see {@link DatabaseBranch.note}). */
  holdersOf(notes: readonly string[]): Promise<readonly (readonly [session: string, note: string])[]>;
  /** Whether the statement with this label may be waiting for a lock, as opposed to being slow. */
  mayBeWaiting(label: string): Promise<boolean>;
}

export interface LockWaits {
  readonly locks: readonly (readonly [waiter: string, blocker: string])[];
  /** The sessions that wait for a lock whose holders the server does not show. */
  readonly hidden: readonly string[];
  /** Why `locks` is incomplete, with a remedy. */
  readonly obstacle?: string;
}

export interface BranchOptions {
  readonly link: Link;
  readonly tx: TxId;
  readonly participant: string;
  readonly limits: BranchLimits;
  readonly explain: (error: unknown) => Error;
  /** What the server's settings could get wrong, as they were when the connection was admitted. */
  readonly risks: readonly Risk[];
}

export interface BlockedStatement {
  /** The beginning of the statement's text, including its label. */
  readonly text: string;
  /** False if the statement may be waiting for another session instead of this branch. */
  readonly isCertain: boolean;
}

/** The errors with which a former primary refuses a write. The last three come from `innodb_read_only`. */
const READ_ONLY_SERVER = [
  "25006",
  "ER_OPTION_PREVENTS_STATEMENT",
  "ER_READ_ONLY_MODE",
  "ER_OPEN_AS_READONLY",
  "ER_INNODB_READ_ONLY",
];

export abstract class DatabaseBranch<Options extends BranchOptions = BranchOptions> implements Branch {
  readonly link: Link;
  /**
   * How long a rollback waits behind a running statement. Then it cancels that statement, which costs the connection.
   */
  cancelAfterMs = 100;
  /** Whether the branch has ended, and has left nothing of its own on the connection. */
  isReusable = false;
  /**
   * Whether one of the application's statements has ended the transaction, and so may have committed a part of the run.
   */
  mayHaveCommitted = false;
  /** Whether the rollback has left writes behind, because their table has no transactions. */
  hasKeptWrites = false;
  /**
   * Asks the server whether one of the application's statements has committed a part of the run. It is set only while
   * that is possible and the branch's own connection has not ruled it out. Call it after the rollback.
   */
  askEarlyCommit: (() => Promise<boolean>) | undefined;
  /**
   * Asks the server whether it has a table without transactions, in which the branch may have left writes behind. It is
   * set until our own rollback has settled that. So it remains after a deadlock or a lost connection.
   */
  askKeptWrites: (() => Promise<boolean>) | undefined;
  /** Is called once when the branch no longer needs its connection. */
  onEnd: (() => void) | undefined;
  protected readonly options: Options;
  protected isPrepared = false;
  /** Whether a result has shown a write, so that the vote needs no query. */
  protected hasWritten = false;
  /** Whether the application has sent a statement that may take locks. */
  protected isUsed = false;
  /** Why the branch can only be rolled back. */
  protected failure: Error | undefined;
  /** Whether the connection seems to lead to a former primary. A new connection may reach the current one. */
  private isStale = false;
  private settling: Promise<void> | undefined;
  private hasEnded = false;

  constructor(options: Options) {
    this.options = options;
    this.link = options.link;
  }

  get participant(): string {
    return this.options.participant;
  }

  get risks(): readonly Risk[] {
    return this.options.risks;
  }

  /**
   * @param sql - The statement with which the ORM would have begun its transaction.
   * @param preamble - The `SET TRANSACTION` statements that the ORM has sent before that.
   */
  abstract begin(sql: string, preamble?: string): Promise<void>;

  /** Is called before each of the application's statements. Returns an error if the statement must not be sent. */
  abstract checkStatement(sql: string): Error | undefined;

  /** Is called after each of the application's statements. */
  onResult(error: unknown, _result?: unknown): void {
    if (error) this.isStale ||= hasCause(error, ...READ_ONLY_SERVER);
  }

  /** Returns other sessions' statements that wait, or may be waiting, for the locks of this idle branch. */
  abstract blocked(): Promise<readonly BlockedStatement[]>;

  /** Returns the server's id of the branch's session. It does not use the branch's connection, which may be waiting. */
  abstract session(): Promise<string | undefined>;

  /**
   * Attaches short texts to this idle session, which other sessions can find. They end with the branch, at the latest.
   */
  abstract note(notes: readonly string[]): Promise<unknown>;

  /**
   * Makes this idle session wait briefly for other branches' sessions, in a way that the server's own search for
   * deadlocks sees. Resolves to whether the server has chosen this session as a victim. Only servers with hidden waits
   * need this.
   */
  waitFor?(sessions: readonly string[]): Promise<boolean>;

  /**
   * Is called on a read-only branch before a second one begins beside it to store the commit decision. It ends this
   * branch if the second would otherwise compete with it for a pooler's connections, and if no lock is lost by that.
   */
  makeRoom?(): Promise<void>;

  /**
   * Writes to one of our tables, after the application's last statement.
   * @param values - The statement's parameters. They travel apart from its text, which tracers and servers log.
   */
  abstract write(sql: string, values?: readonly string[]): Promise<unknown>;

  /**
   * Reports whether the branch has written. If it has not, it needs no prepare before `settle`. Returns a promise only
   * if the database must be asked. That includes the wait behind an open cursor, which a timeout can then still abort.
   * @throws if the branch may have lost its locks
   */
  vote(): Vote | Promise<Vote> {
    if (this.hasWritten && !this.link.isBusy) return "written";
    return this.askVote().catch((error: unknown) => {
      this.onResult(error);
      throw this.options.explain(error);
    });
  }

  abstract prepare(): Promise<void>;

  /** Ends the branch. Both the ORM and the commit protocol may ask for that, and the first call counts. */
  settle(outcome: Outcome): Promise<void> {
    return (this.settling ??= this.settleOnce(outcome));
  }

  /**
   * Closes the connection instead of reusing it. MariaDB binds a prepared branch to its session, so until that closes,
   * the session is of no use to the pool, and recovery cannot end the branch.
   */
  abandon(): void {
    this.releaseLink(false);
  }

  protected abstract askVote(): Promise<Vote>;

  /** Sends the statements that commit or roll back the branch, whether it is prepared or not. */
  protected abstract finish(outcome: Outcome): Promise<void>;

  /**
   * Asks the server to stop the running statement. This takes a second connection, because a server reads nothing from
   * the first while it works. If we only closed the first, the server would hold the locks until the statement has
   * ended.
   */
  protected abstract cancel(): Promise<void>;

  /** Whether we have asked the server to end the branch, or have given up its connection. */
  protected get isOver(): boolean {
    return this.settling !== undefined || this.hasEnded;
  }

  /** Returns the connection for a further statement. After the end of the branch, that statement would commit alone. */
  protected activeLink(): Link {
    if (this.failure !== undefined) throw this.failure;
    if (this.isOver) throw this.error("the transaction has ended");
    return this.link;
  }

  /** Gives up the connection, and destroys it unless its state is known to be clean. */
  protected releaseLink(isClean: boolean): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    // A statement that commits may also leave state behind, as `LOCK TABLES` leaves its locks.
    this.isReusable = isClean && !this.isStale && !this.mayHaveCommitted;
    if (!this.isReusable) this.link.destroy();
    this.onEnd?.();
  }

  protected error(reason: string): Error {
    return this.options.explain(new Error(reason));
  }

  private async settleOnce(outcome: Outcome): Promise<void> {
    if (this.hasEnded) throw this.error("the transaction has ended");
    const mayCancel = this.link.isBusy && !this.isPrepared && outcome === "aborted";
    try {
      await (mayCancel ? within(performance.now() + this.cancelAfterMs, this.finish(outcome)) : this.finish(outcome));
      this.releaseLink(true);
    } catch (error) {
      if (mayCancel) await this.cancel().catch(() => {});
      this.abandon();
      throw this.options.explain(error);
    }
  }
}

export function isDatabaseBranch(branch: Branch): branch is DatabaseBranch {
  return branch instanceof DatabaseBranch;
}

/** Begins a branch on a connection of our own pool. It stores a key or a decision where no ORM's transaction can. */
export async function beginOwn<Own extends DatabaseBranch>(
  database: Pick<Database, "admit"> & { branchOn(link: Link, tx: TxId, limits: BranchLimits): Own },
  link: Link,
  tx: TxId,
  { lockMs, idleMs }: BranchLimits,
): Promise<Own> {
  try {
    await database.admit(link, idleMs);
    const branch = database.branchOn(link, tx, { lockMs, idleMs });
    await within(performance.now() + idleMs, branch.begin("BEGIN"));
    branch.onEnd = () => link.real.release();
    return branch;
  } catch (error) {
    link.destroy();
    link.real.release();
    throw error;
  }
}
