/**
 * Refuses the cron expressions that mean different things to different schedulers, because we cannot know from which
 * one an author has copied. Each error names an exact spelling for each meaning.
 */

/// <reference lib="esnext.temporal" />

import { alternativesOf, type CronSchedule, loadCron, readSchedule, type Schedule, wrongZone } from "./schedule.ts";

const DAYS = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

/**
 * Reads a schedule that the application has given. One that is already stored keeps its meaning, and is not checked.
 * @throws TypeError or RangeError for a schedule that is invalid, ambiguous or never due.
 */
export async function checkedSchedule(given: number | CronSchedule): Promise<Schedule> {
  if (typeof given !== "object") return readSchedule(given);
  await loadCron();
  // oxlint-disable-next-line typescript/no-unnecessary-condition -- JavaScript can pass null, which is refused below.
  if (typeof given?.cron === "string") for (const fields of alternativesOf(given.cron)) checkFields(fields);
  const schedule = readSchedule(given);
  checkTimeZone(given.timeZone ?? "UTC");
  if (schedule.next(Date.now()) === Infinity)
    throw new RangeError(`the cron expression "${given.cron}" matches no date`);
  return schedule;
}

function checkFields(fields: readonly string[]): void {
  if (fields.length !== 5 && fields.length !== 6) return;
  const time = fields.slice(0, -3);
  const [day = "", month = "", weekday = ""] = fields.slice(-3);
  const spelled = (...rest: readonly string[]): string => `"${[...time, ...rest].join(" ")}"`;
  const refuse = (reason: string): never => {
    throw new RangeError(`the cron expression "${fields.join(" ")}" is ambiguous: ${reason}`);
  };
  if ([...time, month].some((field) => field.includes("?"))) {
    const hint =
      fields.length === 6 ? `. If it is from AWS EventBridge, whose sixth field is the year, leave that out` : "";
    refuse(`a ? can stand only for the day of the month or of the week, so write * for any value${hint}`);
  }
  const isAny = (field: string): boolean => field === "*" || field === "?";
  if (!isAny(day) && !isAny(weekday) && !weekday.startsWith("+")) {
    const [both, either] = [
      spelled(day, month, `+${weekday}`),
      spelled(day, month, "*", "or", ...time, "*", month, weekday),
    ];
    refuse(
      `it restricts the day of the month and the day of the week. Write ${both} if both must match, and ${either} if either is enough`,
    );
  }
  // A number after # or / is a count, and not a day.
  const number = /(?<![#/\d])\d+/g;
  if (day === "?" && weekday.search(number) >= 0) {
    const named = (sunday: number): string => weekday.replaceAll(number, (n) => DAYS[(Number(n) + 7 - sunday) % 7]!);
    refuse(
      `Quartz and AWS count the days of the week from Sunday as 1, and others from Monday as 1. Write ${named(1)} for the first meaning, or ${named(0)} for the second`,
    );
  }
}

/** `Intl` also accepts abbreviations such as BST, which it takes for Bangladesh. `Temporal` knows only IANA's names. */
function checkTimeZone(timeZone: string): void {
  try {
    const { timeZoneId } = Temporal.Now.zonedDateTimeISO(timeZone);
    if (timeZoneId.toLowerCase() === timeZone.toLowerCase() && /^[a-z]/i.test(timeZone)) return;
  } catch {
    // The error below says more than Temporal's.
  }
  throw wrongZone(RangeError, timeZone);
}
