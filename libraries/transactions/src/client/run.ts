/**
 * One call of `run`. Each attempt runs the work in new transactions of the application's ORMs, and drives the steps of
 * its `Commit`. After a conflict or a lost connection there is another attempt, if the work has not begun or may be
 * repeated.
 */

import { atMost, checkCall, pause, type Span, startTimer, traced, waitFor } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import { type Attempt, Commit, type Ending, MAX_TIMEOUT_MS, parseTxId, type Timers } from "@quorate/commit/ledger";
import { messageOf, type OptionNames, shownValue } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { OptionsOf } from "../enlist/orm.ts";
import { type Branch, type BranchLimits, hasCause, ParticipantError } from "../participants/participant.ts";
import { isTemporary, Yielded } from "../participants/temporary.ts";
import { perform } from "../tasks.ts";
import { TimeLimit } from "../time.ts";
import {
  Deadlock,
  explained,
  HOOK_ADVICE,
  LostCommit,
  OutcomeUnknown,
  ownFailure,
  type Waiting,
  wasRefused,
} from "./aborted.ts";
import { Contender, type Contention } from "./contender.ts";
import type { Coordinator, Plan } from "./coordinator.ts";
import { EarlyCommits } from "./early-commits.ts";
import { endReadOnly, removeReadOnly } from "./read-only.ts";
import type { RunCounts } from "./stats.ts";
import type { Stop } from "./stop.ts";
import { type Job, Transaction } from "./transaction.ts";

/** The options of `Transactions.run` whose types depend on your participants. */
export interface OrmOptions<Participants = unknown, Names extends keyof Participants = never> {
  /**
   * The databases in which to open a transaction. Each takes a connection from its pool before your function is called.
   * Default: all that have an `orm`.
   */
  readonly using?: readonly Names[] | undefined;
  /** The ORMs' own options for their transactions, such as an isolation level, by the database's name. */
  readonly with?: NoInfer<{ readonly [Name in Names]?: OptionsOf<Participants[Name]> }> | undefined;
}

/** The options of `Transactions.run`, apart from `using` and `with`. */
export interface TransactionRunOptions {
  /**
   * States that your function is safe to repeat. It is then called again after a conflict, a lost connection or a
   * suspected deadlock, so it must load the entities that it changes. Default: the client's `retry`, or else false.
   */
  readonly retry?: boolean | undefined;
  /**
   * Timeout for all attempts together, at most an hour. When it expires, running statements are cancelled. `run`
   * returns at most 5 s later, even if a database does not answer. Default 10 s.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Rolls the transaction back and cancels its running statements; `run` then rejects with QuorateError `cancelled`.
   * Once the decision has been requested, the signal has no effect, and `run` reports the real outcome.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Idempotency key: of all runs with the same key within a day, at most one commits. The run stores its key in
   * every database of `participants`, even in those that it does not use.
   */
  readonly key?: string | undefined;
  /**
   * Runs with `serializable` are serializable across databases, phantoms included. They take turns in each PostgreSQL
   * database, and lock all that they read in MariaDB and MySQL. Default: each database isolates only its own branch.
   */
  readonly isolation?: "serializable" | undefined;
}

/** A run that has committed. */
export interface Committed<T> {
  readonly tx: TxId;
  /** The result of `work`, or undefined if an earlier run with the same key has committed. */
  readonly value: T | undefined;
  /** Participants that have not yet confirmed the commit. Recovery will commit their branches. */
  readonly pending: readonly string[];
}

/** What all runs of one client share. */
export interface RunContext {
  readonly coordinator: Coordinator;
  readonly contention: Contention;
  readonly counts: RunCounts;
  readonly logger: Log;
  readonly timers: Timers;
}

/** How far an attempt has come. */
interface Progress {
  tx?: Transaction;
  commit?: Commit;
  /** The branches that have only read, and so take no part in the commit. */
  readonly readOnly: Branch[];
  /** The other branches. */
  writers?: Attempt["branches"];
  awaited?: Waiting;
}

export const TIMEOUT_MS = 10_000;
/** Timeout of the query for an idempotency key after a failed attempt, unless that has met a rival. */
const KEY_MS = 1000;
/**
 * The errors of an insert whose key another run has taken. If several runs wait for one key, MariaDB may report a
 * deadlock to some.
 */
