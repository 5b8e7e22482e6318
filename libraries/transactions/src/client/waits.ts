/**
 * Tracks the statements for which an attempt is waiting. deadlocks.ts uses that to find any deadlock across databases
 * within about a second.
 *
 * Runs with `retry` can afford a false alarm, so they break deadlocks among themselves much sooner. An attempt _yields_
 * for that: it rolls back and runs again. The processes exchange nothing except labels on their statements.
 *
 * While a statement runs long in one database, the attempt probes its idle branches in the others, and
 * yields if one of them blocks an older transaction. This is wound-wait (Rosenkrantz, Stearns and Lewis, _System level
 * concurrency control for distributed database systems_, 1978), except that a transaction is only wounded while it
 * waits. In a deadlock, the oldest transaction waits for a chain of others in one database. The last of the chain is
 * idle there, waits elsewhere and is younger, so it yields. A run keeps its timestamp, so it becomes the oldest and
 * does not starve.
 *
 * Waits for connections cannot close a cycle, because each attempt takes its connections before its first lock, in the
 * order of `participants`.
 */

import type { Database, DatabaseBranch } from "../participants/database-branch.ts";
import { LABEL, labelOf } from "../participants/labels.ts";
import { Yielded } from "../participants/temporary.ts";
import { within } from "../time.ts";
import type { Contender } from "./contender.ts";
import type { DeadlockDetector, Watched } from "./deadlocks.ts";

/**
 * How long an attempt waits before it suspects a deadlock. After `probeMs` of waiting for a statement, it checks
 * whether it blocks others, and repeats that at doubling intervals. If it does, it asks whether its own statement
 * waits for a lock. It assumes so after `answerMs`, because the question may be queued in a full PgBouncer.
 *
 * Deadlocks tend to come in series, so the shorter times apply if there has just been one.
 */
const PROBE_TIMES = { usual: { probeMs: 20, answerMs: 1000 }, afterYield: { probeMs: 2, answerMs: 100 } } as const;
/**
 * After a transaction has rolled back to break a deadlock, the client uses the shorter times in
 * `PROBE_TIMES.afterYield` for this long.
 */
const AFTER_YIELD_MS = 2000;
const LONGEST_PROBE_MS = 250;
/**
 * A statement counts as slow once it and its attempt are this old. The statement's limit is short because deadlocks
 * come in series: the next run in a queue has already waited long when it reaches the lock that closes the next cycle.
 */
const SLOW = { statementMs: 100, attemptMs: 500 } as const;

/** The statements that the attempt is waiting for in one database. */
interface Wait {
  readonly database: Database;
  readonly sinceMs: number;
  statements: number;
  /** Stops the probes for these statements. */
  readonly stop: (() => void) | undefined;
}

/** Watches one attempt's statements, and makes the attempt yield if they may be part of a deadlock. */
export class Waits implements Watched {
  /**
   * The comment in front of the attempt's statements, which tells others its age. It is empty for an attempt that never
   * yields, because it cannot be repeated or has only one database. Such an attempt sends no probes either.
   */
  readonly label: string;
  readonly interrupt: (reason: unknown) => void;
  private readonly run: Contender;
  private readonly deadlocks: DeadlockDetector | false;
  private unwatch: (() => void) | undefined;
  /** When the attempt has sent its first statement. */
  private sinceMs = 0;
  /** The branches that have been given a statement, each with what it is running now. */
  private readonly used = new Map<DatabaseBranch, Wait | undefined>();
  private readonly probed = new Set<DatabaseBranch>();

  /**
   * @param interrupt - Is called when the attempt must roll back to break a deadlock.
   * @param deadlocks - False for an attempt with only one database, which finds its deadlocks by itself.
   */
  constructor(run: Contender, mayRepeat: boolean, interrupt: Waits["interrupt"], deadlocks: DeadlockDetector | false) {
    this.run = run;
    this.label = mayRepeat && deadlocks ? labelOf(run.timestamp, ++run.attempts) : "";
    this.interrupt = interrupt;
    this.deadlocks = deadlocks;
  }

