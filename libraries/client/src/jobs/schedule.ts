/** Computes when a job is due, from a period or from a cron expression. This file also loads in a browser. */

import { checkOptionNames, checkWholeNumber, type OptionNames, shownValue } from "@quorate/kernel";

import { expressionOf } from "./cron-expression.ts";
import { TimeZone } from "./time-zone.ts";

export { loadCron } from "./cron-expression.ts";

/** A schedule in the calendar, such as "every day at 04:00 in Berlin". */
export interface CronSchedule {
  /**
   * A cron expression with five fields: minute, hour, day of the month, month and day of the week. A sixth field at the
   * front gives the second. `"0 4 * * *"` means every day at 04:00. To combine several expressions, put `or`
   * between them. There can be 20, with 1,000 characters in all.
   */
  readonly cron: string;
  /** An IANA time zone, such as `Europe/Berlin`. The default is `UTC`, whatever zone the machine is in. */
  readonly timeZone?: string | undefined;
}

/** The times at which a job is due. All times are in milliseconds since 1970 UTC. */
export interface Schedule {
  /** The period or the cron schedule that the application has given, with its time zone filled in. */
  readonly given: number | CronSchedule;
  /**
   * The expression and its time zone, by which an instance notices that they have changed. A period has no such text.
   */
  readonly cron: string | undefined;
  /** Returns the first due time after `time`. */
  next(time: number): number;
  /** Returns the last due time that is not after `time`. */
  latest(time: number): number;
  /** Counts the due times between two times, without those two. */
  countBetween(from: number, to: number): number;
}

const CRON_OPTIONS: OptionNames<CronSchedule> = { cron: true, timeZone: true };
/** Due times of a cron expression have to be counted one by one, so we stop at this number. */
export const MAX_MISSED = 1000;
/** With a longer period, the first due time would lie beyond the range of `Date`. */
const MAX_PERIOD_MS = 8.64e15;

/**
 * Reads a schedule. For a cron schedule, {@link loadCron} must have resolved.
 * @throws TypeError or RangeError for a schedule that is invalid.
 */
export function readSchedule(schedule: number | CronSchedule): Schedule {
  if (typeof schedule === "object") return cronSchedule(schedule);
  if (typeof schedule !== "number") {
    const forms = 'a period in milliseconds, or an object such as { cron: "0 4 * * *" }';
    throw new TypeError(`the schedule is ${shownValue(schedule)}, but must be ${forms}`);
  }
  checkWholeNumber("periodMs", schedule, 1, MAX_PERIOD_MS);
  const latest = (time: number): number => time - (time % schedule);
  return {
    given: schedule,
    cron: undefined,
    next: (time) => latest(time) + schedule,
    latest,
    countBetween: (from, to) => Math.ceil((to - from) / schedule) - 1,
  };
}

/** Returns the fields of each expression that `or` combines, without Quartz's seventh field if that is any year. */
export function alternativesOf(cron: string): readonly (readonly string[])[] {
  return cron
    .split(/\sor\s/i)
    .map((each) => each.trim().split(/\s+/))
    .map((fields) => (fields.length === 7 && fields[6] === "*" ? fields.slice(0, 6) : fields));
}

function cronSchedule(schedule: CronSchedule): Schedule {
  checkOptionNames(schedule, CRON_OPTIONS, "schedule");
  const { cron, timeZone = "UTC" } = schedule;
  if (typeof cron !== "string")
    throw new TypeError(`cron is ${shownValue(cron)}, but must be text such as "0 4 * * *"`);
  if (typeof timeZone !== "string") throw wrongZone(TypeError, timeZone);
  let zone: TimeZone;
  try {
    zone = TimeZone.named(timeZone);
  } catch {
    throw wrongZone(RangeError, timeZone);
  }
  const all = alternativesOf(cron)
    .map(expressionOf)
    .map((wall) => (wall.isFixedTime ? zone.firstReaching(wall) : zone.showing(wall)));
  return {
    given: { cron, timeZone },
    cron: `${cron.trim().split(/\s+/).join(" ")} ${timeZone}`,
    next: (time) => Math.min(...all.map((times) => times.next(time))),
    latest: (time) => Math.max(...all.map((times) => times.latest(time))),
    countBetween(from, to) {
      const dues = all.map((times) => times.next(from));
      let count = 0;
      for (let due = Math.min(...dues); due < to && count < MAX_MISSED; due = Math.min(...dues)) {
        count++;
        for (const [index, times] of all.entries()) if (dues[index] === due) dues[index] = times.next(due);
      }
      return count;
    },
  };
}

export function wrongZone(Kind: new (message: string) => Error, timeZone: unknown): Error {
  return new Kind(`timeZone is ${shownValue(timeZone)}, but must be an IANA time zone, such as "Europe/Berlin"`);
}
