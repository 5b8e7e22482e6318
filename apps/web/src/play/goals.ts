/**
 * Works out when each goal was reached in a run. Goals are the tasks that the page suggests to the reader, and they
 * count only in order.
 */

import type { Goal } from "../protocols/display.ts";
import { Frame } from "./frame.ts";
import type { Recording } from "./recording.ts";

/** Goals are checked at this interval. */
const STEP_MS = 20;

export class GoalTimes {
  private readonly recording: Recording;
  private readonly goals: readonly Goal<unknown>[];
  /** The times at which the goals were reached, one after the other. */
  private readonly times: number[] = [];
  private nextMs = STEP_MS;

  constructor(recording: Recording, goals: readonly Goal<unknown>[]) {
    this.recording = recording;
    this.goals = goals;
  }

  /** Returns how many goals have been reached by time `ms` of the recording. */
  reachedAt(ms: number): number {
    const { recording, goals, times } = this;
    // A violation ends the run and may itself be the goal, so check that moment even if it falls between two regular
    // checks.
    const lastMs = ms === recording.finding?.atMs ? ms + STEP_MS - 1 : ms;
    for (; this.nextMs <= lastMs && times.length < goals.length; this.nextMs += STEP_MS) {
      const frame = new Frame(recording, Math.min(ms, this.nextMs));
      if (goals[times.length]!.isReached(frame, times.at(-1) ?? 0)) times.push(frame.atMs);
    }
    return times.filter((each) => each <= ms).length;
  }
}
