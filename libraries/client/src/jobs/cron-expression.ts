/**
 * Finds the wall times (time-zone.ts) that match one cron expression. This file also loads in a browser.
 *
 * croner reads the expression and finds its days. We step through the times of a day ourselves, because a search of
 * croner takes 20 microseconds, and one in a time zone 100. That is too slow for thousands of schedules.
 */

import type { Cron, CronPattern } from "croner";

import { DAY_MS, KNOWN_DAYS, SEARCH_DAYS, type Times } from "./time-zone.ts";

export interface Expression extends Times {
  /** Whether it names times of the day, such as `30 2,14 * * *`, as opposed to having a `*` or a step in them. */
  readonly isFixedTime: boolean;
}

/** The direction of a search. */
type Step = 1 | -1;
/** Returns the first matching day from `day` on, counted since 1970, or an infinite number if there is none. */
type Days = (day: number, step: Step) => number;

const DAY_SECONDS = 86_400;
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
/**
 * With `no-wildcard`, a list of times also counts as fixed. `sloppyRanges` accepts a step after a number, such as
 * `0/5`, which Spring and Quartz use.
 */
const RULES = { mode: "5-or-6-parts", fixedTimeRule: "no-wildcard", sloppyRanges: true } as const;

const expressions = sharedByText(readExpression);
const days = sharedByText(readDays);
let library: { readonly Cron: typeof Cron; readonly CronPattern: typeof CronPattern } | undefined;

/**
 * Loads the cron library. That happens on demand, because most programs have no cron job. The simulator calls this
 * beforehand, because a simulated host cannot wait for a real file.
 */
export async function loadCron(): Promise<void> {
  library ??= await import("croner");
}

/**
 * Reads an expression's fields. {@link loadCron} must have resolved.
 * @throws RangeError if they are invalid.
 */
export function expressionOf(fields: readonly string[]): Expression {
  const text = fields.join(" ");
  if (/^\d{4}-\d\d-\d\d/.test(text)) throw new RangeError(`"${text}" is a date, not a cron expression`);
  try {
    return expressions(text);
  } catch (cause) {
    throw new RangeError(`"${text}" is not a cron expression (${(cause as Error).message})`, { cause });
  }
}

/** Caches the results of `read` by their text. An entry is dropped once no schedule refers to it any more. */
function sharedByText<T extends object>(read: (text: string) => T): (text: string) => T {
  const known = new Map<string, WeakRef<T>>();
  const collected = new FinalizationRegistry<string>((text) => {
    if (known.get(text)?.deref() === undefined) known.delete(text);
  });
  return (text) => {
    let value = known.get(text)?.deref();
    if (value === undefined) {
      value = read(text);
      known.set(text, new WeakRef(value));
      collected.register(value, text);
    }
    return value;
  };
}

function readExpression(text: string): Expression {
  const fields = text.split(" ");
  const plain = fields.map((field, index) => plainField(field, FIELDS[fields.length - 1 - index]));
  // croner has no `L-2` for the third day from a month's end. So we ask it for all days that this can be, and filter.
  const before = /^L-(\d+)$/i.exec(fields.at(-3) ?? "")?.[1];
  if (before !== undefined) plain[plain.length - 3] = `${Math.max(1, 28 - Number(before))}-${31 - Number(before)}`;
  const pattern = new library!.CronPattern(plain.join(" "), undefined, RULES);
  // In `pattern.pattern`, a name such as `@daily` has been replaced with its fields.
  const dayFrom = days([...pattern.pattern.split(" ").slice(-3), before ?? ""].join(" "));
  const search = (from: number, step: Step): number => {
    const today = Math.floor(from / DAY_SECONDS);
    const second = secondFrom(pattern, from - today * DAY_SECONDS, step);
    const day = dayFrom(second === undefined ? today + step : today, step);
    return day * DAY_MS + 1000 * (day === today ? second : secondFrom(pattern, step > 0 ? 0 : DAY_SECONDS - 1, step))!;
  };
  return {
    isFixedTime: pattern.isFixedTime,
    next: (time) => search(Math.floor(time / 1000) + 1, 1),
    latest: (time) => search(Math.floor(time / 1000), -1),
  };
}

/** Returns the first matching second of a day from `from` on, if there is one. */
function secondFrom({ hour, minute, second }: CronPattern, from: number, step: Step): number | undefined {
  for (let at = from; at >= 0 && at < DAY_SECONDS;) {
    const minutes = Math.floor(at / 60);
    const isHour = hour[Math.floor(minutes / 60)] === 1;
    if (isHour && minute[minutes % 60] === 1) {
      const found = step > 0 ? second.indexOf(1, at % 60) : second.lastIndexOf(1, at % 60);
      if (found >= 0) return 60 * minutes + found;
    }
    // Skip the rest of this minute or this hour.
    const seconds = isHour ? 60 : 3600;
    at += (step > 0 ? seconds : -1) - (at % seconds);
  }
  return undefined;
}

/** @param text - The last three fields, and then the number of an `L-2` or an empty text. */
function readDays(text: string): Days {
  const fields = text.split(" ");
  const before = fields.pop()!;
  const midnights = new library!.Cron(`0 0 ${fields.join(" ")}`, { utcOffset: 0, ...RULES });
  const candidate = (day: number, step: Step): number => {
    const from = new Date(day * DAY_MS - step);
    const found = step > 0 ? midnights.nextRun(from) : midnights.previousRuns(1, from)[0];
    return (found?.getTime() ?? step * Infinity) / DAY_MS;
  };
  const isWanted = (day: number): boolean => {
    if (before === "") return true;
    const date = new Date(day * DAY_MS);
    return Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, -Number(before)) === date.getTime();
  };
  const search: Days = (from, step) => {
    for (let day = candidate(from, step); Math.abs(day - from) < SEARCH_DAYS; day = candidate(day + step, step)) {
      if (isWanted(day)) return day;
    }
    return step * Infinity;
  };
  const known = { [1]: new Map<number, number>(), [-1]: new Map<number, number>() };
  return (from, step) => {
    const day = known[step].get(from) ?? search(from, step);
    if (known[step].size === KNOWN_DAYS) known[step].clear();
    known[step].set(from, day);
    return day;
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
