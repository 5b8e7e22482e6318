/**
 * A distributed cron job, which runs once for each due time on one of several clients.
 *
 * Each client sleeps until a run is due, and then asks for the job's lock. The holder looks at the record of the last run, records
 * the new run, runs the job and releases the lock. Those who get the lock after it find the record, and go back to sleep. No due
 * time therefore runs twice, even if clocks differ. The waiting clients are also the ones who notice an interrupted run.
 *
 * A client may lose the lock after recording a run and before starting it, for example because the cluster was slow. Only that
 * client knows that the run never began, so it returns the run to the next holder.
 */

import { atMost, hasCode, pause, QuorateError } from "@quorate/calls";
import type { OptionNames } from "@quorate/kernel";

import { NoCluster } from "./addresses.ts";
import type { Clock } from "./clock.ts";
import { lead, REFUSED_MS } from "./lead.ts";
import { type Holder, HOLDER_OPTIONS, type Lock, type Locking, type LockOptions } from "./lock.ts";
import type { Schedule } from "./schedule.ts";
import type { LockRequest } from "./service.ts";
import { anyOf, orAborted } from "./signals.ts";
import { isAbortOf, REPEAT_MS, Trouble } from "./trouble.ts";
import { lostLock } from "./validity.ts";
import { Writes } from "./writes.ts";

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
   * The longest time that one run may take, in milliseconds. After that, its signal aborts, an error is logged, and its lock is
   * released even if the work goes on. Such a run is not repeated. By default there is no limit.
   */
  readonly maxRunMs?: number | undefined;
}

/** One run of a job, with the lock under which it runs. */
export interface Run extends Lock {
  /** The time for which the run was scheduled, or the beginning of its period, in milliseconds since 1970 UTC. */
  readonly due: number;
  /** Number of due times without a run between the last run and this one. For a cron schedule, counting stops at about 1,000. */
  readonly missed: number;
}

export interface Job {
  readonly schedule: Schedule;
  readonly work: (run: Run) => unknown;
  readonly repeatInterrupted: boolean;
  readonly maxRunMs: number;
}

/** The record of the last run. Until a cron schedule has had a run, `due` is the time at which the schedule began. */
interface LastRun {
  /** The version of the format, which is 1 if it is missing. A release that changes the meaning of a field must raise it. */
  readonly version?: number;
  readonly due: number;
  readonly missed: number;
  /** A run that is still `claimed` under a later holder was interrupted. One that is `returned` has never begun. */
  readonly state: "claimed" | "ended" | "returned";
  /** A random id, by which a client recognises its own record. */
  readonly id?: string;
  /** The cron schedule that the record belongs to, or undefined for a period. */
  readonly cron?: string | undefined;
}

export const EVERY_OPTIONS: OptionNames<EveryOptions> = {
  ...HOLDER_OPTIONS,
  repeatInterrupted: true,
  maxRunMs: true,
  signal: true,
};

const RETRY_MS = 200;

/** Takes part in the schedule. Resolves once `locking.stop` has aborted and the last run has finished. */
export async function every(locking: Locking, request: LockRequest, job: Job): Promise<void> {
  try {
    await new Scheduler(locking, request, job).run();
  } catch (error) {
    if (!isAbortOf(locking.stop, error)) throw error;
  }
}

class Scheduler {
  private readonly locking: Locking;
  private readonly request: LockRequest;
  private readonly job: Job;
  /** The key of the record of the last run. */
  private readonly key: string;
  private readonly refusals: Trouble;
  private readonly clock: Clock;
  private readonly joinedAt: number;
  /**
   * The last run that this client knows of. We keep it in memory because restoring the cluster from a backup may bring
   * back an older record.
   */
  private last: LastRun | undefined;
  /** The due time of a run that this client has found interrupted, and will not repeat. */
  private interruptedDue: number | undefined;
  /** The due time of the run that this client is executing. */
  private runningDue: number | undefined;
  /** When an overdue run was last logged, on the clock of `performance.now`. */
  private warnedAt = -Infinity;

  constructor(locking: Locking, request: LockRequest, job: Job) {
    this.locking = locking;
    this.request = request;
    this.job = job;
    this.clock = locking.clock;
    this.joinedAt = this.clock.now();
    this.key = `${request.name}.schedule/last-run`;
    this.refusals = new Trouble(locking.logger, `the job ${request.name}`);
  }

  async run(): Promise<never> {
    for (;;) {
      await this.sleep();
      const done = new AbortController();
      void this.warnWhileOverdue(done.signal);
      try {
        // `lead` waits for the lock through outages and refusals, and asks again if the lock is lost.
        await lead(this.locking, this.request, (lock, holder) => this.takeTurn(lock, holder));
      } finally {
        done.abort();
      }
    }
  }

