/**
 * One call of `run`. Each attempt runs the work on its own connections to the databases, and drives the steps of its
 * `Commit`. After a conflict or a lost connection there is another attempt.
 */

import { markFailed, pause, type Span, traced } from "@quorate/calls";
import type { TxId } from "@quorate/commit";
import { Commit, type Ending, MAX_TIMEOUT_MS, messageOf } from "@quorate/commit/ledger";

import { isDatabaseBranch } from "../participants/database-branch.ts";
import { type Branch, CannotPrepare, ParticipantError } from "../participants/participant.ts";
import { isTemporary, Yielded } from "../participants/temporary.ts";
import type { Needs } from "../pools/savepoints.ts";
import { perform, systemTimers } from "../tasks.ts";
import { within } from "../time.ts";
import { explained, TransactionAborted } from "./aborted.ts";
import { Contender, type Contention } from "./contender.ts";
import type { Coordination, Plan } from "./coordination.ts";
import { BadRequest } from "./ledger-client.ts";
import { checkOptions } from "./options.ts";
import { endReadOnly, removeReadOnly } from "./read-only.ts";
import type { RunCounts } from "./stats.ts";
import { Transaction } from "./transaction.ts";
import { Waits } from "./waits.ts";

export interface RunOptions {
  /** Timeout for all attempts together, at most an hour. When it expires, running statements are cancelled. `run` returns at most 5 s later, even if a database does not answer. Default 10 s. */
  readonly timeoutMs?: number;
  /**
   * Aborts the transaction and cancels its running statements; `run` then rejects with the signal's reason. The signal has
   * no effect once the work has returned and the commit has begun.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Idempotency key: of all runs with the same key within a day, at most one commits. Without a cluster, the first
   * database in `participants` stores the keys.
   */
  readonly key?: string;
  /**
   * The database that stores the commit decision, and so needs no prepared transactions. If it is in `participants`,
   * the run needs no cluster. This option cannot be combined with key spaces, nor with `key` if `endpoints` is set.
   * Default: the cluster, or else a suitable database.
   */
  readonly decidedBy?: string;
  /**
   * Runs with `serializable` are serializable across databases, phantoms included. They take turns in each PostgreSQL
   * database, and lock all that they read in MariaDB and MySQL. Default: each database isolates only its own branch.
   */
  readonly isolation?: "serializable";
}

export type RunResult<T> =
  | {
      readonly outcome: "committed";
      readonly tx: TxId;
      /** The result of `work`; undefined if an earlier run with the same key has committed. */
      readonly value: T | undefined;
      /** Participants that have not yet confirmed the commit. Recovery will commit their branches. */
      readonly pending: readonly string[];
      /** The errors of `afterCommit` hooks, if there were any. Each is also emitted as a process warning. */
      readonly hookErrors?: readonly unknown[];
    }
  /** The call was nested in another `run`. Its work has succeeded, and commits if the outer run does. */
  | { readonly outcome: "joined"; readonly tx: TxId; readonly value: T; readonly pending: readonly [] }
  /** The deciding database or cluster does not answer. `Transactions.outcome` returns the outcome later. */
  | { readonly outcome: "unknown"; readonly tx: TxId };

/** How far an attempt has come. */
interface Progress {
  tx?: Transaction;
  commit?: Commit;
  /** The participants that the attempt was waiting for when it failed. */
  awaited?: readonly string[];
}

export const TIMEOUT_MS = 10_000;
/** Timeout of the query for an idempotency key after a failed attempt. */
const KEY_MS = 1000;
const LONGEST_PAUSE_MS = 500;

