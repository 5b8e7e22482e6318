/** One attempt at a transaction: its ORMs' transactions and its branches. */

import { randomInt } from "node:crypto";

import { QuorateError } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import { nameAt, txIdOf } from "@quorate/commit/ledger";

import { Enlistment } from "../enlist/enlistment.ts";
import type { Adapter, HandleOf, OrmName } from "../enlist/orm.ts";
import { type captureContext, scopes } from "../enlist/pools.ts";
import { type Database, type DatabaseBranch, isDatabaseBranch } from "../participants/database-branch.ts";
import type { Connections } from "../participants/directory.ts";
import type { Link } from "../participants/link.ts";
import type { OpenParticipant } from "../participants/open.ts";
import { type Branch, type BranchLimits, hasCause, ParticipantError } from "../participants/participant.ts";
import { type ParticipantRisk, refusalOf } from "../participants/risks.ts";
import { isLockRefusal, isTemporary, Yielded } from "../participants/temporary.ts";
import { deferred } from "../tasks.ts";
import { ended, HOOK_ADVICE, type Waiting } from "./aborted.ts";
import type { CatchUp } from "./catch-up.ts";
import type { Contender } from "./contender.ts";
import type { DeadlockDetector } from "./deadlocks.ts";
import { Waits } from "./waits.ts";

type JobOrm = Job<unknown>["orms"][number];
type Type = OpenParticipant["type"];
type BranchOf<T extends Type> = Awaited<ReturnType<Extract<OpenParticipant, { type: T }>["begin"]>>;

/**
 * What the function of `Transactions.run` receives. Under each database's name it has a _handle_, which is the
 * transaction object of that database's ORM. You can destructure all its members.
 */
export type DistributedTransaction<
  Participants = unknown,
  Names extends keyof Participants = OrmName<Participants>,
> = TransactionCalls & { readonly [Name in Names]: HandleOf<Participants[Name]> };

interface TransactionCalls {
  /**
   * The name of this attempt, for `Transactions.visible`. The name of its commit also ends with the deciding database.
   */
  readonly id: TxId;
  /**
   * The part of the transaction at the service of this name.
   * @example
   * await tx.http("mail").add({ to: "ann", order: 7 });
   */
  readonly http: (name: string) => HttpWork;
  /**
   * Calls `hook` once this transaction has committed, before `run` resolves. Hooks run in order, outside the run.
   * A hook runs at most once: not if this attempt aborts, if its outcome is `unknown`, or if the process dies first.
   * Its error does not make `run` reject; it goes to the `logger`. A rollback to a savepoint does not drop the hook. It
   * may use any database, whereas an ORM's own transaction hooks must use only their own.
   * @throws QuorateError `refused` if the transaction's work has ended
   * @example
   * tx.afterCommit(() => cache.delete("orders"));
   */
  readonly afterCommit: (hook: () => unknown) => void;
}

export interface HttpWork {
  /**
   * Adds a JSON value that the service applies if the transaction commits. The value is sent with the prepare request.
   * @throws QuorateError `participant` if no HTTP participant has this name, or `refused` if the transaction has ended.
   *   The service has received nothing then.
   * @example
   * await tx.http("billing").add({ invoice: 7 });
   */
  add(work: unknown): Promise<void>;
}

/** @internal */
export interface Naming {
  readonly id: TxId;
  /** The database that stores the commit decision. */
  readonly decider: string;
}

/** The function, the ORMs and the options that all attempts of one run share. @internal */
export interface Job<T> {
  /** Makes a call in the async context in which `run` was called. */
  readonly outside: ReturnType<typeof captureContext>;
  readonly work: (tx: DistributedTransaction) => PromiseLike<T>;
  /**
   * The ORMs to enlist, in the order of `participants`. Runs that took connections in different orders could deadlock.
   */
  readonly orms: readonly {
    readonly name: string;
    readonly adapter: Adapter<unknown, unknown>;
    readonly options: unknown;
  }[];
  readonly isStrict: boolean;
  /** The `accept` option of each participant. */
  readonly accepted: ReadonlyMap<string, readonly ParticipantRisk[]>;
  /** The `retry` option: whether `work` may be called more than once. */
  readonly mayRepeat: boolean;
  /** Whether the run's last attempt has ended. */
  hasEnded?: boolean;
}

