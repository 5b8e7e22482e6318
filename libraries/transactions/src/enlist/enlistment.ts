/**
 * Makes one ordinary transaction of the application's ORM a branch of a distributed transaction.
 *
 * We call the ORM's own transaction function, and replace three of the statements that it sends. `BEGIN` begins the
 * branch, and `ROLLBACK` rolls it back. `COMMIT` is the branch's vote, and is answered only when all databases have
 * committed. So the ORM's flushes, savepoints and hooks need no code of ours.
 */

import { QuorateError } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";

import { ended } from "../client/aborted.ts";
import type { Waits } from "../client/waits.ts";
import type { Database, DatabaseBranch } from "../participants/database-branch.ts";
import { type Callback, Link } from "../participants/link.ts";
import { type BranchLimits, ParticipantError } from "../participants/participant.ts";
import { deferred } from "../tasks.ts";
import { ConnectionWrapper, type Hold, type Route, type WrapperOwner } from "./connection-wrapper.ts";
import type { Adapter } from "./orm.ts";
import { scopes, type WrappedPool } from "./pools.ts";

const BEGIN = /^\s*(BEGIN|START TRANSACTION)\b/i;
/** Matches a plain `COMMIT` or `ROLLBACK`. A tracer may have appended a comment. */
const END = /^\s*(?:(COMMIT)|ROLLBACK)[\s;]*(?:\/\*[^*]*\*\/[\s;]*)?$/i;
const SET_TRANSACTION = /^\s*SET TRANSACTION\b/i;
const PLAIN: Route = { type: "plain" };
const NO_BEGIN =
  "its ORM has begun no transaction on the enlisted pool: let openWith always begin a new one, as REQUIRES_NEW does, and enlist the pool that the ORM uses";
const ENDED_EARLY =
  "the application has ended the transaction: return from the function to commit, or throw to roll back";

/** What an enlistment uses of the class `Transaction`, which describes these members. */
interface Attempt extends Readonly<Record<"isClosed" | "hasAborted" | "isOver" | "isWorking", boolean>> {
  readonly job: { readonly isStrict: boolean; readonly mayRepeat: boolean };
  readonly enlistments: readonly Enlistment[];
  readonly limits: BranchLimits;
  readonly waits: Waits;
  readonly decided: { readonly promise: Promise<void> };
  addBranch(database: Database, link: Link): DatabaseBranch;
  catchUp(name: string): Promise<void> | undefined;
  noteFailure(name: string, error: unknown, waitedMs: number): void;
  onThrown(error: unknown): void;
  interrupt(reason: unknown): void;
}

export class Enlistment implements WrapperOwner {
  readonly name: string;
  readonly pool: WrappedPool;
  /** This database's branch of the transaction. It exists once the ORM has sent its `BEGIN`. */
  branch: DatabaseBranch | undefined;
  /** Resolves when the ORM's transaction function has returned, after its hooks. */
  ended: Promise<void> | undefined;
  /** Resolves when the ORM's transaction function may return, which lets the ORM commit. */
  readonly worked: PromiseWithResolvers<void> = deferred();
  state: "opening" | "active" | "voted" | "rolledBack" = "opening";
  /**
   * Whether the pool has lent a connection on which the branch has not begun. It stays true if that connection is dead.
   */
  isBeginning = false;
  /**
   * Whether we may have kept the application from cleaning up its session, as by releasing an advisory lock in
   * `finally`. The connection is then destroyed at its release, because the pool's next user would inherit that state.
   */
  isCutShort = false;
  private readonly tx: Attempt;
  private readonly database: Database;
  private readonly adapter: Adapter<unknown, unknown>;
  /**
   * The wrapper on which the branch has begun. Before that, an ORM may take other connections, for example to set
   * itself up.
   */
  private wrapper: ConnectionWrapper | undefined;
  /** Whether the ORM has the answer to its `COMMIT` or `ROLLBACK`. */
  private isAnswered = false;
  /** The number of the application's queries that have no result yet, not counting streams. */
  private queries = 0;
  /** The number of the application's open streams. Each row that they deliver may come with a lock. */
  private streams = 0;
  /**
   * Whether the run may have taken a lock in another database since its last statement here. The next statement then
   * has to wait until this database has the commits of that lock's previous holders (see catch-up.ts).
   */
  private mayBeBehind = false;
  /** The running wait, during which statements are held back. If the wait fails, it resolves to the error. */
  private catchingUp: Promise<Error | undefined> | undefined;
  /** The `SET TRANSACTION` statements that the ORM has sent before its `BEGIN`. */
  private preamble = "";
  private onVote: (() => void) | undefined;