  get slow(): readonly DatabaseBranch[] {
    const nowMs = performance.now();
    if (nowMs < this.sinceMs + SLOW.attemptMs) return [];
    return [...this.used].flatMap(([branch, wait]) => (wait && nowMs >= wait.sinceMs + SLOW.statementMs ? branch : []));
  }

  get idle(): readonly DatabaseBranch[] {
    return [...this.used.keys()].filter(({ link }) => !link.isBusy);
  }

  /** Notes that a branch is about to run a statement. Call {@link end} after it. */
  start(database: Database, branch: DatabaseBranch, sinceMs: number): void {
    if (!this.deadlocks) return;
    this.sinceMs ||= sinceMs;
    this.unwatch ??= this.deadlocks.watch(this);
    const wait: Wait = this.used.get(branch) ?? {
      database,
      sinceMs,
      statements: 0,
      stop: this.label ? repeatWithBackoff(this.probeTimes.probeMs, () => this.probeIdleBranches(wait)) : undefined,
    };
    wait.statements++;
    this.used.set(branch, wait);
  }

  end(branch: DatabaseBranch): void {
    const wait = this.used.get(branch);
    if (wait === undefined || --wait.statements > 0) return;
    wait.stop?.();
    this.used.set(branch, undefined);
  }

  /** Prevents all further probes, because the commit or the rollback now uses the connections. */
  stop(): void {
    for (const wait of this.used.values()) wait?.stop?.();
    this.used.clear();
    this.unwatch?.();
    this.unwatch = undefined;
  }

  private get probeTimes(): (typeof PROBE_TIMES)[keyof typeof PROBE_TIMES] {
    const isRecent = performance.now() < this.run.contention.yieldedMs + AFTER_YIELD_MS;
    return isRecent ? PROBE_TIMES.afterYield : PROBE_TIMES.usual;
  }

  private probeIdleBranches(wait: Wait): void {
    for (const [branch, running] of this.used) {
      if (running !== undefined || this.probed.has(branch)) continue;
      this.probed.add(branch);
      void this.probe(branch, wait).finally(() => this.probed.delete(branch));
    }
  }

  private async probe(branch: DatabaseBranch, wait: Wait): Promise<void> {
    const { timestamp, guesses, contention } = this.run;
    const { database } = wait;
    const isOver = () => ![...this.used.values()].includes(wait);
    const blocked = await branch.blocked().catch((error: unknown) => {
      // The error may have failed the application's transaction, through no fault of its own.
      if (this.used.size > 0) this.interrupt(new Yielded(database.name, "the check for a deadlock has failed", error));
      return [];
    });
    const older = blocked.filter(({ text }) => (LABEL.exec(text)?.[1] ?? timestamp) < timestamp && !guesses.has(text));
    if (older.length === 0 || isOver()) return;
    const answer = within(performance.now() + this.probeTimes.answerMs, database.waits.mayBeWaiting(this.label));
    if (!(await answer.catch(() => true)) || isOver()) return;
    for (const { text, isCertain } of older) if (!isCertain) guesses.add(text);
    contention.yieldedMs = performance.now();
    const reason =
      "the transaction was waiting here while it blocked an older one in another database, and gave way to avoid a deadlock";
    this.interrupt(new Yielded(database.name, reason));
  }
}

/** Calls `call` repeatedly at doubling intervals. Returns a function that stops the calls. */
function repeatWithBackoff(firstMs: number, call: () => void): () => void {
  const schedule = (ms: number): NodeJS.Timeout =>
    setTimeout(() => {
      timer = schedule(Math.min(LONGEST_PROBE_MS, 2 * ms));
      call();
    }, ms);
  let timer = schedule(firstMs);
  return () => clearTimeout(timer);
}