/** @internal */
export interface AttemptOptions extends Naming {
  readonly participants: Connections;
  readonly limits: BranchLimits;
  readonly contender: Contender;
  readonly deadlocks: DeadlockDetector;
  readonly catchUp: CatchUp;
  /** Stops waiting for the work, and fails the attempt. Only the first call counts, and only before the prepares. */
  readonly interrupt: (reason: unknown) => void;
  /** Logs the error of an ORM's own after-commit hook. */
  readonly onHookError: (error: unknown) => void;
}

/**
 * How long an attempt that yields in a deadlock lets its statement run. The statement only waits for a lock, which the
 * rollback of the other branches helps to free. Deadlocks come in series, and each cancellation needs a further
 * connection.
 */
const YIELD_MS = 1000;
/** How often each ORM may be flushed before we assume that their hooks will never stop making changes. */
const MAX_FLUSHES = 10;
const LATE_CHANGE = "nothing was committed: a hook has changed entities after the end of their transaction in";
const READ_ONLY_SESSION =
  "a run with a key needs a second branch beside a read-only one, and this session is read-only by default: make only the run's transaction read-only, with the option with";
const NOT_COMMITTED = "the commit has not succeeded: see the result of run()";

/** @internal */
export class Transaction<T = unknown> {
  readonly id: TxId;
  /** The database that stores the commit decision. */
  readonly decider: string;
  readonly job: Job<T>;
  readonly limits: BranchLimits;
  readonly waits: Waits;
  readonly hooks: (() => unknown)[] = [];
  readonly interrupt: AttemptOptions["interrupt"];
  readonly enlistments: Enlistment[] = [];
  /** The transaction's branches by participant name. */
  readonly branches: Map<string, Promise<Branch>> = new Map();
  /** Resolves when all databases have committed, which answers the ORMs' `COMMIT`. */
  readonly decided: PromiseWithResolvers<void> = deferred();
  /** Whether no attempt may follow this one, because it has called a function that must not be repeated. */
  isLast = false;
  /** Whether all further work is refused. */
  isClosed = false;
  /** Whether the application's function is running. */
  isWorking = false;
  hasAborted = false;
  hasCommitted = false;
  /** The first error of the application's function or of an ORM, which must reach the caller as it is. */
  thrown: unknown;
  /**
   * The first participant that has raised a temporary error, such as a conflict or a lost connection. A retry may then
   * succeed, even if the application caught that error and threw a different one.
   */
  failedAt: string | undefined;
  /** The participant at which a statement has waited for a lock until our own limit. */
  timedOutAt: string | undefined;
  private readonly options: AttemptOptions;
  /**
   * How many unsaved changes each ORM had right after its own flush or vote. Its own hooks have left those, and an
   * ordinary transaction would not save them either. Any further change comes from another ORM's hook.
   */
  private readonly leftOver = new Map<JobOrm, number>();
  private hasReturned = false;
  private hasThrown = false;

  constructor(job: Job<T>, options: AttemptOptions) {
    this.options = options;
    this.id = options.id;
    this.decider = options.decider;
    this.job = job;
    this.limits = options.limits;
    this.interrupt = options.interrupt;
    this.waits = new Waits(
      options.contender,
      job.mayRepeat,
      options.interrupt,
      job.orms.length > 1 && options.deadlocks,
    );
  }

  /**
   * Whether the run and this attempt's function have ended. Timers that inherit its async context may then use the
   * pools.
   */
  get isOver(): boolean {
    return this.hasCommitted || (this.job.hasEnded === true && (this.hasReturned || this.hasThrown));
  }

  /** Names of the participants in which this transaction has a branch. */
  get names(): readonly string[] {
    return [...this.branches.keys()];
  }

