/**
 * The rules for which run a job owes. They are the same for `every` and for stored schedules, except for where a
 * schedule begins. This file also loads in a browser.
 */

import type { Overdue, ReadDefinition } from "./definition.ts";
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
  const triggeredAt = isTriggered(last, timetable) ? timetable.triggeredAt : last?.triggeredAt;
  const all = joined(returnedRun(last, timetable), overdue(last, timetable, now));
  if (all !== undefined && nextScheduled(last, timetable) <= now) return { ...all, triggeredAt };
  // An extra run of a paused schedule takes the place of what was overdue before the pause.
  return { due: all?.due ?? last?.due ?? timetable.since, missed: countOf(all), triggeredAt, isTriggered: true };
}

/** Returns the due times that have passed since the one in the record, if there are any. */
export function overdue(last: JobRecord | undefined, timetable: Timetable, now: number): Overdue | undefined {
  const { times, isPaused, isStored } = timetable;
  const owed = stillOwed(last, timetable);
  const first = isPaused === true ? Infinity : firstUnclaimed(last, timetable);
  if (first > now) return owed;
  const due = times.next(first) > now ? first : times.latest(now);
  const hasHistory = last !== undefined || isStored;
  return joined(owed, { due, missed: due === first || !hasHistory ? 0 : 1 + times.countBetween(first, due) });
}

/** Returns the first due time that has had no run, unless the schedule is paused. */
function nextScheduled(last: JobRecord | undefined, timetable: Timetable): number {
  if (timetable.isPaused === true) return Infinity;
  return (returnedRun(last, timetable) ?? stillOwed(last, timetable))?.due ?? firstUnclaimed(last, timetable);
}

/** Returns the first due time of the current schedule that nobody has claimed. */
function firstUnclaimed(last: JobRecord | undefined, timetable: Timetable): number {
  const { times, since, isStored, owed } = timetable;
  // A new or changed schedule owes no run for the time before it began. Only a period of `every` is due at once.
  if (isStored || isNewCron(last, timetable)) return times.next(Math.max(since, last?.due ?? 0, owed?.due ?? 0));
  return last === undefined ? times.latest(since) : times.next(last.due);
}

/** Returns the run that was claimed but has never begun, with the missed due times that it was to report. */
function returnedRun(last: JobRecord | undefined, timetable: Timetable): Overdue | undefined {
  return last?.state === "returned" && !isNewCron(last, timetable) ? { due: last.due, missed: last.missed } : undefined;
}

function stillOwed(last: JobRecord | undefined, { owed }: Timetable): Overdue | undefined {
  return owed !== undefined && owed.due > (last?.due ?? -Infinity) ? owed : undefined;
}

/** If several due times have passed, only the latest is made up, and the others count as missed. */
function joined(earlier: Overdue | undefined, later: Overdue | undefined): Overdue | undefined {
  return later === undefined ? earlier : { due: later.due, missed: later.missed + countOf(earlier) };
}

function countOf(times: Overdue | undefined): number {
  return times === undefined ? 0 : times.missed + 1;
}

function isTriggered(last: JobRecord | undefined, { triggeredAt }: Timetable): boolean {
  return triggeredAt !== undefined && triggeredAt > (last?.triggeredAt ?? -Infinity);
}