export class Run<T> {
  private readonly work: (tx: Transaction) => Promise<T>;
  private readonly configured: Coordination;
  /**
   * Coordinates the current attempt. It differs from `configured` if the cluster did not answer, and the attempt
   * therefore runs without it.
   */
  private coordination: Coordination;
  /** Whether an attempt has shown that the work cannot do without the cluster. */
  private needsCluster = false;
  private readonly counts: RunCounts;
  private readonly contender: Contender;
  /**
   * What the pools for ORMs found out in earlier attempts at this transaction, such as the isolation level that the
   * application asks for. Later attempts use these settings from the start.
   */
  private readonly needs: Needs = { levels: new Map(), isPatient: false };
  private plan: Plan;
  /** The error that made us choose another database to store this transaction's commit decision. */
  private obstacle: unknown;
  private readonly signal: AbortSignal | undefined;
  /** The `afterCommit` hooks of the attempt that has committed. */
  private hooks: readonly (() => unknown)[] = [];
  /** The OpenTelemetry span of all attempts together, if the application traces. */
  private span: Span | undefined;
  private attempts = 0;

  /** @throws Error for invalid options */
  constructor(
    work: (tx: Transaction) => Promise<T>,
    options: RunOptions,
    coordination: Coordination,
    contention: Contention,
    counts: RunCounts,
  ) {
    const { timeoutMs = TIMEOUT_MS, key = "", decidedBy, isolation } = options;
    checkRunOptions(options);
    this.signal = options.signal;
    this.work = work;
    this.coordination = this.configured = coordination;
    this.counts = counts;
    this.contender = new Contender(contention, isolation);
    this.plan = { key, decidedBy, deadlineMs: performance.now() + timeoutMs };
  }

  /**
   * Makes attempts until one has an outcome.
   * @throws the last attempt's error
   */
  result(): Promise<RunResult<T>> {
    return traced("quorate.transaction", {}, (span) => {
      this.span = span;
      return this.resultAfterHooks();
    });
  }

  private async resultAfterHooks(): Promise<RunResult<T>> {
    const result = await this.countedResult();
    if (this.hooks.length === 0 || result.outcome !== "committed") return result;
    const hookErrors = await callHooks(this.hooks);
    return hookErrors.length === 0 ? result : { ...result, hookErrors };
  }

  private async countedResult(): Promise<RunResult<T>> {
    let outcome: Exclude<keyof RunCounts, "retries"> = "aborted";
    try {
      const result = await this.retry();
      outcome = result.outcome === "unknown" ? "unknown" : "committed";
      this.span?.setAttributes({ "quorate.transaction.id": result.tx });
      if (this.span && outcome === "unknown") markFailed(this.span, "unavailable");
      return result;
    } finally {
      this.span?.setAttributes({
        "quorate.transaction.outcome": outcome,
        "quorate.transaction.attempts": this.attempts,
      });
      this.counts[outcome]++;
      this.contender.end();
    }
  }

  private async retry(): Promise<RunResult<T>> {
    const { deadlineMs } = this.plan;
    for (let pauseMs = 10; ; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
      const progress: Progress = {};
      this.attempts++;
      try {
        this.signal?.throwIfAborted();
        return (await this.earlierResult(deadlineMs)) ?? (await this.attempt(progress));
      } catch (error) {
        this.signal?.throwIfAborted();
        // A concurrent call with the same idempotency key may have committed first, and its changes may have caused
        // this error. If so, return that call's result.
        const endMs = Math.min(deadlineMs, performance.now() + KEY_MS);
        const other = progress.tx && (await this.earlierResult(endMs).catch(() => undefined));
        if (other !== undefined) return other;
        const mayRetry = await this.mayRetry(error, progress);
        const waitMs = error === this.obstacle ? 0 : pauseMs * (0.5 + Math.random());
        if (!mayRetry || performance.now() + waitMs >= deadlineMs) throw this.finalError(error, progress);
        this.counts.retries++;
        await pause(waitMs);
        if (error instanceof Yielded) await this.contender.takeTurn(deadlineMs);
      }
    }
  }

  /** Returns the result of an earlier transaction that committed with the same idempotency key, if there is one. */
  private async earlierResult(deadlineMs: number): Promise<RunResult<T> | undefined> {
    const { key } = this.plan;
    const tx = key === "" ? undefined : await this.coordination.committedWith(key, deadlineMs);
    return tx === undefined ? undefined : { outcome: "committed", tx, value: undefined, pending: [] };
  }

