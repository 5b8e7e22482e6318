/** Counts what a protocol has done up to a moment. */

import { Frame } from "../play/frame.ts";
import type { Recording } from "../play/recording.ts";
import type { Session } from "../play/session.ts";
import { firstAfter } from "../play/track.ts";
import type { Group } from "./contest.ts";

export interface Tally {
  readonly messages: number;
  /** Completed disk writes of all nodes. */
  readonly writes: number;
  readonly served: number;
  readonly interruptedMs: number;
}

/** The state is checked at this interval. */
const STEP_MS = 10;

/** The moments of a recording at which the protocol was interrupted. */
const interruptions: WeakMap<Recording, { nextMs: number; moments: number[] }> = new WeakMap();

export function tallyOf({ recording, display, frame, nowMs }: Session, group: Group): Tally {
  const checked = interruptions.get(recording) ?? { nextMs: 0, moments: [] };
  interruptions.set(recording, checked);
  const { moments } = checked;
  for (; checked.nextMs <= nowMs; checked.nextMs += STEP_MS) {
    const { tone } = display.headline(new Frame(recording, checked.nextMs));
    if (group.isInterrupted(tone)) moments.push(checked.nextMs);
  }
  return {
    messages: firstAfter(recording.sentTimes, nowMs),
    writes: firstAfter(recording.syncTimes, nowMs),
    served: frame.operations.filter(({ response }) => response?.isServed === true).length,
    interruptedMs: firstAfter(moments, nowMs) * STEP_MS,
  };
}
