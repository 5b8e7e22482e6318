/**
 * A distributed cron job, which runs once for each due time on one of several clients.
 *
 * Each client sleeps until a run is due, and then reads the record of the last run (job-record.ts). If nobody has
 * claimed the run yet, it tries the job's lock. The holder reads the record again, claims the run, runs the job,
 * records the outcome and releases the lock. No due time therefore runs twice, even if clocks differ.
 *
 * The other clients go back to sleep. They do not wait in the lock's queue, because one that died there would hold up
 * the job until its entry had expired. While a run lasts, they try the lock now and then. Whoever gets it, and finds
 * the run still claimed, knows that it was interrupted.
 *
 * A client may lose the lock after recording a run and before starting it, for example because the cluster was slow.
 * Only that client knows that the run never began, so it returns the run to the next holder.
 */

import { atMost, hasCode, pause, type PauseOptions, QuorateError } from "@quorate/calls";
import { isError, messageOf, type OptionNames } from "@quorate/kernel";

import { NoCluster } from "./addresses.ts";
import type { Clock } from "./clock.ts";
import {
  dueRun,
  type EndedRun,
  firstDue,
  isUnfinished,
  type JobRecord,
  parseRecord,
  recordKey,
  startedRun,
  withOutcome,
} from "./job-record.ts";
import { type ListedJob, listKey } from "./job-status.ts";
import { REFUSED_MS } from "./lead.ts";
import { Holder, HOLDER_OPTIONS, type Lock, type Locking, type LockOptions } from "./lock.ts";
import type { Schedule } from "./schedule.ts";
import type { LockRequest } from "./backend.ts";
import { anyOf, orAborted } from "./signals.ts";
import { isAbortOf, OutageLog, REPEAT_MS } from "./outage-log.ts";
import { lostLock } from "./validity.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface EveryOptions extends Omit<LockOptions, "shared" | "signal" | "timeoutMs"> {
  /** Aborting this signal takes this client out of the schedule, and aborts the signal of its current run. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether another client repeats a run of the job that was interrupted. A run is interrupted if its process dies, or
   * its signal aborts, before the work has finished. With this option the work must tolerate running twice with the
   * same `due`. Default false.
   */
  readonly repeatInterrupted?: boolean | undefined;
  /**
   * The longest time that one run may take, in milliseconds. After that, its signal aborts, an error is logged, and its
   * lock is released even if the work goes on. Such a run is not repeated. By default there is no limit.
   */
  readonly maxRunMs?: number | undefined;
}

/** One run of a job, with the lock under which it runs. */
export interface Run extends Lock {
  /** The time for which the run was scheduled, or the beginning of its period, in milliseconds since 1970 UTC. */
  readonly due: number;
  /**
   * Number of due times without a run between the last run and this one. For a cron schedule, counting stops at about
   * 1,000.
   */
  readonly missed: number;
  /**
   * The run before this one, on whichever instance, or undefined if there was none. Its `outcome` tells whether it was
   * cut off.
   */
  readonly previous: EndedRun | undefined;
  /**
   * The due time of the latest run that has succeeded, or undefined if none has. A job that must skip nothing continues
   * from there.
   */
  readonly lastSucceededDue: number | undefined;
}

export interface Job {
  readonly schedule: Schedule;
  readonly work: (run: Run) => unknown;
  readonly repeatInterrupted: boolean;
  readonly maxRunMs: number;
  /** Logs that the servers are unreachable. */
  readonly outage: OutageLog;
}

export const EVERY_OPTIONS: OptionNames<EveryOptions> = {
  ...HOLDER_OPTIONS,
  repeatInterrupted: true,
  maxRunMs: true,
  signal: true,
};

const RETRY_MS = 200;
/** A job with at most this period does not poll another client's run, because it soon reads the record anyway. */
const SHORT_PERIOD_MS = 60_000;

/** Takes part in the schedule. Resolves once `locking.wait` has aborted and the last run has finished. */
export async function every(locking: Locking, request: LockRequest, job: Job): Promise<void> {
  try {
    await new Scheduler(locking, request, job).run();
  } catch (error) {
    if (!locking.wait.signal.aborted || !hasCode(error, "closed", "cancelled")) throw error;
  }
}

