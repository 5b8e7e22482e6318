/**
 * Runs a group's stored schedules. The instances divide the group's buckets (keys.ts), and each follows the definitions
 * in its own. A bucket can change hands at any time, because each run has a lock of its own.
 */

import { QuorateError } from "@quorate/calls";

import type { Entry } from "../keys.ts";
import { LiveMap } from "../live-map.ts";
import { divide } from "../shares/division.ts";
import { anyOf, orAborted } from "../signals.ts";
import { parseDefinition } from "./definition.ts";
import { JobKeys } from "./job-keys.ts";
import { Job } from "./job.ts";
import { BUCKETS, DEFINITIONS, groupPath, RUNS } from "./keys.ts";
import { parseRecord } from "./record.ts";
import { loadCron } from "./schedule.ts";
import type { Scheduler } from "./scheduler.ts";
import { Steps } from "./steps.ts";

/** A bucket costs two reads to move, so the instances wait only briefly for others that start with them. */
const SETTLE_MS = 1000;

/** Takes part in a group, until the client leaves it and its last runs have ended. */
export async function runGroup(scheduler: Scheduler): Promise<void> {
  const { locking } = scheduler;
  const { name, ttlSeconds } = scheduler.request;
  await loadCron();
  // A test with fake timers would skip past due times while the instance pauses.
  const steps = locking.clock.timers === undefined ? new Steps() : undefined;
  const left = divide(locking, {
    kind: "schedules",
    name,
    items: BUCKETS,
    ttlSeconds,
    settleMs: SETTLE_MS,
    outageLog: locking.outageLog.of(`the group of schedules ${name}`),
    start: (bucket, signal) => scheduler.track(followBucket(scheduler, `${groupPath(name)}${bucket}/`, signal, steps)),
    isHeld: () => false,
  });
  await scheduler.until(left);
}

/** Keeps a job for each definition in a bucket, until `released` aborts. Resolves once the bucket has been read. */
async function followBucket(
  scheduler: Scheduler,
  path: string,
  released: AbortSignal,
  steps: Steps | undefined,
): Promise<void> {
  const { backend, logger, outageLog, wait } = scheduler.locking;
  const { signal } = anyOf(released, wait.signal);
  const jobs = new Map<string, Job>();
  signal.addEventListener("abort", () => {
    for (const job of jobs.values()) job.stop();
  });
  const update = (segment: string, text: string | undefined, last?: Entry): void => {
    try {
      const job = jobs.get(segment);
      if (text === undefined) return void (job?.stop(), jobs.delete(segment));
      const definition = parseDefinition(DEFINITIONS + path + segment, text);
      if (job !== undefined) return job.start(definition);
      const keys = new JobKeys(backend, definition.name, path + segment);
      jobs.getOrInsert(segment, new Job(scheduler, keys, definition, recordIn(last))).start();
    } catch (err) {
      // One unreadable schedule must not stop the others.
      update(segment, undefined);
      logger.error({ err }, `a schedule of ${scheduler.request.name} does not run, because it cannot be read`);
    }
  };
  const open = async (): Promise<void> => {
    const { entries } = await backend.read({ prefix: RUNS + path });
    const records = new Map(entries.map((entry) => [entry.key.slice(RUNS.length + path.length), entry]));
    const definitions = await LiveMap.open({ backend, logger, outageLog, closing: signal }, DEFINITIONS + path, update);
    for (const segment of definitions.keys()) {
      await steps?.next();
      if (signal.aborted) return;
      // If the definition has changed meanwhile, the live map has reported it already.
      if (!jobs.has(segment)) update(segment, definitions.get(segment), records.get(segment));
    }
  };
  try {
    await scheduler.retry(signal, () => orAborted(open(), signal));
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/** Reads a record. If it is damaged, the job meets and logs that when it is due. */
function recordIn(entry: Entry | undefined): ReturnType<typeof parseRecord> {
  try {
    return entry && parseRecord(entry.key, entry.value);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return undefined;
  }
}
