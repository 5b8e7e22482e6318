/**
 * Describes scheduled jobs for people and health checks. The client and a cluster's status page both use this file, so
 * it must load in a browser.
 */

import { parseDefinition } from "./definition.ts";
import { nextDue } from "./due.ts";
import { EARLIER_LIST, earlierRecordKey, latestRecord } from "./earlier-keys.ts";
import { DEFINITIONS, isStored, jobPath, RUNS } from "./keys.ts";
import {
  type EndedRun,
  isUnfinished,
  type JobRecord,
  parseRecord,
  type StartedRun,
  startedRun,
  withOutcome,
} from "./record.ts";
import { type CronSchedule, loadCron } from "./schedule.ts";
import { Steps } from "./steps.ts";

export { queueKey } from "../lock-keys.ts";
export { EARLIER_LIST } from "./earlier-keys.ts";
export { DEFINITIONS } from "./keys.ts";

/** A scheduled job. Times are in milliseconds since 1970 UTC. */
export interface JobStatus {
  /** The name that `every` was given, or `GROUP/KEY` for a stored schedule. */
  readonly name: string;
  /** The period in milliseconds or the cron schedule. For `every`, it is that of the instance that started last. */
  readonly schedule: number | CronSchedule;
  readonly isPaused: boolean;
  /**
   * The first due time that has had no run. If it lies more than a moment in the past, the job is overdue. It is
   * `Infinity` while a schedule is paused.
   */
  readonly nextDue: number;
  /** The run that is in progress, if there is one. If its process dies, it is shown until its lock has expired. */
  readonly running: StartedRun | undefined;
  /** The latest run that is over, if there has been one. */
  readonly lastRun: EndedRun | undefined;
  /** The due time of the latest scheduled run that has succeeded, if one has. */
  readonly lastSucceededDue: number | undefined;
}

export interface JobSource {
  readonly get: (key: string) => Promise<string | undefined>;
  /** Whether anybody holds the lock with this name. */
  readonly isHeld: (name: string) => Promise<boolean>;
}

/**
 * Describes jobs, sorted by name.
 * @param definitions - Keys below `DEFINITIONS` or `EARLIER_LIST`. If a job has both, the newer one counts.
 * @throws QuorateError `refused` if a definition or a record is damaged or has a later format, or an error of `source`.
 */
export async function describeJobs(
  definitions: readonly { readonly key: string; readonly value: string }[],
  source: JobSource,
): Promise<readonly JobStatus[]> {
  await loadCron();
  const steps = new Steps();
  const inSteps = <T, R>(items: readonly T[], map: (item: T) => R | Promise<R>): Promise<R[]> =>
    Promise.all(items.map((item) => steps.next().then(() => map(item))));
  const read = await inSteps(definitions, ({ key, value }) => {
    const definition = parseDefinition(key, value);
    const path = key.startsWith(EARLIER_LIST) ? jobPath(definition.name) : key.slice(DEFINITIONS.length);
    return [path, { ...definition, isStored: isStored(path) }] as const;
  });
  const newest = new Map(read.toSorted(([, a], [, b]) => a.since - b.since));
  const jobs = await inSteps([...newest], async ([path, timetable]): Promise<JobStatus> => {
    const { name, schedule, isPaused = false } = timetable;
    const record = await currentRecord(name, path, source);
    return {
      name,
      schedule,
      isPaused,
      nextDue: nextDue(record, timetable),
      running: record !== undefined && isUnfinished(record) ? startedRun(record) : undefined,
      lastRun: record?.ended,
      lastSucceededDue: record?.succeededDue,
    };
  });
  return jobs.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns a schedule as a short text, such as `every 90 s` or `0 4 * * * (Europe/Berlin)`. */
export function scheduleText(schedule: JobStatus["schedule"]): string {
  if (typeof schedule === "object") return `${schedule.cron} (${schedule.timeZone})`;
  const units = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1 };
  const [unit, ms] = Object.entries(units).find(([, each]) => schedule % each === 0)!;
  return `every ${schedule / ms} ${unit}`;
}

/**
 * Reads a job's record, and marks a run whose instance has died. Otherwise that would go unnoticed while no instance is
 * running.
 */
async function currentRecord(name: string, path: string, { get, isHeld }: JobSource): Promise<JobRecord | undefined> {
  const read = async (): Promise<JobRecord | undefined> => {
    const texts = await Promise.all([get(RUNS + path), isStored(path) ? undefined : get(earlierRecordKey(name))]);
    return latestRecord(name, parseRecord(RUNS + path, texts[0]), texts);
  };
  const before = await read();
  if (!isUnfinished(before) || (await isHeld(name))) return before;
  // The run may have ended between the two reads.
  const after = await read();
  const hasDied = after !== undefined && isUnfinished(after) && after.id === before?.id;
  return hasDied ? withOutcome(after, { outcome: "interrupted" }) : after;
}