const RIVALRY = ["23505", "ER_DUP_ENTRY", "ER_LOCK_DEADLOCK"];
/** How long an attempt that has not committed waits for the ORMs to run their rollback hooks. */
const HOOKS_MS = 1000;
const LONGEST_PAUSE_MS = 500;
const RUN_OPTIONS: OptionNames<TransactionRunOptions & OrmOptions> = {
  using: true,
  with: true,
  retry: true,
  timeoutMs: true,
  signal: true,
  key: true,
  isolation: true,
};

/** @internal */
export class Run<T> {
  private readonly job: Job<T>;
  /** The names of the databases in which the run opens a transaction, with the outermost first. */
  private readonly databases: readonly string[];
  private readonly context: RunContext;
  private readonly contender: Contender;
  private readonly earlyCommits = new EarlyCommits();
  private readonly level: BranchLimits["level"];
  private readonly plan: Plan;
  /** The `afterCommit` hooks of the attempt that has committed. */
  private hooks: readonly (() => unknown)[] = [];
  private attempts = 0;
  private refusals = 0;

  /** @param options - Checked options. */
  constructor(job: Job<T>, options: TransactionRunOptions, stop: Stop, context: RunContext) {
    const { timeoutMs = TIMEOUT_MS, key = "", isolation } = options;
    this.job = job;
    this.databases = job.orms.map(({ name }) => name);
    this.level = isolation && "SERIALIZABLE";
    this.context = context;
    this.contender = new Contender(context.contention);
    this.plan = { key, deadlineMs: performance.now() + timeoutMs, stop };
  }

  /**
   * Makes attempts until one has an outcome.
   * @throws the last attempt's error, or OutcomeUnknown
   */
  result(): Promise<Committed<T>> {
    return traced("quorate.transaction", {}, (span) => this.resultAfterHooks(span));
  }

  /** @param span - The OpenTelemetry span of all attempts together, if the application traces. */
  private async resultAfterHooks(span: Span | undefined): Promise<Committed<T>> {
    let result: Committed<T> | OutcomeUnknown | undefined;
    try {
      result = await this.retry();
      if (result instanceof OutcomeUnknown) throw result;
    } finally {
      this.job.hasEnded = true;
      this.count(result, span);
    }
    const { tx, pending } = result;
    if (pending.length > 0) {
      const text = `${tx} has committed, but its changes at ${pending.join(", ")} appear only after recovery has reached them`;
      this.log("warn", { tx, pending }, text);
    }
    for (const call of this.hooks) {
      try {
        await call();
      } catch (err) {
        this.log("error", { tx, err }, `${tx} has committed, but its afterCommit hook has failed: ${messageOf(err)}`);
      }
    }
    return result;
  }

  /** Logs a problem after the commit. Even a logger that throws must not make `run` reject then. */
  private log(level: "warn" | "error", facts: object, text: string): void {
    queueMicrotask(() => this.context.logger[level](facts, text));
  }

  /** @param result - Undefined if the run has aborted. */
  private count(result: Committed<T> | OutcomeUnknown | undefined, span: Span | undefined): void {
    const outcome = result === undefined ? "aborted" : result instanceof OutcomeUnknown ? "unknown" : "committed";
    span?.setAttributes({
      ...(result && { "quorate.transaction.id": result.tx }),
      "quorate.transaction.outcome": outcome,
      "quorate.transaction.attempts": this.attempts,
    });
    this.context.counts[outcome]++;
    this.contender.end();
  }

  /**
   * An unknown outcome is returned and not thrown, because whatever an attempt throws means that it was rolled back.
   */
  private async retry(): Promise<Committed<T> | OutcomeUnknown> {
    const { key, deadlineMs, stop } = this.plan;
    for (let backoffs = 0; ;) {
      const progress: Progress = { readOnly: [] };
      this.attempts++;
      try {
        stop.check();
        // A retry would repeat the writes that an earlier attempt has committed early.
        if (this.earlyCommits.needsCheck) await this.earlyCommits.ruleOut(deadlineMs, stop.signal);
        return (key === "" ? undefined : await this.earlierResult(deadlineMs)) ?? (await this.attempt(progress));
      } catch (error) {
        // Any other error would tell the caller that nothing is committed.
        await this.earlyCommits.check(progress.tx, error, deadlineMs);
        const { signal } = stop;
        signal.throwIfAborted();
        // A concurrent call with the same idempotency key may have committed first, and its changes may have caused
        // this error. If so, return that call's result.
        const endMs = hasCause(error, ...RIVALRY) ? deadlineMs : Math.min(deadlineMs, performance.now() + KEY_MS);
        const other = progress.tx && (await this.earlierResult(endMs).catch(() => undefined));
        if (other !== undefined) return other;
        signal.throwIfAborted();
        const mayRetry = this.mayRetry(error, progress);
        // A pool may be full of dead connections although its database is healthy. Each attempt removes only one, so we
        // back off linearly here instead of exponentially. Some backoff is still needed, because a pooler whose
        // database is down also hands out connections that fail at once.
        const wasDead = progress.tx?.enlistments.some(({ isBeginning }) => isBeginning);
        const pauseMs = wasDead ? this.attempts / 2 : 10 * 2 ** backoffs++;
        const waitMs = Math.min(LONGEST_PAUSE_MS, pauseMs) * (0.5 + Math.random());
        if (!mayRetry || progress.tx?.isLast || performance.now() + waitMs >= deadlineMs)
          throw this.finalError(error, progress);
        this.context.counts.retries++;
        await pause(waitMs, { signal });
        if (error instanceof Yielded) await this.contender.takeTurn(deadlineMs, signal);
      }
    }
  }

