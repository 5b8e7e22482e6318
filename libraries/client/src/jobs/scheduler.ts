/** What the jobs of one call share. That call is `every` with its one job, or `run` with a part of a group. */

import { setMaxListeners } from "node:events";

import { type Attributes, checkTimeout, hasCode, pause, QuorateError } from "@quorate/calls";
import { checkFlag, type OptionNames } from "@quorate/kernel";

import { NoCluster } from "../addresses.ts";
import type { LockRequest } from "../backend.ts";
import { REFUSED_MS } from "../lead.ts";
import { HOLDER_OPTIONS, type Lock, type Locking, type LockOptions } from "../lock.ts";
import type { OutageLog } from "../outage-log.ts";
import { orAborted } from "../signals.ts";
import type { Alarms } from "./alarms.ts";
import type { EndedRun } from "./record.ts";
import type { Slots } from "./slots.ts";

/** One run of a job, with the lock under which it runs. */
export interface Run extends Lock {
  /**
   * The time for which the run was scheduled, or the beginning of its period, in milliseconds since 1970 UTC. For an
   * extra run, it is the time of the trigger.
   */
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
   * The due time of the latest scheduled run that has succeeded, or undefined if none has. A job that must skip nothing
   * continues from there.
   */
  readonly lastSucceededDue: number | undefined;
}

export interface EveryOptions extends Omit<LockOptions, "shared" | "signal" | "timeoutMs"> {
  /** Aborting this signal takes this client out of the schedule, and aborts the signals of its current runs. */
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

export const EVERY_OPTIONS: OptionNames<EveryOptions> = {
  ...HOLDER_OPTIONS,
  repeatInterrupted: true,
  maxRunMs: true,
  signal: true,
};

/** What all jobs of a client share. */
export interface JobContext {
  readonly alarms: Alarms;
  /** Limits the jobs that read at once, so that thousands of them leave room for the application's calls. */
  readonly reads: Slots;
}

export interface SchedulerOptions extends JobContext, Pick<EveryOptions, "repeatInterrupted" | "maxRunMs"> {
  readonly work: (run: Run) => unknown;
  /** Limits the runs at once. */
  readonly slots: Slots;
}

/** How many jobs of a client read at once. */
export const READS_AT_ONCE = 250;
export const RETRY_MS = 200;

export class Scheduler {
  /** `wait` aborts when this client leaves the schedule. A run in progress may go on until `stop` aborts too. */
  readonly locking: Locking;
  /** The options of the jobs' locks. Its name is that of the job or the group. */
  readonly request: LockRequest;
  readonly work: (run: Run) => unknown;
  readonly repeatInterrupted: boolean;
  readonly maxRunMs: number;
  readonly alarms: Alarms;
  readonly slots: Slots;
  readonly attributes: Attributes;
  /** Separate logs for refusals of the records and of the locks, because one may work while the other does not. */
  readonly refusals: Readonly<Record<"record" | "lock", OutageLog>>;
  /** The number of runs whose function is at work. */
  running = 0;
  private readonly reads: Slots;
  private readonly tasks = new Set<Promise<void>>();
  /** Rejects if a job meets an error that is no outage. */
  private readonly failure = Promise.withResolvers<never>();

  /** @throws TypeError or RangeError for a wrong option. */
  constructor(locking: Locking, request: LockRequest, options: SchedulerOptions) {
    const { repeatInterrupted = false, maxRunMs = Infinity } = options;
    checkFlag("repeatInterrupted", repeatInterrupted);
    checkTimeout(maxRunMs, "maxRunMs");
    this.locking = locking;
    this.request = request;
    this.work = options.work;
    this.repeatInterrupted = repeatInterrupted;
    this.maxRunMs = maxRunMs;
    this.alarms = options.alarms;
    this.slots = options.slots;
    this.reads = options.reads;
    this.attributes = { "quorate.job.name": request.name };
    const log = (): OutageLog => locking.outageLog.of(`the job ${request.name}`);
    this.refusals = { record: log(), lock: log() };
    setMaxListeners(0, locking.wait.signal, locking.stop);
  }

  /** Keeps track of a job's activity, so that {@link until} can wait for it. */
  track(task: Promise<void>): void {
    const tracked = task.catch((error: unknown) => {
      if (!this.locking.wait.signal.aborted || !hasCode(error, "closed", "cancelled")) this.failure.reject(error);
    });
    this.tasks.add(tracked);
    void tracked.then(() => this.tasks.delete(tracked));
  }

  /** Resolves when the client has left the schedule, and its last runs have ended. */
  async until(left: Promise<unknown>): Promise<void> {
    const finish = async (): Promise<void> => {
      await left;
      while (this.tasks.size > 0) await Promise.all(this.tasks);
    };
    await Promise.race([this.failure.promise, finish()]);
  }

  /** Makes a call that reads, when its turn has come, and stops waiting for it when `signal` aborts. */
  read<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
    const unlessAborted = async (): Promise<T> => {
      signal.throwIfAborted();
      return call();
    };
    return orAborted(this.reads.run(unlessAborted), signal);
  }

  /** Makes a call, and retries it after outages and refusals, until `signal` aborts. */
  async retry<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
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
  async pauseAfter(error: unknown, signal: AbortSignal, subject: "record" | "lock"): Promise<void> {
    if (!(error instanceof QuorateError) || error instanceof NoCluster) throw error;
    if (hasCode(error, "refused", "unavailable")) this.refusals[subject].failed(error);
    else if (error.code !== (subject === "lock" ? "lost" : "conflict")) throw error;
    await pause(error.code === "refused" ? REFUSED_MS : RETRY_MS, { signal });
  }
}
