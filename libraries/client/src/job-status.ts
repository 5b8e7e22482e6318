/**
 * Describes scheduled jobs for people and health checks. The client and a cluster's status page both use this file, so
 * it must load in a browser.
 *
 * The records of the jobs have no common prefix, and do not say when a job is next due. So each instance also enters
 * its jobs in a list when it starts. The instance that started last has the newest schedule, whichever instance wrote
 * the last record.
 */

import { QuorateError } from "@quorate/calls";

import {
  type EndedRun,
  firstDue,
  isUnfinished,
  type JobRecord,
  LATER_RELEASE,
  parseRecord,
  recordKey,
  type StartedRun,
  startedRun,
  withOutcome,
} from "./job-record.ts";
import { type CronSchedule, readSchedule } from "./schedule.ts";

export { queueKey } from "./lock-keys.ts";

/** A scheduled job. Times are in milliseconds since 1970 UTC. */
export interface JobStatus {
  readonly name: string;
  /** The period in milliseconds or the cron schedule, as the instance that started last has it. */
  readonly schedule: number | CronSchedule;
  /** The first due time that has had no run. If it lies more than a moment in the past, the job is overdue. */
  readonly nextDue: number;
  /** The run that is in progress, if there is one. If its process dies, it is shown until its lock has expired. */
  readonly running: StartedRun | undefined;
  /** The latest run that is over, if there has been one. */
  readonly lastRun: EndedRun | undefined;
  /** The due time of the latest run that has succeeded, if one has. */
  readonly lastSucceededDue: number | undefined;
}

/** A job's entry in the list, which is stored as JSON. */
export interface ListedJob extends Pick<JobStatus, "name" | "schedule"> {
  /**
   * The version of the format, which is 1 if it is missing. A later release may add fields, and raises this if it
   * changes the meaning of one.
   */
  readonly version?: number;
  /** When the first instance with this schedule started. */
  readonly since: number;
}

export interface JobSource {
  readonly get: (key: string) => Promise<string | undefined>;
  /** Whether anybody holds the lock with this name. */
  readonly isHeld: (name: string) => Promise<boolean>;
}

/** Returns the key of a job's entry in the list. For the beginning of a name, it returns the prefix of such keys. */
export function listKey(name: string): string {
  // Half of a surrogate pair cannot be encoded. Keys store it as the replacement character too.
  return `quorate.jobs/${encodeURIComponent(name.replaceAll(/\p{Surrogate}/gu, "\ufffd"))}`;
}

/**
 * Describes the job that an entry of the list names.
 * @throws QuorateError `refused` if the entry or the job's record is damaged or has a later format, or an error of
 *   `source`.
 */
export async function jobStatus(key: string, entry: string, source: JobSource): Promise<JobStatus> {
  const { name, schedule, since, times } = await parseEntry(key, entry);
  const record = await currentRecord(name, source);
  // A new or changed cron schedule owes no run for the time before it was deployed, whereas a period is due at once.
  const isNewCron = times.cron !== undefined && times.cron !== record?.cron;
  const owed = record === undefined ? times.latest(since) : firstDue(record, times);
  return {
    name,
    schedule,
    nextDue: isNewCron ? times.next(Math.max(since, record?.due ?? 0)) : owed,
    running: record !== undefined && isUnfinished(record) ? startedRun(record) : undefined,
    lastRun: record?.ended,
    lastSucceededDue: record?.succeededDue,
  };
}

/** Returns a schedule as a short text, such as `every 90 s` or `0 4 * * * (Europe/Berlin)`. */
export function scheduleText(schedule: JobStatus["schedule"]): string {
  if (typeof schedule === "object") return `${schedule.cron} (${schedule.timeZone})`;
  const units = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1 };
  const [unit, ms] = Object.entries(units).find(([, each]) => schedule % each === 0)!;
  return `every ${schedule / ms} ${unit}`;
}

async function parseEntry(key: string, entry: string) {
  let problem = "does not describe a scheduled job: delete it";
  try {
    const job: ListedJob = JSON.parse(entry);
    if ((job.version ?? 1) !== 1) problem = LATER_RELEASE;
    else if (key === listKey(job.name) && Number.isFinite(job.since))
      return { ...job, times: await readSchedule(job.schedule) };
  } catch {
    // Whatever else is wrong with the entry, the remedy is the same.
  }
  throw new QuorateError("refused", `${key} ${problem}`);
}

/**
 * Reads a job's record, and marks a run whose instance has died. Otherwise that would go unnoticed while no instance is
 * running.
 */
async function currentRecord(name: string, { get, isHeld }: JobSource): Promise<JobRecord | undefined> {
  const before = parseRecord(name, await get(recordKey(name)));
  if (!isUnfinished(before) || (await isHeld(name))) return before;
  // The run may have ended between the two reads.
  const after = parseRecord(name, await get(recordKey(name)));
  return after !== undefined && isUnfinished(after) && after.id === before?.id
    ? withOutcome(after, "interrupted")
    : after;
}