  constructor(tx: Attempt, database: Database, adapter: Adapter<unknown, unknown>, pool: WrappedPool) {
    this.name = database.name;
    this.tx = tx;
    this.database = database;
    this.adapter = adapter;
    this.pool = pool;
  }

  /**
   * Opens the ORM's transaction, and calls `onOpen` within it. It stays open until the application's function has
   * ended.
   */
  open(options: unknown, onOpen: (handle: unknown) => void): void {
    this.ended = scopes.run({ tx: this.tx, enlistment: this }, () => this.transact(options, onOpen));
  }

  /** Lets the ORM's transaction function return. Resolves at its vote, and never if the attempt fails before that. */
  endFunction(): Promise<void> {
    this.worked.resolve();
    return new Promise((resolve) => (this.onVote = resolve));
  }

  /** Whether the ORM is running its before-commit hooks. */
  get isEnding(): boolean {
    return this.onVote !== undefined && this.state === "active";
  }

  /** Whether a connection that this pool lends now may become the branch's. */
  isWaitingFor(pool: WrappedPool): boolean {
    return pool === this.pool && this.wrapper === undefined;
  }

  /** Puts a connection behind a wrapper, once it is known to lead to the participant's database. */
  async wrap(taken: Promise<unknown>, giveBack: (real: unknown) => unknown): Promise<unknown> {
    let wrapper: ConnectionWrapper | undefined;
    try {
      wrapper = new ConnectionWrapper(new Link(await taken), this, giveBack, this.adapter.needsRealConnection);
      this.isBeginning = true;
      // The check must precede the ORM's statements, because in MySQL a query would use up a `SET TRANSACTION`.
      if (!this.tx.isClosed) await this.database.admit(wrapper.link, this.tx.limits.idleMs);
      return wrapper.connection;
    } catch (error) {
      wrapper?.link.destroy();
      // Without a wrapper, either the pool has failed or the connection is one of an unknown driver.
      if (wrapper === undefined) taken.then(giveBack).catch(() => {});
      else wrapper.release();
      throw this.failWith(error);
    }
  }

  route(wrapper: ConnectionWrapper, sql: string, isStream: boolean): Route {
    const { tx, branch } = this;
    if (wrapper !== this.wrapper || branch === undefined) {
      // If the attempt has failed while it waited for the pool, the ORM gets an ordinary transaction to roll back.
      const begins = this.wrapper === undefined && !tx.isClosed && BEGIN.test(sql);
      if (begins) return { type: "answered", answer: this.begin(wrapper, sql) };
      if (SET_TRANSACTION.test(sql)) this.preamble += `${sql};`;
      return isStream ? PLAIN : { type: "watched", label: "", onEnd: (error) => error && this.onError(error) };
    }
    // The ORM's hooks may use the connection after the transaction. What is left of the application's function may not.
    const isFromOrm = scopes.getStore()?.enlistment === this;
    if (this.isAnswered && isFromOrm && !wrapper.isReleased && branch.isReusable) return PLAIN;
    const end = END.exec(sql);
    if (end !== null) return { type: "answered", answer: this.end(branch, end[1] !== undefined, isFromOrm) };
    const check = (): Error | undefined => {
      const error = this.state !== "active" || tx.isClosed || wrapper.isReleased ? ended() : branch.checkStatement(sql);
      this.isCutShort ||= error !== undefined;
      return error;
    };
    const error = check();
    if (error !== undefined) return { type: "refused", error };
    const caughtUp = this.catchUp();
    // A held statement is checked again right before it is sent, because after a rollback it would commit alone.
    const hold: Hold | undefined = caughtUp && ((send) => void caughtUp.then((failure) => send(check() ?? failure)));
    return { type: "watched", label: tx.waits.label, onEnd: this.watch(branch, isStream), hold };
  }

  onError(error: unknown): void {
    if (!this.tx.isClosed) this.tx.noteFailure(this.name, error, 0);
  }

  onRelease(wrapper: ConnectionWrapper): void {
    // An ORM with a timeout of its own releases its connection while the function is still running.
    const isClean = this.branch?.isReusable && !this.isCutShort && !this.tx.isWorking;
    if (wrapper === this.wrapper && !isClean) wrapper.link.destroy();
  }

