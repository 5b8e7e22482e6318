/** `q.every`: a job that the code of every instance defines. */

import { once } from "node:events";

import { type Limit, QuorateError } from "@quorate/calls";

import type { Backend } from "../backend.ts";
import { checkedSchedule } from "./cron-dialects.ts";
import { definitionText, type ReadDefinition } from "./definition.ts";
import { JobKeys } from "./job-keys.ts";
import { Job } from "./job.ts";
import { DEFINITIONS, groupAndKey, jobPath, schedulePath } from "./keys.ts";
import type { CronSchedule } from "./schedule.ts";
import type { Scheduler } from "./scheduler.ts";

/**
 * Takes part in the schedule, until the client leaves it and its last run has ended.
 * @throws TypeError or RangeError for a wrong schedule.
 */
export async function every(scheduler: Scheduler, schedule: number | CronSchedule): Promise<void> {
  const { backend, clock, wait } = scheduler.locking;
  const { name } = scheduler.request;
  const since = clock.now();
  const times = await checkedSchedule(schedule);
  if (wait.signal.aborted) return;
  const keys = new JobKeys(backend, name, jobPath(name));
  const definition = { name, schedule: times.given, since, times };
  const job = new Job(scheduler, keys, definition);
  let isListed = false;
  job.onLoad = async (hasVanished) => {
    // If the record has vanished, the store was emptied or restored, and the definition may be missing too.
    if (!isListed || hasVanished) isListed = await list(scheduler, keys, definition);
  };
  const left = once(wait.signal, "abort").then(() => job.stop());
  job.start();
  await scheduler.until(left).finally(() => job.stop());
}

/**
 * Deletes a job's keys, and returns whether it had any.
 * @throws QuorateError `refused` if the name is only that of a stored schedule.
 */
export async function retire(backend: Backend, name: string, limit: Limit | undefined): Promise<boolean> {
  if (await new JobKeys(backend, name, jobPath(name)).delete(limit)) return true;
  const parts = groupAndKey(name);
  if (parts === undefined || parts.includes("")) return false;
  const { entries } = await backend.read(DEFINITIONS + schedulePath(...parts), undefined, limit);
  if (entries.length === 0) return false;
  const [group, key] = parts.map((part) => JSON.stringify(part));
  throw new QuorateError("refused", `this is a stored schedule: delete it with q.schedules(${group}).delete(${key})`);
}

/**
 * Stores the job's definition for `q.jobs`, unless it is there with this schedule. The instance that started last has
 * the newest schedule. Returns false after a failure, which must not keep the job from running.
 */
async function list(
  scheduler: Scheduler,
  { definitionKey: key }: JobKeys,
  definition: ReadDefinition,
): Promise<boolean> {
  const { backend, wait } = scheduler.locking;
  const value = definitionText(definition);
  const beforeSince = value.slice(0, value.lastIndexOf(":"));
  const enter = async (): Promise<void> => {
    const [entry] = (await backend.read(key)).entries;
    if (entry?.value.startsWith(beforeSince) === true) return;
    const conditions = [{ key, revision: entry?.revision ?? 0 }];
    await backend.commit({ changes: [{ type: "put", key, value }], conditions, ignoresRecreation: true });
  };
  try {
    await scheduler.read(wait.signal, enter);
    return true;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    if (error.code === "refused") scheduler.refusals.record.failed(error);
    return false;
  }
}
