/** Executes one run of a job, and reports what becomes of it. */

import { atMost, hasCode, measure, QuorateError } from "@quorate/calls";
import { isError, messageOf } from "@quorate/kernel";

import type { Lock } from "../lock.ts";
import { JOB_LATENESS, JOB_RUNS, JOBS_MISSED } from "../metrics.ts";
import { isAbortOf } from "../outage-log.ts";
import { anyOf } from "../signals.ts";
import { type EndedRun, type JobRecord, type RunResult, startedRun } from "./record.ts";
import type { Scheduler } from "./scheduler.ts";

/** The longest error message that a record keeps, in characters. */
const MAX_MESSAGE = 500;

/** Runs a job until it ends or has reached its time limit. */
export async function execute(scheduler: Scheduler, lock: Lock, record: JobRecord): Promise<RunResult> {
  const { work, maxRunMs, request } = scheduler;
  const { logger, clock, wait } = scheduler.locking;
  const { missed, ended: previous, succeededDue: lastSucceededDue } = record;
  const { due } = startedRun(record);
  const [facts, subject] = [{ job: lock.name, due }, subjectOf(lock.name, due)];
  const limit = new AbortController();
  const { signal } = anyOf(lock.signal, limit.signal);
  const runJob = async (): Promise<RunResult> => {
    try {
      await work({ ...lock, signal, due, missed, previous, lastSucceededDue });
      return { outcome: signal.aborted ? "interrupted" : "succeeded" };
    } catch (err) {
      // A closing client refuses some calls, such as `lease`, before it aborts the run. That is no fault of the job.
      if (!signal.aborted && wait.signal.aborted && isClosedError(err)) {
        warnOfInterruption(scheduler, lock.name, due, messageOf(err));
        return { outcome: "interrupted" };
      }
      if (signal.aborted) {
        if (!isAbortOf(signal, err))
          logger.warn({ err, ...facts }, `${subject} has thrown an error after its signal aborted`);
        return { outcome: "interrupted" };
      }
      // The error must not end the schedule, because the next run may well succeed.
      logger.error({ err, ...facts }, `${subject} has thrown an error; it runs again when it is next due`);
      return { outcome: "failed", error: messageOf(err).slice(0, MAX_MESSAGE) };
    }
  };
  // Log this at once, because work that ignores its signal may last until the process has exited.
  const onAbort = (): void => {
    const { reason } = lock.signal;
    warnOfInterruption(scheduler, lock.name, due, hasCode(reason, "lost") ? "its lock was lost" : messageOf(reason));
  };
  lock.signal.addEventListener("abort", onAbort);
  measure(JOB_LATENESS, (clock.now() - due) / 1000, scheduler.attributes);
  if (missed > 0) measure(JOBS_MISSED, missed, scheduler.attributes);
  const began = performance.now();
  const running = runJob();
  const hasEnded = await atMost(maxRunMs, running, clock.timers);
  lock.signal.removeEventListener("abort", onAbort);
  if (!hasEnded) {
    const err = new QuorateError("lost", `${subject} has not ended within its maxRunMs of ${maxRunMs} ms`);
    limit.abort(err);
    logger.error({ err, ...facts }, `${err.message}; it runs again when it is next due`);
    await atMost(request.lockDelayMs, running, clock.timers);
  }
  const result: RunResult = hasEnded ? await running : { outcome: "timedOut" };
  countRun(scheduler, result.outcome);
  return { ...result, durationMs: Math.round(performance.now() - began) };
}

export function countRun({ attributes }: Scheduler, outcome: EndedRun["outcome"]): void {
  measure(JOB_RUNS, 1, { ...attributes, "quorate.job.outcome": outcome });
}

export function warnOfInterruption({ locking }: Scheduler, name: string, due: number, reason: string): void {
  locking.logger.warn({ job: name, due }, `${subjectOf(name, due)} was interrupted: ${reason}`);
}

export function subjectOf(name: string, due: number): string {
  return `the job ${name}, due at ${new Date(due).toISOString()},`;
}

/** Whether an error, or its cause, says that a call was refused because of `close`. */
function isClosedError(error: unknown): boolean {
  return hasCode(error, "closed") || (isError(error) && hasCode(error.cause, "closed"));
}