  /**
   * Is called when the application's function or a before-commit hook uses the pool and not its handle. Returns an
   * error if it must not.
   */
  onBypass(): Error | undefined {
    const { tx } = this;
    // The function goes on after a timeout, when its library has forgotten the transaction. Its writes would commit
    // alone.
    if (tx.hasAborted && !tx.isOver && this.adapter.isAmbient) return ended();
    if (!tx.job.isStrict || tx.isOver) return undefined;
    const reason = `a query has bypassed the handle of ${this.name}, and would commit alone: use the handle, or wrap the query in transactions.outside()`;
    return this.failWith(new QuorateError("refused", reason));
  }

  private async transact(options: unknown, onOpen: (handle: unknown) => void): Promise<void> {
    const { tx, adapter } = this;
    const work = async (handle: unknown): Promise<void> => {
      if (tx.isClosed) throw ended();
      if (this.state !== "active") throw this.failWith(NO_BEGIN);
      onOpen(handle);
      await this.worked.promise;
      if (adapter.votesEarly) await this.vote();
    };
    try {
      await adapter.open(
        work,
        tx.job.mayRepeat && adapter.optionsForRetry ? adapter.optionsForRetry(options) : options,
      );
      if (this.state !== "voted") this.failWith(this.state === "opening" ? NO_BEGIN : ENDED_EARLY);
    } catch (error) {
      tx.onThrown(error);
    }
    // Some ORMs keep their connection for ever if `BEGIN` or one of their hooks fails.
    this.wrapper?.release();
  }

  private async begin(wrapper: ConnectionWrapper, sql: string): Promise<void> {
    this.wrapper = wrapper;
    try {
      this.branch = this.tx.addBranch(this.database, wrapper.link);
      await this.branch.begin(sql, this.preamble);
      this.isBeginning = false;
    } catch (error) {
      throw this.failWith(error);
    }
    if (this.state === "opening") this.state = "active";
  }

  /**
   * Answers a `COMMIT` or a `ROLLBACK`. A rollback never fails, because its error would hide the reason for the
   * rollback.
   */
  private async end(branch: DatabaseBranch, isCommit: boolean, isFromOrm: boolean): Promise<void> {
    if (isCommit) await this.vote();
    else if (this.state === "voted") await this.tx.decided.promise.catch(() => {});
    else {
      this.state = "rolledBack";
      await branch.settle("aborted").catch(() => {});
    }
    this.isAnswered ||= isFromOrm;
  }

  /** Reports that this ORM is ready to commit, and waits until all databases have committed. */
  private vote(): Promise<void> {
    const { tx } = this;
    if (this.state === "voted") return tx.decided.promise;
    const isLost = this.wrapper?.isReleased === true;
    if (!this.isEnding || isLost) throw this.failWith(ENDED_EARLY);
    if (this.queries > 0) throw this.failWith("the function has returned before its query has ended: await each query");
    this.state = "voted";
    this.onVote!();
    return tx.decided.promise;
  }

  /** Returns what the next statement has to wait for, if the run may have taken a lock in another database. */
  private catchUp(): Promise<Error | undefined> | undefined {
    const { tx } = this;
    const isNeeded = this.mayBeBehind || tx.enlistments.some((other) => other !== this && other.streams > 0);
    this.mayBeBehind = false;
    const waiting = isNeeded ? tx.catchUp(this.name) : undefined;
    if (waiting === undefined) return this.catchingUp;
    // The previous wait must have ended too, so that the statements keep their order.
    const catchingUp = Promise.all([this.catchingUp, waiting]).then(
      ([failure]) => failure,
      (error: unknown) => (this.onError(error), this.failWith(error)),
    );
    void catchingUp.then((failure) => this.catchingUp === catchingUp && !failure && (this.catchingUp = undefined));
    return (this.catchingUp = catchingUp);
  }

  /** Notes that one of the application's statements begins, and returns the function to call at its end. */
  private watch(branch: DatabaseBranch, isStream: boolean): Callback {
    const { tx, name } = this;
    const startMs = performance.now();
    if (isStream) this.streams++;
    else this.queries++;
    tx.waits.start(this.database, branch, startMs);
    return (error, result) => {
      if (isStream) this.streams--;
      else this.queries--;
      for (const other of tx.enlistments) other.mayBeBehind ||= other !== this;
      tx.waits.end(branch);
      branch.onResult(error, result);
      if (error && !tx.isClosed) tx.noteFailure(name, error, performance.now() - startMs);
    };
  }

  /** Fails the attempt, unless it has failed already, and returns the error. */
  private failWith(cause: unknown): Error {
    const error = cause instanceof QuorateError ? cause : new ParticipantError(this.name, messageOf(cause), cause);
    this.tx.interrupt(error);
    return error;
  }
}