class Scheduler {
  private readonly locking: Locking;
  private readonly request: LockRequest;
  private readonly job: Job;
  /** Aborts when this client leaves the schedule. A run in progress may go on until `locking.stop` aborts too. */
  private readonly leaving: AbortSignal;
  /** The key of the record of the last run. */
  private readonly key: string;
  /** Separate logs for refusals of the job's record and of its lock, because one may work while the other does not. */
  private readonly refusals: Readonly<Record<"record" | "lock", OutageLog>>;
  private readonly clock: Clock;
  private readonly joinedAt: number;
  /**
   * The last run that this client knows of. We keep it in memory because restoring the cluster from a backup may bring
   * back an older record.
   */
  private last: JobRecord | undefined;
  /** Whether the job is in the list that `q.jobs` reads. */
  private listing: "missing" | "refused" | "done" = "missing";
  /** The due time of the run that this client is executing. */
  private runningDue: number | undefined;
  /** When an overdue run was last logged, on the clock of `performance.now`. */
  private warnedAt = -Infinity;

  constructor(locking: Locking, request: LockRequest, job: Job) {
    this.locking = locking;
    this.request = request;
    this.job = job;
    this.leaving = locking.wait.signal;
    this.clock = locking.clock;
    this.joinedAt = this.clock.now();
    this.key = recordKey(request.name);
    const outageLog = (): OutageLog => new OutageLog(locking.logger, `the job ${request.name}`);
    this.refusals = { record: outageLog(), lock: outageLog() };
  }

  async run(): Promise<never> {
    /** For how long the lock has been busy although no run is on record, as when somebody runs the job by hand. */
    let blockedMs = 0;
    for (let isFirst = true; ; isFirst = false) {
      this.leaving.throwIfAborted();
      const known = this.last?.id;
      await this.load(this.leaving);
      await this.list();
      const isRunning = isUnfinished(this.last);
      // A run that began after our last read is unlikely to be interrupted already, so we check that later.
      const hasWork = isRunning ? isFirst || this.last?.id === known || this.isDue : this.hasWork;
      const queues = !isRunning && blockedMs >= this.clock.queueAfterMs;
      const result = hasWork ? await this.attempt(queues) : "done";
      // A read alone does not end an outage, because a read-only database answers that too.
      if (result !== "failed") this.job.outage.succeeded();
      const retryMs = result === "busy" && !isRunning ? Math.max(RETRY_MS, blockedMs / 2) : 0;
      blockedMs = retryMs === 0 ? 0 : blockedMs + retryMs;
      if (result === "busy" && isRunning && this.isDue) this.warnOfOverdue(this.job.schedule.latest(this.clock.now()));
      if (retryMs > 0) await pause(retryMs, { signal: this.leaving }, this.clock.timers);
      else if (result !== "failed") await this.sleep();
    }
  }

  /**
   * Sleeps until the next due time, or until it is time to look whether another client's run has been interrupted or
   * returned.
   */
  private async sleep(): Promise<void> {
    const { clock, leaving: signal } = this;
    const { schedule } = this.job;
    const owed = firstDue(this.last, schedule);
    const isOverdue = isUnfinished(this.last) && owed <= clock.now();
    const due = isOverdue ? schedule.next(clock.now()) : owed;
    const periodMs = schedule.next(due) - due;
    let pollMs = this.pollMs(isOverdue, periodMs);
    const spreadMs = Math.random() * Math.min(clock.spreadMs, periodMs / 10);
    while (!signal.aborted && pollMs > 0 && due > clock.now()) {
      const leftMs = due - clock.now();
      const stepMs = Math.max(0, Math.min(leftMs, clock.maxPauseMs, pollMs));
      await pause(stepMs + (stepMs === leftMs ? spreadMs : 0), { signal }, clock.timers);
      pollMs -= stepMs;
    }
  }