  /** Returns the result of an earlier transaction that committed with the same idempotency key, if there is one. */
  private async earlierResult(deadlineMs: number): Promise<Committed<T> | undefined> {
    const { key, stop } = this.plan;
    if (key === "") return undefined;
    const asked = this.context.coordinator.committedWith({ ...this.plan, deadlineMs });
    const tx = await waitFor(asked, { signal: stop.signal }, "no answer");
    return tx === undefined ? undefined : { tx, value: undefined, pending: [] };
  }

  private async attempt(progress: Progress): Promise<Committed<T> | OutcomeUnknown> {
    const { contender, level, plan } = this;
    const { deadlineMs, stop } = plan;
    const { coordinator } = this.context;
    const starting = coordinator.name(this.databases, plan);
    const { id, decider } = starting instanceof Promise ? await starting : starting;
    const { participants, deadlocks, catchUp } = coordinator;
    const idleMs = Math.ceil(Math.max(1, deadlineMs - performance.now()));
    // Giving up a wait for a row lock breaks a deadlock, but fails the attempt. So we do that only if the run may
    // retry.
    const limits: BranchLimits = { lockMs: this.job.mayRepeat ? Math.ceil(idleMs / 2) : idleMs, idleMs, level };
    let fail: ((reason: unknown) => void) | undefined;
    // Do not assign this function straight to `stop.listener`. V8 would then allocate it in the old generation, where
    // it would keep the whole attempt in memory until the next full garbage collection.
    const interrupt = (reason: unknown) => fail?.(reason);
    stop.listener = interrupt;
    const onHookError = (err: unknown): void => {
      const text = `${tx.id} has committed, but an ORM's hook has failed: ${messageOf(err)}; ${HOOK_ADVICE}`;
      this.log("error", { tx: tx.id, err }, text);
    };
    const options = { id, decider, participants, limits, contender, deadlocks, catchUp, interrupt, onHookError };
    const tx = (progress.tx = new Transaction(this.job, options));
    let value: T;
    const timer = startTimer(idleMs, () => interrupt(new TimeLimit()));
    try {
      stop.check();
      value = await new Promise((resolve, reject) => {
        fail = reject;
        this.allWork(tx, progress).then(resolve, reject);
      });
      const preparing = (progress.commit = this.newCommit(tx, progress.writers)).prepare();
      await inPhase("prepare", tx, () => perform(preparing));
      // This is the last moment at which the client may roll back by itself.
      stop.check();
    } catch (error) {
      progress.awaited = tx.awaited;
      tx.abort(error);
      await this.finish(tx, progress, false, perform((progress.commit ?? this.newCommit(tx)).abort()));
      throw error;
    } finally {
      clearTimeout(timer);
    }
    let ending: Ending | undefined;
    try {
      const deciding = progress.commit.decide();
      ending = await inPhase("commit", tx, () => perform(deciding));
      if (ending.type === "committed") this.hooks = tx.hooks;
      return resultOf(ending, value);
    } finally {
      await this.finish(tx, progress, ending?.type === "committed");
    }
  }

  /**
   * Ends the read-only branches, and then the ORMs' transactions.
   * @param others - The rollback of the other branches, if it is still running.
   */
  private async finish(
    tx: Transaction,
    { readOnly }: Progress,
    hasCommitted: boolean,
    others?: Promise<void>,
  ): Promise<void> {
    const { deadlineMs } = this.plan;
    if (readOnly.length > 0) await endReadOnly(readOnly, hasCommitted ? "committed" : "aborted", deadlineMs);
    await others;
    const ended = tx.finish(hasCommitted);
    await (hasCommitted ? ended : atMost(HOOKS_MS + Math.min(0, deadlineMs - performance.now()), ended));
  }

