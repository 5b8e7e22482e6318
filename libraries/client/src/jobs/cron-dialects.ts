/**
 * Refuses the cron expressions that mean different things to different schedulers, because we cannot know from which
 * one an author has copied. Each error names an exact spelling for each meaning.
 */

/// <reference lib="esnext.temporal" />

import { alternativesOf, type CronSchedule, loadCron, readSchedule, type Schedule, wrongZone } from "./schedule.ts";

const DAYS = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];
const MOST = { characters: 1000, alternatives: 20 };

/**
 * Reads a schedule that the application has given. One that is already stored keeps its meaning, and is not checked.
 * @throws TypeError or RangeError for a schedule that is invalid, ambiguous or never due.
 */
export async function checkedSchedule(given: number | CronSchedule): Promise<Schedule> {
  if (typeof given !== "object") return readSchedule(given);
  await loadCron();
  // oxlint-disable-next-line typescript/no-unnecessary-condition -- JavaScript can pass null, which is refused below.
  const alternatives = typeof given?.cron === "string" ? checkedAlternatives(given.cron) : [];
  if (alternatives.length > 0 && typeof given.timeZone === "string") checkTimeZone(given.timeZone);
  const schedule = readSchedule(given);
  for (const cron of alternatives) {
    if (readSchedule({ ...given, cron }).next(Date.now()) === Infinity)
      throw new RangeError(`the cron expression "${cron}" matches no date`);
  }
  return schedule;
}

/** Returns the expressions that `or` combines. Their size is limited, because they may come from a tenant. */
function checkedAlternatives(cron: string): readonly string[] {
  if (cron.length > MOST.characters)
    throw new RangeError(`the cron expression has ${cron.length} characters, and the limit is ${MOST.characters}`);
  const all = alternativesOf(cron);
  if (all.length > MOST.alternatives)
    throw new RangeError(`the schedule combines ${all.length} expressions, and the limit is ${MOST.alternatives}`);
  for (const fields of all) checkFields(fields);
  return all.map((fields) => fields.join(" "));
}

function checkFields(fields: readonly string[]): void {
  if (fields.length === 7) {
    throw new RangeError(
      `"${fields.join(" ")}" is not a cron expression, because there is no field for the year. Write "${fields.slice(0, 6).join(" ")}" for every year`,
    );
  }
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
  if (weekday.toUpperCase() === "L") {
    refuse(
      `Quartz and AWS take an L without a day of the week for Saturday. Write ${spelled("*", month, "SAT")} for every Saturday, ${spelled("L", month, "*")} for the last day of the month, or ${spelled("*", month, "FRI#L")} for its last Friday`,
    );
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