  /** Returns after how many milliseconds to read the record again, if no due time comes first. */
  private pollMs(isOverdue: boolean, periodMs: number): number {
    const { last } = this;
    const ttlMs = 1000 * this.request.ttlSeconds;
    if (last?.state !== "claimed") return Infinity;
    // These runs have to begin soon after the lock is free.
    if (isOverdue || this.job.repeatInterrupted) return ttlMs / 3;
    if (periodMs <= SHORT_PERIOD_MS) return Infinity;
    // An instance that was taken for dead may still return its run, so look at growing intervals.
    return isUnfinished(last) ? ttlMs : Math.max(ttlMs, this.clock.now() - startedRun(last).startedAt);
  }

  /**
   * Takes the lock and does what is due. Resolves to `failed`, after a pause, if there is an outage or the lock was
   * lost.
   * @param queues - Whether to wait for a busy lock in its queue.
   */
  private async attempt(queues: boolean): Promise<"done" | "busy" | "failed"> {
    const done = new AbortController();
    void this.warnWhileOverdue(done.signal);
    try {
      const holder = await Holder.acquire(this.locking, { ...this.request, ifFree: !queues });
      this.locking.wait.isBusy = false;
      this.refusals.lock.succeeded();
      this.job.outage.succeeded();
      await holder?.run((lock) => this.takeTurn(lock, holder));
      return holder === undefined ? "busy" : "done";
    } catch (error) {
      this.locking.wait.isBusy = false;
      await this.pauseAfter(error, this.leaving, "lock");
      return "failed";
    } finally {
      done.abort();
    }
  }

  /** Does what is due, while this client holds the lock. An earlier holder may already have done it. */
  private async takeTurn(lock: Lock, holder: Holder): Promise<void> {
    const { schedule, repeatInterrupted } = this.job;
    await this.load(lock.signal);
    if (this.last !== undefined && isUnfinished(this.last)) {
      const { due, instance } = startedRun(this.last);
      await this.save(lock, withOutcome(this.last, "interrupted"));
      this.warnOfInterruption(due, `its instance ${instance && `"${instance}" `}has died or lost the lock`);
    }
    const repeated = repeatInterrupted && this.last?.state === "claimed" ? this.last : undefined;
    const history = { cron: schedule.cron, ended: this.last?.ended, succeededDue: this.last?.succeededDue };
    if (repeated === undefined && this.isNewSchedule) {
      // A new or changed schedule owes no run for the time before it was deployed. Record when it began, so that its
      // first run is made up even if all instances are down at that time.
      const due = Math.max(this.joinedAt, this.last?.due ?? 0);
      await this.save(lock, { due, missed: 0, state: "ended", ...history });
    }
    if (this.leaving.aborted || (repeated === undefined && !this.isDue)) return;
    const startedAt = this.clock.now();
    const { due, missed } = repeated ?? dueRun(this.last, schedule, startedAt);
    const own = { id: crypto.randomUUID(), startedAt, instance: this.request.value };
    // A repeated run keeps its schedule, so that a changed one is still noticed afterwards.
    const run: JobRecord = {
      due,
      missed,
      state: "claimed",
      ...history,
      ...own,
      ...(repeated && { cron: repeated.cron }),
    };
    try {
      await this.save(lock, run);
      // The clock may have been set back while the record was being saved, and no run may begin before it is due.
      while (due > this.clock.now() && !lock.signal.aborted) {
        await this.pauseTowards(due, { signal: lock.signal });
      }
      lock.signal.throwIfAborted();
      // The process may have been paused since the server accepted the record, and another client may be at work
      // already.
      if (!holder.isHeld()) throw lostLock(lock.name);
    } catch (error) {
      await this.amend(run, repeated ?? { ...run, state: "returned" });
      throw error;
    }
    const began = performance.now();
    const outcome = await this.execute(lock, run);
    await this.amend(run, withOutcome(run, outcome, Math.round(performance.now() - began)));
  }

