/**
 * The rules for which run a job owes. They are the same for `every` and for stored schedules, except for where a
 * schedule begins. This file also loads in a browser.
 */

import type { ReadDefinition } from "./definition.ts";
import type { JobRecord } from "./record.ts";

/** A job's definition, and whether that is a stored schedule. */
export interface Timetable extends ReadDefinition {
  readonly isStored: boolean;
}

/** Returns the first due time that has had no run, or the time of a trigger that has had none if that is earlier. */
export function nextDue(last: JobRecord | undefined, timetable: Timetable): number {
  return Math.min(nextScheduled(last, timetable), isTriggered(last, timetable) ? timetable.triggeredAt! : Infinity);
}

/**
 * Whether `every` has a cron schedule that its record does not know yet. Instances with different schedules can run at
 * the same time, so the record says which one began when.
 */
export function isNewCron(last: JobRecord | undefined, { isStored, times }: Timetable): boolean {
  return !isStored && times.cron !== undefined && times.cron !== last?.cron;
}

/** Returns the fields of the record that claims the run which is due now. It also serves any pending trigger. */
export function dueRun(
  last: JobRecord | undefined,
  timetable: Timetable,
  now: number,
): Pick<JobRecord, "due" | "missed" | "triggeredAt" | "isTriggered"> {
  const { times, since } = timetable;
  const first = nextScheduled(last, timetable);
  const triggeredAt = isTriggered(last, timetable) ? timetable.triggeredAt : last?.triggeredAt;
  if (first > now) return { due: last?.due ?? since, missed: 0, triggeredAt, isTriggered: true };
  // If several due times have passed, only the latest is made up.
  const due = times.next(first) > now ? first : times.latest(now);
  const hasHistory = last !== undefined || timetable.isStored;
  const skipped = due === first || !hasHistory ? 0 : 1 + times.countBetween(first, due);
  // A returned run was to report the due times that were missed before it.
  return { due, missed: skipped + (last?.state === "returned" ? last.missed : 0), triggeredAt };
}

/** Returns the first due time of the schedule that has had no run. */
export function nextScheduled(last: JobRecord | undefined, timetable: Timetable): number {
  const { times, since, isStored } = timetable;
  if (timetable.isPaused === true) return Infinity;
  // A new or changed schedule owes no run for the time before it began. Only a period of `every` is due at once.
  if (last === undefined) return isStored || times.cron !== undefined ? times.next(since) : times.latest(since);
  if ((isStored && last.due <= since) || isNewCron(last, timetable)) return times.next(Math.max(since, last.due));
  return last.state === "returned" ? last.due : times.next(last.due);
}

function isTriggered(last: JobRecord | undefined, { triggeredAt }: Timetable): boolean {
  return triggeredAt !== undefined && triggeredAt > (last?.triggeredAt ?? -Infinity);
}