  /** Sleeps until the record shows that there is something to do under the lock. */
  private async sleep(): Promise<void> {
    const { stop: signal } = this.locking;
    const { schedule } = this.job;
    const share = Math.random();
    for (let pauses = 0; ; pauses++) {
      signal.throwIfAborted();
      // A former holder may still return its run, so look at its record at growing intervals.
      const mayReturn = this.last?.state === "claimed" && Number.isInteger(Math.log2(pauses));
      if (pauses === 0 || mayReturn || this.isDue) {
        await this.load(signal);
        const isRunning = this.last?.state === "claimed" && this.last.due !== this.interruptedDue;
        if (isRunning || this.isDue || this.isNewSchedule) return;
      }
      const due = firstDue(this.last, schedule);
      const leftMs = due - this.clock.now();
      const spreadMs =
        leftMs > this.clock.mostPauseMs ? 0 : share * Math.min(this.clock.spreadMs, (schedule.next(due) - due) / 10);
      await pause(Math.max(0, Math.min(leftMs, this.clock.mostPauseMs)) + spreadMs, { signal }, this.clock.timers);
    }
  }

  /** Does what is due, while this client holds the lock. Often an earlier holder has already done it. */
  private async takeTurn(lock: Lock, holder: Holder): Promise<void> {
    const { schedule, repeatInterrupted } = this.job;
    this.locking.wait.isBusy = false;
    await this.load(lock.signal);
    const interrupted = this.last?.state === "claimed" ? this.last : undefined;
    const repeated = repeatInterrupted ? interrupted : undefined;
    if (repeated === undefined) {
      this.interruptedDue = interrupted?.due;
      if (this.isNewSchedule) {
        // A new or changed schedule owes no run for the time before it was deployed. Record when it began, so that its
        // first run is made up even if all instances are down at that time.
        const due = Math.max(this.joinedAt, this.last?.due ?? 0);
        await this.save(lock, { due, missed: 0, state: "ended", cron: schedule.cron });
      }
      if (!this.isDue) return;
    }
    const run = repeated ?? claim(this.last, schedule, this.clock.now());
    try {
      if (repeated === undefined) await this.save(lock, run);
      // The clock may have been set back while the record was being saved, and no run may begin before it is due.
      while (run.due > this.clock.now() && !lock.signal.aborted) {
        await pause(
          Math.min(run.due - this.clock.now(), this.clock.mostPauseMs),
          { signal: lock.signal },
          this.clock.timers,
        );
      }
      lock.signal.throwIfAborted();
      // The process may have been paused since the server accepted the record, and another client may be at work already.
      if (!holder.isHeld()) throw lostLock(lock.name);
    } catch (error) {
      if (repeated === undefined) await this.giveBack(run);
      throw error;
    }
    await this.execute(lock, run);
    if (!lock.signal.aborted) await this.save(lock, { ...run, state: "ended" });
  }

  /** Runs the job until it ends or has reached its time limit. */
  private async execute(lock: Lock, { due, missed }: LastRun): Promise<void> {
    const { work, maxRunMs } = this.job;
    const { logger } = this.locking;
    const facts = { job: lock.name, due };
    const subject = `the job ${lock.name}, due at ${new Date(due).toISOString()},`;
    const limit = new AbortController();
    const { signal } = anyOf(lock.signal, limit.signal);
    const runJob = async (): Promise<void> => {
      try {
        await work({ ...lock, signal, due, missed });
      } catch (err) {
        // The error must not end the schedule, because the next run may well succeed.
        if (isAbortOf(signal, err)) return;
        if (signal.aborted) logger.warn({ err, ...facts }, `${subject} was interrupted and has thrown an error`);
        else logger.error({ err, ...facts }, `${subject} has thrown an error; it runs again when it is next due`);
      }
    };
    this.runningDue = due;
    const running = runJob();
    if (!(await atMost(maxRunMs, running, this.clock.timers))) {
      const err = new QuorateError("lost", `${subject} has not ended within its maxRunMs of ${maxRunMs} ms`);
      limit.abort(err);
      logger.error({ err, ...facts }, `${err.message}; it runs again when it is next due`);
      await atMost(this.request.lockDelayMs, running, this.clock.timers);
    }
    this.runningDue = undefined;
  }

