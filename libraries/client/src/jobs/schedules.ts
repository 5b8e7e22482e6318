/** `q.schedules`: a group of schedules that are stored as data, so that any instance can change them. */

import { type CallOptions, type Limit, QuorateError } from "@quorate/calls";
import { checkWholeNumber, type OptionNames } from "@quorate/kernel";

import type { Backend } from "../backend.ts";
import type { Clock } from "../clock.ts";
import { Conflicts } from "../conflicts.ts";
import { checkedSchedule } from "./cron-dialects.ts";
import { type Definition, definitionText, type Overdue, type ReadDefinition } from "./definition.ts";
import { overdue } from "./due.ts";
import { JobKeys } from "./job-keys.ts";
import { groupPath, schedulePath } from "./keys.ts";
import { readJobs } from "./listing.ts";
import type { JobRecord } from "./record.ts";
import { type CronSchedule, loadCron } from "./schedule.ts";
import { EVERY_OPTIONS, type EveryOptions, type Run } from "./scheduler.ts";
import type { JobStatus } from "./status.ts";

/** One run of a stored schedule. It holds the lock `GROUP/KEY`. */
export interface ScheduleRun extends Run {
  readonly key: string;
}

/** A stored schedule. Its `name` is `GROUP/KEY`. */
export interface ScheduleStatus extends JobStatus {
  readonly key: string;
}

export interface RunSchedulesOptions extends EveryOptions {
  /** The most runs at once on this instance. Further ones wait in the order of their due times. Default 20. */
  readonly concurrency?: number | undefined;
}

/**
 * A group of stored schedules, each with a key of your choice. All calls but `run` reject as `unavailable` if no node
 * answers in time, and as `refused` if a node rejects them. If the `outcome` is `unknown`, the change may have been
 * made. They are all safe to repeat, although a repeated `trigger` can cause a second run.
 */
export interface Schedules {
  /**
   * Creates or changes a schedule. A new or changed one waits for its next due time. Setting the same schedule again
   * changes nothing, a paused one stays paused, a run in progress goes on, and one that is overdue is still made up.
   * @param schedule - Either a period in milliseconds, or `{ cron, timeZone }`.
   * @throws RangeError for a cron expression that is invalid, ambiguous or never due, or for an unknown time zone.
   * @throws QuorateError `unavailable` or `refused`. If its `outcome` is `unknown`, the schedule may have been set.
   * @example
   * await syncs.set("42", { cron: "0 4 * * *", timeZone: "Europe/Berlin" });
   */
  set(key: string, schedule: number | CronSchedule, options?: CallOptions): Promise<void>;
  /**
   * Skips a schedule's due times until it is resumed. No scheduled run is claimed after this call has resolved.
   * @throws QuorateError `refused` if there is no such schedule, or `unavailable`, after which it may have been paused.
   * @example
   * await syncs.pause("42");
   */
  pause(key: string, options?: CallOptions): Promise<void>;
  /**
   * Lets a paused schedule go on at its next due time. The due times of the pause are not made up, but a run that was
   * overdue before the pause is.
   * @throws QuorateError `refused` if there is no such schedule, or `unavailable`, after which it may have been
   *   resumed.
   * @example
   * await syncs.resume("42");
   */
  resume(key: string, options?: CallOptions): Promise<void>;
  /**
   * Asks for an extra run, also of a paused schedule. It begins after any run in progress, and the call does not wait
   * for it. All triggers that come before a run begins share that run.
   * @throws QuorateError `refused` if there is no such schedule, or `unavailable`, after which the run may still
   *   happen.
   * @example
   * await syncs.trigger("42");
   */
  trigger(key: string, options?: CallOptions): Promise<void>;
  /**
   * Deletes a schedule with the record of its runs, and returns whether it existed. A run in progress goes on.
   * @throws QuorateError `unavailable` or `refused`. If its `outcome` is `unknown`, it may have been deleted.
   * @example
   * await syncs.delete("42");
   */
  delete(key: string, options?: CallOptions): Promise<boolean>;
  /**
   * Describes a schedule with its last run and its next due time, or returns undefined if there is none with this key.
   * @throws QuorateError `unavailable` or `refused`. It is safe to retry.
   * @example
   * console.log((await syncs.get("42"))?.lastRun?.outcome);
   */
  get(key: string, options?: CallOptions): Promise<ScheduleStatus | undefined>;
  /**
   * Describes all schedules of the group, sorted by key.
   * @throws QuorateError `unavailable` or `refused`. It is safe to retry.
   * @example
   * for (const { key, nextDue } of await syncs.list()) console.log(key, nextDue);
   */
  list(options?: CallOptions): Promise<readonly ScheduleStatus[]>;
  /**
   * Runs `work` whenever a schedule is due. The instances that call this divide the schedules among themselves. Missed
   * and interrupted runs follow the rules of `every`, and the runs of one schedule never overlap.
   * @returns Resolves after `options.signal` aborts or the client is closed, once the current runs have ended.
   * @throws TypeError or RangeError for a wrong option. An outage or a refusal is not an error: the client logs it, and
   *   keeps trying.
   * @example
   * await syncs.run(({ key, signal }) => syncTenant(key, signal), { concurrency: 20 });
   */
  run(work: (run: ScheduleRun) => unknown, options?: RunSchedulesOptions): Promise<void>;
}

export const RUN_OPTIONS: OptionNames<RunSchedulesOptions> = { ...EVERY_OPTIONS, concurrency: true };