  /** The participants to blame for a timeout: one that has not begun, those with a running query, or else all. */
  get awaited(): Waiting {
    const { enlistments, job } = this;
    const opening = job.orms[enlistments.length] ?? enlistments.find(({ state }) => state === "opening");
    const running = opening ? [opening] : enlistments.filter(({ branch }) => branch?.link.isBusy);
    const names = running.length > 0 ? running.map(({ name }) => name) : this.names;
    return { names, isQuerying: !opening && running.length > 0 };
  }

  /**
   * Opens the ORMs' transactions, calls the application's function, and resolves to its result when all ORMs have sent
   * their `COMMIT`. Once an ORM has been called, failures go to `interrupt`.
   */
  async perform(): Promise<T> {
    for (const { name, adapter } of this.job.orms) {
      const database = await this.participant(name, "postgres", "mariadb");
      try {
        this.enlistments.push(new Enlistment(this, database, adapter, await adapter.pool()));
      } catch (error) {
        throw (this.thrown = error);
      }
    }
    this.checkOpen();
    const handles: DistributedTransaction = {
      id: this.id,
      http: (name) => ({ add: async (work) => (await this.branch(name, "http")).add(work) }),
      afterCommit: (hook) => this.afterCommit(hook),
    };
    return new Promise<T>((resolve) => this.open(0, handles, resolve));
  }

  afterCommit(hook: () => unknown): void {
    if (typeof hook !== "function") throw new TypeError("afterCommit needs a function");
    // The ORMs' own after-commit hooks may still add to the list, because ours are called after theirs.
    const isLate = this.hasCommitted ? this.job.hasEnded : this.isClosed;
    if (isLate) throw new QuorateError("refused", "the transaction has ended: call afterCommit within run()");
    this.hooks.push(hook);
  }

  /**
   * Adds the branch that an ORM is about to begin on its connection.
   * @throws ParticipantError if the database has a risk that the application has not accepted
   */
  addBranch(database: Database, link: Link): DatabaseBranch {
    const branch = database.branchOn(link, nameAt(database.name, this.id, this.decider), this.limits);
    const refusal = this.refusalIn(branch, true);
    if (refusal !== undefined) throw refusal;
    this.branches.set(database.name, Promise.resolve(branch));
    return branch;
  }

  /** Handles an error that the application's function, or an ORM's transaction function, has thrown. */
  onThrown(thrown: unknown): void {
    // After the commit, the error can only come from one of the ORM's hooks.
    if (this.hasCommitted) this.options.onHookError(thrown);
    if (this.isClosed) return;
    this.thrown ??= thrown;
    this.interrupt(thrown);
  }

  /**
   * Notes an error that a participant has raised, so that the run is retried if it is temporary. A statement that gave
   * up on a lock before our own limit has asked not to wait, and a retry would make it wait after all.
   */
  noteFailure(name: string, error: unknown, waitedMs: number): void {
    if (isLockRefusal(error) && waitedMs < this.limits.lockMs - 1) return;
    if (isLockRefusal(error)) this.timedOutAt = name;
    if (isTemporary(error)) this.failedAt ??= name;
  }

  /** Returns one of our own calls to a participant, and notes its failure. */
  noted<Result>(name: string, call: Promise<Result>): Promise<Result> {
    call.catch((error: unknown) => this.noteFailure(name, error, 0));
    return call;
  }

  /**
   * Waits until a database has the commits that this attempt's other databases have. Returns no promise if no wait is
   * needed.
   * @throws ParticipantError
   */
  catchUp(name: string): Promise<void> | undefined {
    return this.options.catchUp.at(name, this);
  }

  checkOpen(): void {
    if (this.isClosed) throw ended();
  }

  /** Ends the work phase: the handles refuse further queries. */
  endWork(): void {
    this.isClosed = true;
    this.waits.stop();
  }

