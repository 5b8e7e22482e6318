/**
 * The record of a scheduled job's last run, which is stored as JSON (keys.ts). It decides which due times are still
 * owed, and shows how the runs have ended. Instances of different releases share it, so fields may only be added. This
 * file also loads in a browser.
 */

import { QuorateError } from "@quorate/calls";

/** A run of a job that has begun. Times are in milliseconds since 1970 UTC. */
export interface StartedRun {
  /** The time for which the run was scheduled. */
  readonly due: number;
  /** When the run began, on its instance's clock. */
  readonly startedAt: number;
  /** The `value` option of the instance, which by default names its host and process, as in `web-1 pid 4242`. */
  readonly instance: string;
}

/** A run of a job that is over. */
export interface EndedRun extends StartedRun {
  /**
   * - `succeeded`: the function has returned.
   * - `failed`: it has thrown an error.
   * - `timedOut`: it has reached its `maxRunMs`.
   * - `interrupted`: its process died, or its signal aborted, before it had returned, or it has thrown because its
   *   client was closing. It may have done any part of its work, or all.
   */
  readonly outcome: "succeeded" | "failed" | "timedOut" | "interrupted";
  /** How long the run took. It is missing if the instance could not record the end. */
  readonly durationMs?: number | undefined;
  /** The message of the error with which the run has `failed`, up to 500 characters. */
  readonly error?: string | undefined;
}

/** How a run has ended. */
export type RunResult = Omit<EndedRun, keyof StartedRun>;

/** `due` is the latest due time that was claimed. Until there is one, it is the time at which the schedule began. */
export interface JobRecord extends Partial<StartedRun> {
  /**
   * The version of the format, which is 1 if it is missing. A release that changes the meaning of a field must raise
   * it.
   */
  readonly version?: number;
  readonly due: number;
  readonly missed: number;
  /** A run that is still `claimed` under a later holder was interrupted. One that is `returned` has never begun. */
  readonly state: "claimed" | "ended" | "returned";
  /**
   * Whether the interruption of a `claimed` run has been reported. It is no state of its own, because the run may still
   * be repeated.
   */
  readonly isInterrupted?: boolean | undefined;
  /** A random id, by which a client recognises its own record. */
  readonly id?: string;
  /** The cron schedule that the record belongs to, or undefined for a period. */
  readonly cron?: string | undefined;
  /** The latest run that is over. Each record passes it on until its own run has ended. */
  readonly ended?: EndedRun | undefined;
  /** The due time of the latest scheduled run that has succeeded. */
  readonly succeededDue?: number | undefined;
  /** The latest trigger for which a run was claimed. */
  readonly triggeredAt?: number | undefined;
  /** Whether the run is only for that trigger, and not for `due`. */
  readonly isTriggered?: boolean | undefined;
  /** Since when no old instance has written the record's earlier key, while that exists (earlier-keys.ts). */
  readonly mirroredSince?: number | undefined;
}

/** What an error says about a key whose format has a version that this release does not know. */
export const LATER_RELEASE = "was written by a later release: upgrade Quorate on this instance";

/** Whether the record shows a run in progress. Only the job's lock tells whether its instance is still alive. */
export function isUnfinished(record: JobRecord | undefined): boolean {
  return record?.state === "claimed" && record.isInterrupted !== true;
}

/** Returns the run of a `claimed` record. An earlier release has recorded neither its start nor its instance. */
export function startedRun(record: JobRecord): StartedRun {
  const due = record.isTriggered === true ? record.triggeredAt! : record.due;
  return { due, startedAt: record.startedAt ?? due, instance: record.instance ?? "" };
}

/** Returns a `claimed` record after its run has ended. */
export function withOutcome(record: JobRecord, result: RunResult): JobRecord {
  const ended = { ...startedRun(record), ...result };
  if (result.outcome === "interrupted") return { ...record, ended, isInterrupted: true };
  const advances = result.outcome === "succeeded" && record.isTriggered !== true;
  return { ...record, ended, state: "ended", succeededDue: advances ? record.due : record.succeededDue };
}

/** Returns a `claimed` record whose run has never begun, so that its due time and its trigger are owed again. */
export function returned(record: JobRecord, before: JobRecord | undefined): JobRecord {
  // An extra run has counted `due` itself among the missed due times, if that was owed.
  const missed = record.missed - Number(record.isTriggered === true);
  const state = missed < 0 ? "ended" : "returned";
  return { ...record, state, missed: Math.max(0, missed), triggeredAt: before?.triggeredAt, isTriggered: undefined };
}

/**
 * Reads a record. A later release may add fields to it, so only the fields that decide the schedule are checked.
 * @throws QuorateError `refused` if the text is no record of this format.
 */
export function parseRecord(key: string, text: string | undefined): JobRecord | undefined {
  if (text === undefined) return undefined;
  let problem = "does not contain the record of a scheduled run: delete it";
  try {
    const run: JobRecord = JSON.parse(text);
    const hasFields =
      Number.isSafeInteger(run.due) && Number.isSafeInteger(run.missed) && typeof run.state === "string";
    // Do not advise deleting such a record, because the upgraded instances could then repeat a run.
    if ((run.version ?? 1) !== 1) problem = LATER_RELEASE;
    else if (hasFields) return run;
  } catch {
    // The text is not a JSON object, which is reported like any other wrong value.
  }
  throw new QuorateError("refused", `${key} ${problem}`);
}
