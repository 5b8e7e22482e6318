/** Computes when a job of `every` is due, from a period or from a cron expression. */

import { checkOptionNames, checkWholeNumber, type OptionNames, shownValue } from "@quorate/kernel";
import type { Cron } from "croner";

/** A schedule in the calendar, such as "every day at 04:00 in Berlin". */
export interface CronSchedule {
  /**
   * A cron expression with five fields: minute, hour, day of the month, month and day of the week. A sixth field at the
   * front gives the second. `"0 4 * * *"` means every day at 04:00.
   */
  readonly cron: string;
  /** An IANA time zone, such as `Europe/Berlin`. The default is `UTC`, whatever zone the machine is in. */
  readonly timeZone?: string | undefined;
}

/** The times at which a job is due. All times are in milliseconds since 1970 UTC. */
export interface Schedule {
  /** The period or the cron schedule that the application has given, with its time zone filled in. */
  readonly given: number | CronSchedule;
  /** The expression and its time zone, by which a leader notices that they have changed. A period has no such text. */
  readonly cron: string | undefined;
  /** Returns the first due time after `time`. */
  next(time: number): number;
  /** Returns the last due time that is not after `time`. */
  latest(time: number): number;
  /** Counts the due times between two times, without those two. */
  countBetween(from: number, to: number): number;
}

const CRON_OPTIONS: OptionNames<CronSchedule> = { cron: true, timeZone: true };
/** Due times of a cron expression have to be counted one by one, so we stop at this number. That takes about 0.1 s. */
const MAX_MISSED = 1000;

let library: { readonly Cron: typeof Cron } | undefined;

/**
 * Loads the cron library. That happens on demand, because most programs have no cron job. The simulator calls this
 * beforehand, because a simulated host cannot wait for a real file.
 */
export async function loadCron(): Promise<void> {
  library ??= await import("croner");
}

/** @throws TypeError or RangeError for a schedule that is invalid or never due. */
export async function readSchedule(schedule: number | CronSchedule): Promise<Schedule> {
  if (typeof schedule === "object") return cronSchedule(schedule);
  if (typeof schedule !== "number") {
    const forms = 'a period in milliseconds, or an object such as { cron: "0 4 * * *" }';
    throw new TypeError(`the schedule is ${shownValue(schedule)}, but must be ${forms}`);
  }
  checkWholeNumber("periodMs", schedule, 1);
  const latest = (time: number): number => time - (time % schedule);
  return {
    given: schedule,
    cron: undefined,
    next: (time) => latest(time) + schedule,
    latest,
    countBetween: (from, to) => Math.ceil((to - from) / schedule) - 1,
  };
}

async function cronSchedule(schedule: CronSchedule): Promise<Schedule> {
  checkOptionNames(schedule, CRON_OPTIONS, "schedule");
  const { cron, timeZone = "UTC" } = schedule;
  if (typeof cron !== "string")
    throw new TypeError(`cron is ${shownValue(cron)}, but must be text such as "0 4 * * *"`);
  checkTimeZone(timeZone);
  await loadCron();
  let times: Cron;
  try {
    // With `no-wildcard`, a list of times such as `30 2,14 * * *` also runs once at each of them when the clocks
    // change. `sloppyRanges` accepts a step after a number, such as `0/5`, which Spring and Quartz use.
    const rules = { mode: "5-or-6-parts", fixedTimeRule: "no-wildcard", sloppyRanges: true } as const;
    times = new library!.Cron(cron, { timezone: timeZone, ...rules });
  } catch (cause) {
    throw new RangeError(`"${cron}" is not a cron expression (${(cause as Error).message})`, { cause });
  }
  if (times.getOnce() !== null) throw new RangeError(`"${cron}" is a date, not a cron expression`);
  const next = (time: number): number => times.nextRun(new Date(time))?.getTime() ?? Infinity;
  if (next(Date.now()) === Infinity) throw new RangeError(`the cron expression "${cron}" matches no date`);
  return {
    given: { cron, timeZone },
    cron: `${cron.trim().split(/\s+/).join(" ")} ${timeZone}`,
    next,
    latest: (time) => times.previousRuns(1, new Date(time + 1))[0]!.getTime(),
    countBetween(from, to) {
      let count = 0;
      for (let due = next(from); due < to && count < MAX_MISSED; due = next(due)) count++;
      return count;
    },
  };
}

function checkTimeZone(timeZone: string): void {
  const message = `timeZone is ${shownValue(timeZone)}, but must be an IANA time zone, such as "Europe/Berlin"`;
  if (typeof timeZone !== "string") throw new TypeError(message);
  try {
    Intl.DateTimeFormat("en", { timeZone });
  } catch (cause) {
    throw new RangeError(message, { cause });
  }
}