  /** Runs the job until it ends or has reached its time limit. */
  private async execute(lock: Lock, record: JobRecord): Promise<EndedRun["outcome"]> {
    const { work, maxRunMs } = this.job;
    const { logger } = this.locking;
    const { due, missed, ended: previous, succeededDue: lastSucceededDue } = record;
    const facts = { job: lock.name, due };
    const subject = this.subject(due);
    const limit = new AbortController();
    const { signal } = anyOf(lock.signal, limit.signal);
    const runJob = async (): Promise<EndedRun["outcome"]> => {
      try {
        await work({ ...lock, signal, due, missed, previous, lastSucceededDue });
        return signal.aborted ? "interrupted" : "succeeded";
      } catch (err) {
        // A closing client refuses some calls, such as `lease`, before it aborts the run. That is no fault of the job.
        if (!signal.aborted && this.leaving.aborted && isClosedError(err)) {
          this.warnOfInterruption(due, messageOf(err));
          return "interrupted";
        }
        // The error must not end the schedule, because the next run may well succeed.
        if (!signal.aborted)
          logger.error({ err, ...facts }, `${subject} has thrown an error; it runs again when it is next due`);
        else if (!isAbortOf(signal, err))
          logger.warn({ err, ...facts }, `${subject} has thrown an error after its signal aborted`);
        return signal.aborted ? "interrupted" : "failed";
      }
    };
    // Log this at once, because work that ignores its signal may last until the process has exited.
    const onAbort = (): void => {
      const { reason } = lock.signal;
      this.warnOfInterruption(due, hasCode(reason, "lost") ? "its lock was lost" : messageOf(reason));
    };
    lock.signal.addEventListener("abort", onAbort);
    this.runningDue = due;
    const running = runJob();
    const hasEnded = await atMost(maxRunMs, running, this.clock.timers);
    lock.signal.removeEventListener("abort", onAbort);
    if (!hasEnded) {
      const err = new QuorateError("lost", `${subject} has not ended within its maxRunMs of ${maxRunMs} ms`);
      limit.abort(err);
      logger.error({ err, ...facts }, `${err.message}; it runs again when it is next due`);
      await atMost(this.request.lockDelayMs, running, this.clock.timers);
    }
    this.runningDue = undefined;
    return hasEnded ? running : "timedOut";
  }

  /**
   * Warns that the job is overdue if its next due time passes while this client is still running it, or still waiting
   * for its lock.
   */
  private async warnWhileOverdue(signal: AbortSignal): Promise<void> {
    const { clock } = this;
    const { schedule } = this.job;
    for (let due = schedule.next(clock.now()); !signal.aborted;) {
      if (clock.now() < due) {
        await this.pauseTowards(due, { signal, isBackground: true });
        continue;
      }
      // If the client neither runs the job nor has a place in the queue, there is an outage, which is logged elsewhere.
      if (this.runningDue !== undefined || this.locking.wait.isBusy) this.warnOfOverdue(due);
      due = schedule.next(clock.now());
    }
  }

  /** Pauses until a time, but no longer than the clock may go unchecked. */
  private pauseTowards(time: number, options: PauseOptions): Promise<void> {
    const { clock } = this;
    return pause(Math.max(0, Math.min(time - clock.now(), clock.maxPauseMs)), options, clock.timers);
  }

  /** Logs that a due time has passed without a run, at most once a minute. */
  private warnOfOverdue(due: number): void {
    if (performance.now() - this.warnedAt < REPEAT_MS) return;
    this.warnedAt = performance.now();
    const { name } = this.request;
    const reason =
      this.runningDue === undefined
        ? "its lock is not available: another client holds it, or PostgreSQL has just failed over"
        : `its run for ${new Date(this.runningDue).toISOString()} has not ended; the maxRunMs option limits a run`;
    this.locking.logger.warn({ job: name, due }, `the job ${name} is overdue, because ${reason}`);
  }

  private warnOfInterruption(due: number, reason: string): void {
    this.locking.logger.warn({ job: this.request.name, due }, `${this.subject(due)} was interrupted: ${reason}`);
  }

  private subject(due: number): string {
    return `the job ${this.request.name}, due at ${new Date(due).toISOString()},`;
  }

  /** Whether there is something to do under the lock, if no run is in progress. */
  private get hasWork(): boolean {
    return this.isDue || this.isNewSchedule || (this.job.repeatInterrupted && this.last?.state === "claimed");
  }