  /** Runs the application's function and collects the votes. The attempt may be interrupted meanwhile. */
  private async allWork(tx: Transaction<T>, progress: Progress): Promise<T> {
    const value = await tx.perform();
    const added = this.context.coordinator.afterWork(tx, this.plan, progress.readOnly);
    if (added !== undefined) await added;
    tx.checkOpen();
    tx.endWork();
    progress.writers = await removeReadOnly(tx.branches, tx.decider, progress.readOnly, () => tx.hasAborted);
    return value;
  }

  private newCommit(tx: Transaction, branches: Attempt["branches"] = tx.branches): Commit {
    const { timers, coordinator } = this.context;
    const { deadlineMs } = this.plan;
    return new Commit(
      { id: tx.id, decidedBy: tx.decider, databases: this.databases, deadlineMs, branches },
      { timers, participants: coordinator.participants, begin: (name) => tx.begin(name) },
    );
  }

  /** Whether another attempt may succeed. */
  private mayRetry(error: unknown, progress: Progress): boolean {
    const { tx } = progress;
    // Whatever the application's function throws may come from anywhere, so only the participants' own errors count
    // then.
    const isTransient =
      error !== tx?.thrown && (error instanceof LostCommit || error instanceof Deadlock || isTemporary(error));
    if (tx === undefined) return isTransient;
    // Recovery may mistake a paused client for a dead one, so retry once. A second refusal suggests a wrong clock.
    if (error !== tx.thrown && wasRefused(error)) return ++this.refusals === 1;
    const wasReplaced = this.context.coordinator.forgetAfter(error, failedAt(error, progress));
    return isTransient || wasReplaced || tx.failedAt !== undefined;
  }

  private finalError(error: unknown, progress: Progress): unknown {
    const { tx } = progress;
    if (tx?.timedOutAt !== undefined)
      return explained(new TimeLimit({ cause: error }), undefined, { names: [tx.timedOutAt], isQuerying: true });
    const participant = failedAt(error, progress);
    const reported = error === tx?.thrown ? error : ownFailure(error, participant);
    return explained(
      reported,
      participant,
      progress.awaited ?? { names: this.context.coordinator.participants.names, isQuerying: false },
      tx?.isLast,
    );
  }
}

/** Runs one phase of the two-phase commit in its own span. */
function inPhase<T>(phase: "prepare" | "commit", tx: Transaction, step: () => Promise<T>): Promise<T> {
  return traced(`quorate.transaction.${phase}`, { isRequest: true }, (span) => {
    span?.setAttributes({ "quorate.transaction.participants": tx.names.join(",") });
    return step();
  });
}

/** @throws TypeError or RangeError for an invalid argument, or QuorateError `cancelled` */
export function checkRun(work: unknown, options: TransactionRunOptions): void {
  if (typeof work !== "function") throw new TypeError(`run needs a function, but got ${shownValue(work)}`);
  checkCall(options, RUN_OPTIONS);
  const { timeoutMs = TIMEOUT_MS, key = "", isolation } = options;
  if (timeoutMs > MAX_TIMEOUT_MS) {
    throw new RangeError(`timeoutMs is ${timeoutMs}, but must be a number of milliseconds between 1 and one hour`);
  }
  // An empty key would count as none, and a repeated run would then commit twice.
  if (typeof key !== "string" || options.key === "") throw new TypeError("key must be a non-empty string");
  if (typeof (options.retry ?? false) !== "boolean") throw new TypeError("retry must be true or false");
  if (![undefined, "serializable"].includes(isolation)) {
    throw new RangeError(`isolation is ${shownValue(isolation)}, but must be "serializable" or left out`);
  }
}

/** Returns the participant that caused an error, or undefined if the application or one of its statements caused it. */
function failedAt(error: unknown, { tx, commit }: Progress): string | undefined {
  if (error instanceof ParticipantError) return error.participant;
  if (tx?.isLast && error === tx.thrown) return undefined;
  return commit?.failedAt ?? (isTemporary(error) ? tx?.failedAt : undefined);
}

/**
 * Converts the end of the commit protocol into the result of `run`.
 * @throws LostCommit
 */
function resultOf<T>(ending: Ending, value: T): Committed<T> | OutcomeUnknown {
  const { type, tx } = ending;
  if (type === "committed") return { tx, value, pending: ending.pending };
  if (type === "unknown") return new OutcomeUnknown(tx);
  throw new LostCommit(parseTxId(tx)!.decider!);
}
