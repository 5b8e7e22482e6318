/** Computes when a job is due, from a period or from a cron expression. This file also loads in a browser. */

import { checkOptionNames, checkWholeNumber, type OptionNames, shownValue } from "@quorate/kernel";
import type { Cron } from "croner";

/** A schedule in the calendar, such as "every day at 04:00 in Berlin". */
export interface CronSchedule {
  /**
   * A cron expression with five fields: minute, hour, day of the month, month and day of the week. A sixth field at the
   * front gives the second. `"0 4 * * *"` means every day at 04:00. To combine several expressions, put `or`
   * between them.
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
/** Due times of a cron expression have to be counted one by one, so we stop at this number. That takes about 0.1 s. */
const MAX_MISSED = 1000;

/** The most cron schedules that are kept for reuse. Thousands of stored schedules usually have a few expressions. */
const MAX_KNOWN = 1000;
const MONTHS = "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER".split(" ");
const WEEKDAYS = "SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY".split(" ");
/** The values of each field, from the last field to the first. */
const FIELDS = [
  { least: 0, most: 6, names: WEEKDAYS },
  { least: 1, most: 12, names: MONTHS },
  { least: 1, most: 31, names: [] },
  { least: 0, most: 23, names: [] },
  { least: 0, most: 59, names: [] },
  { least: 0, most: 59, names: [] },
] as const;
/** A search for a day such as `L-30` gives up after this many months. Every date comes up within forty years. */
const MAX_MONTHS = 480;

const known = new Map<string, Schedule>();
let library: { readonly Cron: typeof Cron } | undefined;

/**
 * Loads the cron library. That happens on demand, because most programs have no cron job. The simulator calls this
 * beforehand, because a simulated host cannot wait for a real file.
 */
export async function loadCron(): Promise<void> {
  library ??= await import("croner");
}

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

/** Returns the fields of each expression that `or` combines. */
export function alternativesOf(cron: string): readonly (readonly string[])[] {
  return cron.split(/\sor\s/i).map((each) => each.trim().split(/\s+/));
}

function cronSchedule(schedule: CronSchedule): Schedule {
  checkOptionNames(schedule, CRON_OPTIONS, "schedule");
  const { cron, timeZone = "UTC" } = schedule;
  if (typeof cron !== "string")
    throw new TypeError(`cron is ${shownValue(cron)}, but must be text such as "0 4 * * *"`);
  if (typeof timeZone !== "string") throw wrongZone(TypeError, timeZone);
  const id = JSON.stringify([cron, timeZone]);
  const found = known.get(id) ?? combined({ cron, timeZone });
  if (known.size === MAX_KNOWN) known.clear();
  known.set(id, found);
  return found;
}

/** The due times of one expression. Either method returns an infinite time if there is none. */
type Times = Pick<Schedule, "next" | "latest">;

function combined(given: { readonly cron: string; readonly timeZone: string }): Schedule {
  const { cron, timeZone } = given;
  let calendar: Intl.DateTimeFormat;
  try {
    calendar = new Intl.DateTimeFormat("en", { timeZone, year: "numeric", month: "numeric", day: "numeric" });
  } catch {
    throw wrongZone(RangeError, timeZone);
  }
  const all = alternativesOf(cron).map((fields) => timesOf(fields, timeZone, calendar));
  // Jobs with the same schedule ask for the same times, one after the other.
  const recent: (readonly [after: number, due: number])[] = [];
  const next = (time: number): number => {
    let found = recent.find(([after, due]) => after <= time && time < due);
    if (found === undefined) {
      found = [time, Math.min(...all.map((times) => times.next(time)))];
      recent.splice(0, Number(recent.push(found) > 4));
    }
    return found[1];
  };
  return {
    given,
    cron: `${cron.trim().split(/\s+/).join(" ")} ${timeZone}`,
    next,
    latest: (time) => Math.max(...all.map((times) => times.latest(time))),
    countBetween(from, to) {
      let count = 0;
      for (let due = next(from); due < to && count < MAX_MISSED; due = next(due)) count++;
      return count;
    },
  };
}

function timesOf(fields: readonly string[], timeZone: string, calendar: Intl.DateTimeFormat): Times {
  const plain = fields.map((field, index) => plainField(field, FIELDS[fields.length - 1 - index]));
  // croner has no `L-2` for the third day from a month's end. So we ask it for all days that this can be, and filter.
  const before = Number(/^L-(\d+)$/i.exec(fields.at(-3) ?? "")?.[1] ?? -1);
  if (before >= 0) plain[plain.length - 3] = `${Math.max(1, 28 - before)}-${31 - before}`;
  const times = parse(plain.join(" "), fields.join(" "), timeZone);
  const next = (time: number): number => times.nextRun(new Date(time))?.getTime() ?? Infinity;
  const latest = (time: number): number => times.previousRuns(1, new Date(time + 1))[0]?.getTime() ?? -Infinity;
  if (before < 0) return { next, latest };
  const isWanted = (time: number): boolean => {
    const [month = 0, day = 0, year = 0] = calendar.format(time).split("/").map(Number);
    return new Date(Date.UTC(year, month, -before)).getUTCDate() === day;
  };
  const search = (due: number, step: (time: number) => number, end: number): number => {
    for (const first = due; Number.isFinite(due) && !isWanted(due); due = step(due)) {
      if (Math.abs(due - first) > MAX_MONTHS * 31 * 86_400_000) return end;
    }
    return due;
  };
  // Skip the rest of a wrong day in quarters of an hour, at one of which every day begins.
  const edge = (time: number, stepMs: number): number => {
    let at = Math.floor(time / 900_000) * 900_000;
    while (calendar.format(at) === calendar.format(time)) at += stepMs;
    return at;
  };
  return {
    next: (time) => search(next(time), (due) => next(edge(due, 900_000) - 1), Infinity),
    latest: (time) => search(latest(time), (due) => latest(edge(due, -900_000) + 899_999), -Infinity),
  };
}

/** Rewrites what has one meaning, but croner does not read: whole names, and ranges such as `FRI-MON` that wrap. */
function plainField(field: string, values: (typeof FIELDS)[number] | undefined): string {
  if (values === undefined) return field;
  const { least, most } = values;
  const names: readonly string[] = values.names;
  const short = field.replaceAll(/[a-z]+/gi, (word) => (names.includes(word.toUpperCase()) ? word.slice(0, 3) : word));
  const numberOf = (text: string): number => {
    const index = names.findIndex((name) => name.slice(0, 3) === text.toUpperCase());
    return index < 0 ? Number(text) : least + index;
  };
  return short.replaceAll(/(?<=^|[,+])(\w+)-(\w+)(?=,|$)/g, (range: string, from: string, to: string) =>
    numberOf(from) > numberOf(to) && numberOf(from) <= most
      ? `${numberOf(from)}-${most},${least}-${numberOf(to)}`
      : range,
  );
}

function parse(pattern: string, written: string, timezone: string): Cron {
  let times: Cron;
  try {
    // With `no-wildcard`, a list of times such as `30 2,14 * * *` also runs once at each of them when the clocks
    // change. `sloppyRanges` accepts a step after a number, such as `0/5`, which Spring and Quartz use.
    const rules = { mode: "5-or-6-parts", fixedTimeRule: "no-wildcard", sloppyRanges: true } as const;
    times = new library!.Cron(pattern, { timezone, ...rules });
  } catch (cause) {
    throw new RangeError(`"${written}" is not a cron expression (${(cause as Error).message})`, { cause });
  }
  if (times.getOnce() !== null) throw new RangeError(`"${written}" is a date, not a cron expression`);
  return times;
}

export function wrongZone(Kind: new (message: string) => Error, timeZone: unknown): Error {
  return new Kind(`timeZone is ${shownValue(timeZone)}, but must be an IANA time zone, such as "Europe/Berlin"`);
}