  private get isDue(): boolean {
    return firstDue(this.last, this.job.schedule) <= this.clock.now();
  }

  private get isNewSchedule(): boolean {
    const { cron } = this.job.schedule;
    return cron !== undefined && cron !== this.last?.cron;
  }

  private load(signal: AbortSignal): Promise<void> {
    return this.retry(signal, async () => {
      const [entry] = (await orAborted(this.locking.backend.read(this.key), signal)).entries;
      const stored = parseRecord(this.request.name, entry?.value);
      // If the record has vanished, the store was emptied or restored, and the list may lack the job too.
      if (stored === undefined && this.last !== undefined && this.listing === "done") this.listing = "missing";
      if (this.last === undefined || (stored !== undefined && stored.due >= this.last.due)) this.last = stored;
    });
  }

  /**
   * Enters the job in the list, unless it is there with this schedule. The job must run even if this user may not write
   * that key.
   */
  private async list(): Promise<void> {
    if (this.listing === "done") return;
    const { name } = this.request;
    const key = listKey(name);
    const entry: ListedJob = { version: 1, name, schedule: this.job.schedule.given, since: this.joinedAt };
    const enter = async (tx: Transaction): Promise<void> => {
      const text = JSON.stringify(entry);
      const beforeSince = text.slice(0, text.lastIndexOf(":"));
      if ((await tx.get(key))?.startsWith(beforeSince) !== true) tx.put(key, text);
    };
    try {
      await orAborted(new Writes(this.locking.backend).transact(enter), this.leaving);
      this.listing = "done";
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (error.code !== "refused" || this.listing === "refused") return;
      this.listing = "refused";
      const problem = `the job ${name} runs, but q.jobs does not list it until this client can write the key ${key}`;
      this.locking.logger.warn({ job: name }, `${problem}: ${error.summary}`);
    }
  }

  /**
   * Writes the record under the lock. The transaction reads the key first, which makes the write conditional. A delayed
   * attempt therefore cannot overwrite a later record.
   */
  private async save(lock: Lock, record: JobRecord): Promise<void> {
    await this.retry(lock.signal, () =>
      lock.txn(async (tx) => {
        await tx.get(this.key);
        tx.put(this.key, JSON.stringify(record));
      }),
    );
    this.last = record;
  }

  /** Records what has become of this client's own run, if that is still the last one on record. This needs no lock. */
  private async amend(run: JobRecord, record: JobRecord): Promise<void> {
    const { backend, stop } = this.locking;
    if (this.last === run) this.last = record;
    await this.retry(stop, () =>
      new Writes(backend).transact(async (tx) => {
        const stored = parseRecord(this.request.name, await tx.get(this.key));
        if (stored?.id === run.id) tx.put(this.key, JSON.stringify(record));
      }),
    );
  }

  /** Makes a call, and retries it after outages, conflicts and refusals, until `signal` aborts. */
  private async retry(signal: AbortSignal, call: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        await call();
        return this.refusals.record.succeeded();
      } catch (error) {
        await this.pauseAfter(error, signal, "record");
      }
      signal.throwIfAborted();
    }
  }

  /**
   * Logs an outage or a refusal, and pauses before the next attempt. Neither may end the schedule, because all
   * instances meet the same problem, and nobody would be left once it is solved.
   * @throws the error, unless it is one of those, a conflict over the record, or the loss of the lock.
   */
  private async pauseAfter(error: unknown, signal: AbortSignal, subject: "record" | "lock"): Promise<void> {
    if (!(error instanceof QuorateError) || error instanceof NoCluster) throw error;
    if (error.code === "refused") this.refusals[subject].failed(error);
    else if (error.code === "unavailable") this.job.outage.failed(error);
    else if (error.code !== (subject === "lock" ? "lost" : "conflict")) throw error;
    await pause(error.code === "refused" ? REFUSED_MS : RETRY_MS, { signal });
  }
}

/** Whether an error, or its cause, says that a call was refused because of `close`. */
function isClosedError(error: unknown): boolean {
  return hasCode(error, "closed") || (isError(error) && hasCode(error.cause, "closed"));
}