/** The parts of a client that a group depends on. */
export interface SchedulesContext {
  readonly backend: Backend;
  readonly clock: Clock;
  /** Makes a call of the application, with its span, its signal and its timeout. */
  readonly request: <T>(
    operation: string,
    options: CallOptions | undefined,
    call: (limit: Limit | undefined) => Promise<T>,
  ) => Promise<T>;
  readonly run: Schedules["run"];
}

/** Returns a schedule's new definition, or undefined if it stays as it is. */
type Change = (before: ReadDefinition | undefined, last: JobRecord | undefined, now: number) => Definition | undefined;

const CONCURRENCY = 20;
/** The longest name of a group with a key, in bytes. Percent-encoded, it still fits into a key on PostgreSQL. */
const MAX_NAME_BYTES = 600;

/** @throws TypeError or RangeError for a wrong `concurrency`. */
export function concurrencyOf({ concurrency = CONCURRENCY }: RunSchedulesOptions): number {
  checkWholeNumber("concurrency", concurrency, 1);
  return concurrency;
}

/** @throws TypeError for a wrong name. */
export function schedulesOf(client: SchedulesContext, group: string): Schedules {
  if (typeof group !== "string" || !/^[^/]+$/.test(group)) {
    throw new TypeError("the name of a group of schedules must be a non-empty string without a slash");
  }
  const { backend, clock, request, run } = client;
  const keysOf = (key: string): JobKeys => {
    if (typeof key !== "string" || key === "") throw new TypeError("a schedule's key must be a non-empty string");
    const name = `${group}/${key}`;
    checkWholeNumber("the number of bytes in the group's name and the key", Buffer.byteLength(name), 1, MAX_NAME_BYTES);
    return new JobKeys(backend, name, schedulePath(group, key));
  };
  const changeExisting =
    (
      operation: string,
      change: (before: ReadDefinition, last: JobRecord | undefined, now: number) => Definition | undefined,
    ) =>
    (key: string, options?: CallOptions): Promise<void> =>
      request(`schedules.${operation}`, options, async (limit) =>
        update(client, keysOf(key), limit, (before, last, now) => {
          if (before === undefined) throw new QuorateError("refused", `the group ${group} has no schedule ${key}`);
          return change(before, last, now);
        }),
      );
  const describe = async (paths: string | { readonly prefix: string }, names: typeof paths, limit: Limit | undefined) =>
    (await readJobs(backend, [paths], names, limit)).map((job) =>
      Object.assign(job, { key: job.name.slice(group.length + 1) }),
    );
  return {
    set: (key, schedule, options) =>
      request("schedules.set", options, async (limit) => {
        const [keys, { given }] = [keysOf(key), await checkedSchedule(schedule)];
        await update({ backend, clock }, keys, limit, (before, last, now) => {
          if (JSON.stringify(before?.schedule) === JSON.stringify(given)) return undefined;
          const owed = before && owedAt(now, before, last);
          return { ...before, name: keys.name, schedule: given, since: now, owed };
        });
      }),
    pause: changeExisting("pause", (before, last, now) =>
      before.isPaused === true ? undefined : { ...before, isPaused: true, owed: owedAt(now, before, last) },
    ),
    resume: changeExisting("resume", (before, _last, now) =>
      before.isPaused === true ? { ...before, isPaused: undefined, since: now } : undefined,
    ),
    trigger: changeExisting("trigger", (before, last, now) => ({ ...before, triggeredAt: later(now, before, last) })),
    delete: (key, options) => request("schedules.delete", options, async (limit) => keysOf(key).delete(limit)),
    get: (key, options) =>
      request("schedules.get", options, async (limit) => {
        const { name } = keysOf(key);
        return (await describe(schedulePath(group, key), name, limit))[0];
      }),
    list: (options) =>
      request("schedules.list", options, (limit) =>
        describe({ prefix: groupPath(group) }, { prefix: `${group}/` }, limit),
      ),
    run,
  };
}

/** Changes a definition, and begins again if that or the schedule's record has changed meanwhile. */
async function update(
  { backend, clock }: Pick<SchedulesContext, "backend" | "clock">,
  keys: JobKeys,
  limit: Limit | undefined,
  change: Change,
): Promise<void> {
  await loadCron();
  for (const conflicts = new Conflicts(limit); ; await conflicts.wait()) {
    const { definition, definitionRevision, record, revision } = await keys.load(limit);
    const after = change(definition, record, clock.now());
    if (after === undefined) return;
    const conditions = [
      { key: keys.definitionKey, revision: definitionRevision },
      { key: keys.recordKey, revision },
    ];
    const changes = [{ type: "put", key: keys.definitionKey, value: definitionText(after) } as const];
    if ((await backend.commit({ changes, conditions, ignoresRecreation: true }, limit)).type === "committed") return;
  }
}

/** Returns the due times that a change or a pause must not lose, because they have passed without a run. */
function owedAt(now: number, before: ReadDefinition, last: JobRecord | undefined): Overdue | undefined {
  return overdue(last, { ...before, isStored: true }, now);
}

/** Returns a time for a trigger that is after all earlier ones, whatever the instances' clocks say. */
function later(time: number, { triggeredAt = -Infinity }: Definition, last: JobRecord | undefined): number {
  return Math.max(time, triggeredAt + 1, (last?.triggeredAt ?? -Infinity) + 1);
}