  /** Refuses all further work, and makes the ORMs roll back, even if the application's function is still running. */
  abort(error: unknown): void {
    this.hasAborted = true;
    this.endWork();
    for (const { branch } of this.enlistments) if (branch && error instanceof Yielded) branch.cancelAfterMs = YIELD_MS;
    for (const enlistment of this.enlistments) {
      // The ORM may refuse the function's remaining statements itself, so that the enlistment never sees them.
      enlistment.isCutShort ||= this.isWorking;
      enlistment.worked.reject(error);
    }
  }

  /**
   * Tells the ORMs the outcome, once all branches have ended. Resolves when they have run their hooks and released
   * their connections. An ORM that is still waiting for its pool is left behind, and will roll back by itself.
   */
  finish(hasCommitted: boolean): Promise<unknown> {
    this.hasCommitted = hasCommitted;
    this.hasAborted = !hasCommitted;
    if (hasCommitted) this.decided.resolve();
    else this.decided.reject(new QuorateError("aborted", NOT_COMMITTED, "unknown"));
    return Promise.all(this.enlistments.map(({ branch, ended }) => Promise.resolve(branch && ended)));
  }

  /** Returns the transaction's branch at a participant of this type. The first call begins it, unless an ORM has. */
  async branch<Of extends Type>(name: string, type: Of): Promise<BranchOf<Of>> {
    this.checkOpen();
    const known = this.branches.get(name) ?? this.begin(name, type);
    this.branches.set(name, known);
    const branch = await known;
    if (this.job.orms.some((each) => each.name === name)) await this.participant(name, type);
    // The cast is safe, because the participant's type has been checked.
    return branch as BranchOf<Of>;
  }

  /**
   * Returns a branch in which we can write to our tables. If the ORM's is `READ ONLY`, a second branch takes its place.
   * @param readOnly - Receives the ORM's branch in that case. The caller must end it.
   */
  async writableBranch(name: string, type: "postgres" | "mariadb", readOnly: Branch[]): Promise<DatabaseBranch> {
    const isOwn = !this.branches.has(name);
    const branch = await this.branch(name, type);
    if (isOwn || (await branch.vote()) !== "unwritable") return branch;
    this.checkOpen();
    this.branches.delete(name);
    readOnly.push(branch);
    // The read-only branch stays open, because its locks may guard what the run has written in the other databases.
    if (name === this.decider) await branch.makeRoom?.();
    return this.branch(name, type).catch((error: unknown) => {
      throw hasCause(error, "ER_XAER_DUPID") ? new ParticipantError(name, READ_ONLY_SESSION, error) : error;
    });
  }

  /** Begins a branch without an ORM. If `types` are given, the participant must have one of them. */
  begin(name: string, ...types: readonly Type[]): Promise<Branch> {
    const begun = this.participant(name, ...types).then(async (each) => {
      const branch: Branch = await each.begin(nameAt(name, this.id, this.decider), this.limits);
      const refusal = isDatabaseBranch(branch) ? this.refusalIn(branch, false) : undefined;
      if (refusal === undefined) return branch;
      branch.abandon();
      throw refusal;
    });
    return this.noted(name, begun);
  }

  /**
   * Returns an error if this attempt would expose a branch to a risk that is not accepted. The refused connection is
   * closed, so the next run reads the server's settings again, which an operator may have changed by then.
   * @param hasHandle - Whether the application can send statements to the branch, and so take locks there.
   */
  private refusalIn({ participant, risks }: DatabaseBranch, hasHandle: boolean): Error | undefined {
    if (risks.length === 0) return undefined;
    const { accepted } = this.job;
    const prepares = participant !== this.decider;
    const exposure = {
      // At `SERIALIZABLE`, MariaDB keeps all its locks until the commit.
      "early-unlock": prepares && hasHandle && this.limits.level === undefined,
      "xa-in-binary-log": prepares,
      // A database that is the only participant loses whole runs, as it loses ordinary transactions.
      "lost-commits": accepted.size > 1,
    };
    return refusalOf(participant, risks, exposure, accepted.get(participant));
  }

