/** Counts what a protocol has done up to a moment. */

import type { Recording } from "../play/recording.ts";
import type { Session } from "../play/session.ts";
import { firstAfter } from "../play/track.ts";
import type { Group } from "./comparison.ts";

export interface Tally {
  readonly messages: number;
  /** Completed disk writes of all nodes. */
  readonly writes: number;
  readonly served: number;
  readonly interruptedMs: number;
}

/**
 * Caches running totals for each recording: element `t` is the number of interrupted milliseconds before time `t`. The
 * array is extended as later moments are shown.
 */
const interruptions: WeakMap<Recording, number[]> = new WeakMap();

export function tallyOf({ recording, display, frame, nowMs }: Session, group: Group): Tally {
  const sums = interruptions.get(recording) ?? [0];
  interruptions.set(recording, sums);
  while (sums.length <= nowMs) {
    const { tone } = display.headline(frame.at(sums.length - 1));
    sums.push(sums.at(-1)! + (group.isInterrupted(tone) ? 1 : 0));
  }
  return {
    messages: firstAfter(recording.sentTimes, nowMs),
    writes: firstAfter(recording.syncTimes, nowMs),
    served: frame.operations.filter(({ response }) => response?.isServed === true).length,
    interruptedMs: sums[Math.floor(nowMs)]!,
  };
}