  /** Logs each further due time that passes while this client runs the job or waits for its lock, at most once a minute. */
  private async warnWhileOverdue(signal: AbortSignal): Promise<void> {
    const { logger, wait } = this.locking;
    const { schedule } = this.job;
    const { name } = this.request;
    for (let due = schedule.next(this.clock.now()); !signal.aborted;) {
      if (this.clock.now() < due) {
        await pause(
          Math.min(due - this.clock.now(), this.clock.mostPauseMs),
          { signal, isBackground: true },
          this.clock.timers,
        );
        continue;
      }
      const { runningDue } = this;
      // If the client neither runs the job nor has a place in the queue, there is an outage, which is logged elsewhere.
      if ((runningDue !== undefined || wait.isBusy) && performance.now() - this.warnedAt >= REPEAT_MS) {
        this.warnedAt = performance.now();
        const reason =
          runningDue === undefined
            ? "this client is still waiting for its lock"
            : `its run for ${new Date(runningDue).toISOString()} has not ended; the maxRunMs option limits a run`;
        logger.warn({ job: name, due }, `the job ${name} is overdue, because ${reason}`);
      }
      due = schedule.next(this.clock.now());
    }
  }

  private get isDue(): boolean {
    return firstDue(this.last, this.job.schedule) <= this.clock.now();
  }

  private get isNewSchedule(): boolean {
    const { cron } = this.job.schedule;
    return cron !== undefined && cron !== this.last?.cron;
  }

  private load(signal: AbortSignal): Promise<void> {
    return this.persist(signal, async () => {
      const [entry] = (await orAborted(this.locking.service.read(this.key), signal)).entries;
      const stored = parse(this.key, entry?.value);
      if (this.last === undefined || (stored !== undefined && stored.due >= this.last.due)) this.last = stored;
    });
  }

  /**
   * Records a run. The transaction reads the key first, which makes the write conditional. A delayed attempt therefore cannot
   * overwrite a later record.
   */
  private async save(lock: Lock, run: LastRun): Promise<void> {
    await this.persist(lock.signal, () =>
      lock.txn(async (tx) => {
        await tx.get(this.key);
        tx.put(this.key, JSON.stringify(run));
      }),
    );
    this.last = run;
  }

  /** Marks a run as one that has never begun, if it is still the last one on record. This needs no lock. */
  private giveBack(run: LastRun): Promise<void> {
    const { service, stop } = this.locking;
    return this.persist(stop, () =>
      new Writes(service).transact(async (tx) => {
        const isLast = (await tx.get(this.key)) === JSON.stringify(run);
        if (isLast) tx.put(this.key, JSON.stringify({ ...run, state: "returned" }));
      }),
    );
  }

  /** Retries a call after outages, conflicts and refusals, until `signal` aborts. */
  private async persist(signal: AbortSignal, call: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        await call();
        return this.refusals.succeeded();
      } catch (error) {
        const isRefused = error instanceof QuorateError && error.code === "refused";
        if (isRefused) this.refusals.failed(error);
        else if (!hasCode(error, "unavailable", "conflict") || error instanceof NoCluster) throw error;
        await pause(isRefused ? REFUSED_MS : RETRY_MS, { signal });
      }
      signal.throwIfAborted();
    }
  }
}

/** Returns the first due time that has had no run. */
function firstDue(last: LastRun | undefined, schedule: Schedule): number {
  if (last === undefined) return 0;
  return last.state === "returned" ? last.due : schedule.next(last.due);
}

/** Returns the record of the run that is due now. If several due times have passed, it is the latest. */
function claim(last: LastRun | undefined, schedule: Schedule, now: number): LastRun {
  const due = Math.max(firstDue(last, schedule), schedule.latest(now));
  const between = last === undefined || last.due === due ? 0 : schedule.countBetween(last.due, due);
  // A returned run was to report the due times that were missed before it. It is missed itself if a later one is due by now.
  const owed = last?.state === "returned" ? last.missed + Number(last.due < due) : 0;
  return { due, missed: between + owed, state: "claimed", id: crypto.randomUUID(), cron: schedule.cron };
}

/** Reads a record. A later release may add fields to it, so only the fields that this release uses are checked. */
function parse(key: string, text: string | undefined): LastRun | undefined {
  if (text === undefined) return undefined;
  let problem = "does not contain the record of a scheduled run: delete it";
  try {
    const run: LastRun = JSON.parse(text);
    const hasFields =
      Number.isSafeInteger(run.due) && Number.isSafeInteger(run.missed) && typeof run.state === "string";
    // Do not advise deleting such a record, because the upgraded instances could then repeat a run.
    if ((run.version ?? 1) !== 1) problem = "was written by a later release: upgrade Quorate on this instance";
    else if (hasFields) return run;
  } catch {
    // The text is not a JSON object, which is reported like any other wrong value.
  }
  throw new QuorateError("refused", `${key} ${problem}`);
}