  /**
   * Opens each ORM's transaction within the one before, so that the function runs in the async contexts of them all.
   */
  private open(index: number, handles: DistributedTransaction, resolve: (value: T) => void): void {
    const enlistment = this.enlistments[index];
    if (enlistment === undefined) return void scopes.run({ tx: this }, () => this.work(handles, resolve));
    enlistment.open(this.job.orms[index]!.options, (handle) => {
      Reflect.set(handles, enlistment.name, handle);
      this.open(index + 1, handles, resolve);
    });
  }

  private async work(handles: DistributedTransaction, resolve: (value: T) => void): Promise<void> {
    try {
      this.isLast = !this.job.mayRepeat;
      this.isWorking = true;
      const value = await this.job.work(handles);
      this.isWorking = false;
      await this.flush(handles, this.job.orms);
      this.hasReturned = true;
      await this.collectVotes(handles);
      resolve(value);
    } catch (error) {
      this.isWorking = false;
      this.hasThrown = true;
      this.onThrown(error);
    }
  }

  /**
   * Lets the ORMs' transaction functions return, innermost first, and waits for the `COMMIT` of each. So a
   * before-commit hook finds the outer transactions still open, as it would if they were ordinary ones.
   */
  private async collectVotes(handles: DistributedTransaction): Promise<void> {
    const { orms } = this.job;
    for (let index = orms.length - 1; index >= 0; index--) {
      await this.enlistments[index]!.endFunction();
      if (orms.length === 1) return;
      this.leftOver.set(orms[index]!, unsavedIn(handles, orms[index]!));
      // The hooks that have just run may have changed another ORM's entities in memory. An outer ORM can still save
      // them.
      await this.flush(handles, orms.slice(0, index));
      const late = orms.slice(index).find((orm) => this.needsFlush(handles, orm));
      if (late !== undefined) throw new QuorateError("aborted", `${LATE_CHANGE} ${late.name}: ${HOOK_ADVICE}`);
    }
  }

  /** Flushes the ORMs one after the other, and flushes one again if another's hooks have changed its entities since. */
  private async flush(handles: DistributedTransaction, orms: readonly JobOrm[]): Promise<void> {
    for (let count = 0; ; count++) {
      const orm = orms.find((each) => this.needsFlush(handles, each));
      if (orm === undefined) return;
      this.checkOpen();
      if (count === MAX_FLUSHES * orms.length)
        throw new QuorateError("aborted", "nothing was committed: the ORMs' hooks change entities in every flush");
      await orm.adapter.flush!(Reflect.get(handles, orm.name));
      if (this.job.orms.length === 1) return;
      this.leftOver.set(orm, unsavedIn(handles, orm));
    }
  }

  private needsFlush(handles: DistributedTransaction, orm: JobOrm): boolean {
    const leftOver = this.leftOver.get(orm);
    return orm.adapter.flush !== undefined && (leftOver === undefined || unsavedIn(handles, orm) > leftOver);
  }

  private async participant<Of extends Type>(
    name: string,
    ...types: readonly Of[]
  ): Promise<Extract<OpenParticipant, { type: Of }>> {
    const participant = await this.options.participants.get(name);
    if (participant === undefined)
      throw new ParticipantError(name, `there is no participant ${name}: add its address to participants`);
    if (types.length > 0 && !types.some((type) => type === participant.type)) {
      throw new ParticipantError(name, `it is of type ${participant.type}, not ${types.join(" or ")}`);
    }
    // The cast is safe because of the check above.
    return participant as Extract<OpenParticipant, { type: Of }>;
  }
}

function unsavedIn(handles: DistributedTransaction, { name, adapter }: JobOrm): number {
  return adapter.unsaved?.(Reflect.get(handles, name)) ?? 0;
}

/** @param deadlineMs - Milliseconds since 1970. */
export function newTxId(ledger: string, deadlineMs: number): TxId {
  return txIdOf({ ledger, deadlineMs: Math.ceil(deadlineMs) }, randomInt(36 ** 9).toString(36));
}
