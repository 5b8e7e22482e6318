/** What a job should do, as opposed to the record of what it has done. This file also loads in a browser. */

import { QuorateError } from "@quorate/calls";

import { LATER_RELEASE } from "./record.ts";
import { type CronSchedule, readSchedule, type Schedule } from "./schedule.ts";

/** Due times that have had no run: the latest one, and how many came before it. */
export interface Overdue {
  readonly due: number;
  readonly missed: number;
}

/** A definition as it is stored in JSON. Times are in milliseconds since 1970 UTC. */
export interface Definition {
  /**
   * The version of the format, which is 1 if it is missing. A later release may add fields, and raises this if it
   * changes the meaning of one.
   */
  readonly version?: number;
  /** The job's name, which is `GROUP/KEY` for a stored schedule. Each run holds the lock with this name. */
  readonly name: string;
  readonly schedule: number | CronSchedule;
  /**
   * When the first instance with this schedule started. For a stored schedule, it is when that was last changed or
   * resumed, and its due times begin there.
   */
  readonly since: number;
  /** What was overdue when a stored schedule was last changed or paused. It is owed until the record has reached it. */
  readonly owed?: Overdue | undefined;
  readonly isPaused?: boolean | undefined;
  /** The time of the latest request for an extra run. It rises with each request. */
  readonly triggeredAt?: number | undefined;
}

/** A definition with its due times. */
export interface ReadDefinition extends Definition {
  readonly times: Schedule;
}

/**
 * Reads a definition. The cron library must have been loaded, if it has a cron schedule.
 * @throws QuorateError `refused` if the text is no definition of this format.
 */
export function parseDefinition(key: string, text: string): ReadDefinition {
  let problem = "does not describe a scheduled job: delete it";
  try {
    const definition: Definition = JSON.parse(text);
    const { version = 1, name, schedule, since } = definition;
    if (version !== 1) problem = LATER_RELEASE;
    else if (typeof name === "string" && Number.isFinite(since))
      return { ...definition, times: readSchedule(schedule) };
  } catch {
    // Whatever else is wrong with the text, the remedy is the same.
  }
  throw new QuorateError("refused", `${key} ${problem}`);
}

export function definitionText({ times: _times, ...definition }: Definition & { readonly times?: Schedule }): string {
  return JSON.stringify({ version: 1, ...definition });
}