  private async attempt(progress: Progress): Promise<RunResult<T>> {
    const { configured, contender, needs, plan } = this;
    const standIn = this.needsCluster ? undefined : await configured.standIn?.(plan);
    const coordination = (this.coordination = standIn ?? configured);
    const { deadlineMs } = plan;
    const { participants } = coordination;
    const begun = await coordination.begin(plan);
    const leftMs = Math.ceil(Math.max(1, deadlineMs - performance.now()));
    const level = contender.isSerializable && { level: "SERIALIZABLE" };
    const limits = { lockMs: Math.ceil(leftMs / 2), idleMs: leftMs, ...level };
    const waits = new Waits(contender);
    const tx = (progress.tx = new Transaction({ ...begun, participants, limits, needs, waits }));
    let value: T;
    let readOnly: readonly Branch[] = [];
    const stopListening = tx.interruptOn(this.signal);
    try {
      this.signal?.throwIfAborted();
      const work = Promise.race([this.allWork(tx), waits.yielded, tx.interrupted]);
      value = await within(deadlineMs, work);
      this.signal?.throwIfAborted();
      tx.endWork();
      readOnly = await removeReadOnly(tx.branches, tx.decider, deadlineMs);
      if (standIn !== undefined) await this.checkSingleDatabase(tx);
      const preparing = (progress.commit = this.newCommit(tx)).prepare();
      await inPhase("prepare", tx, () => coordination.prepare(() => perform(preparing)));
    } catch (error) {
      progress.awaited = tx.awaited;
      tx.close();
      // Cancel the running statements, unless the attempt is giving way in a deadlock. Its statement is then only
      // waiting for a lock, and rolling back its other branches helps to free that lock. Deadlocks come in series, and
      // cancelling would cost two new connections for each.
      if (!(error instanceof Yielded)) tx.cancelQueries();
      endReadOnly(readOnly, "aborted");
      await perform((progress.commit ?? this.newCommit(tx)).abort());
      throw error;
    } finally {
      stopListening();
    }
    let ending: Ending | undefined;
    try {
      const deciding = progress.commit.decide();
      ending = await inPhase("commit", tx, () => perform(deciding));
      if (ending.type === "committed") this.hooks = tx.hooks;
      return resultOf(ending, value);
    } finally {
      endReadOnly(readOnly, ending?.type === "committed" ? "committed" : "aborted");
    }
  }

  private async allWork(tx: Transaction): Promise<T> {
    for (const name of this.contender.inAdvance) await tx.branch(name);
    const value = await this.work(tx);
    await this.coordination.afterWork(tx, this.plan);
    return value;
  }

  /**
   * Aborts an attempt that runs without the cluster, unless it commits in at most one database. A commit in several
   * places would still be atomic, but the cluster could not recover it after a crash, and that recovery is why the
   * application uses a cluster.
   */
  private async checkSingleDatabase(tx: Transaction): Promise<void> {
    const branches = await Promise.all(tx.branches.values());
    if (branches.length <= 1 && branches.every(isDatabaseBranch) && !tx.hasUnknownName([])) return;
    this.needsCluster = true;
    throw new TransactionAborted(tx.id, "unavailable", "");
  }

  private newCommit(tx: Transaction): Commit {
    const { coordination, plan } = this;
    const { id, decider: decidedBy, branches, hasKeys } = tx;
    return new Commit(
      { ...plan, id, decidedBy, branches, hasKeys },
      {
        ...coordination.ledgerFor(tx, plan),
        timers: systemTimers,
        participants: coordination.participants,
        begin: (name) => tx.begin(name),
      },
    );
  }

  /**
   * Whether another attempt may succeed. It may need an updated list of participants, or another database to store the
   * decision.
   */
  private async mayRetry(error: unknown, progress: Progress): Promise<boolean> {
    const { coordination, plan } = this;
    const { tx } = progress;
    const isPassing = error instanceof TransactionAborted ? error.isTemporary : isTemporary(error);
    // The attempt ran without the cluster, and may have failed on a database, participant or key space that only the
    // cluster knows. Retry with the cluster.
    if (coordination !== this.configured && (tx?.hasUnknownName([]) ?? true)) {
      this.needsCluster = true;
      return true;
    }
    if (tx === undefined) return isPassing;
    const decider = plan.decidedBy === undefined ? coordination.betterDecider(tx, error, plan) : undefined;
    if (decider !== undefined) {
      this.plan = { ...plan, decidedBy: decider };
      this.obstacle = error;
      return true;
    }
    const wasOutdated = await coordination.refresh(tx, error, failedAt(error, progress), plan);
    return isPassing || wasOutdated || tx.hasTemporaryFailure;
  }

  private finalError(error: unknown, progress: Progress): unknown {
    const { obstacle } = this;
    // A database that cannot prepare can take part only by storing the commit decision, and now a second such database
    // has turned up. Report the first error, because our first choice of deciding database was the better one.
    if (error instanceof CannotPrepare && obstacle instanceof CannotPrepare) {
      return explained(obstacle, obstacle.participant, []);
    }
    return explained(error, failedAt(error, progress), progress.awaited ?? this.coordination.participants.names);
  }
}

/** Runs one phase of the two-phase commit in its own span. */
function inPhase<T>(phase: "prepare" | "commit", tx: Transaction, step: () => Promise<T>): Promise<T> {
  return traced(`quorate.transaction.${phase}`, { isRequest: true }, (span) => {
    span?.setAttributes({ "quorate.transaction.participants": tx.names.join(",") });
    return step();
  });
}

/** @throws TypeError or RangeError for an invalid option */
export function checkRunOptions(options: RunOptions): void {
  const { timeoutMs = TIMEOUT_MS, key = "", signal } = options;
  checkOptions(options, ["timeoutMs", "signal", "key", "decidedBy", "isolation"]);
  if (!(Number.isFinite(timeoutMs) && timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS)) {
    throw new RangeError(`timeoutMs is ${timeoutMs}, but must be a number of milliseconds between 1 and one hour`);
  }
  if (typeof key !== "string") throw new TypeError("key must be a string");
  if (signal !== undefined && typeof signal.throwIfAborted !== "function") {
    throw new TypeError("signal must be an AbortSignal");
  }
}

/**
 * Calls the hooks in order, and resolves to their errors. It does not reject, because a caller must be able to conclude
 * from a rejected `run` that nothing was committed.
 */
async function callHooks(hooks: readonly (() => unknown)[]): Promise<readonly unknown[]> {
  const errors: unknown[] = [];
  for (const hook of hooks) {
    try {
      await hook();
    } catch (cause) {
      errors.push(cause);
      const message = `a transaction has committed, but its afterCommit hook has failed: ${messageOf(cause)}`;
      process.emitWarning(Object.assign(new Error(message, { cause }), { name: "Quorate" }));
    }
  }
  return errors;
}

/** Returns the participant that caused an error, or undefined if the application or one of its statements caused it. */
function failedAt(error: unknown, { tx, commit }: Progress): string | undefined {
  if (error instanceof ParticipantError) return error.participant;
  return commit?.failedAt ?? (isTemporary(error) ? tx?.failedAt : undefined);
}

/**
 * Converts the end of the commit protocol into the result of `run`.
 * @throws TransactionAborted
 */
function resultOf<T>(ending: Ending, value: T): RunResult<T> {
  const { type, tx } = ending;
  if (type === "committed") return { outcome: type, tx, value, pending: ending.pending };
  if (type === "repeated") return { outcome: "committed", tx, value: undefined, pending: [] };
  if (type === "unknown") return { outcome: type, tx };
  const { reason, by, cause } = ending;
  throw new TransactionAborted(tx, cause instanceof BadRequest ? cause.message : reason, by);
}
