/**
 * Computes the data for the gossip chart. The chart follows one event or fault, and shows over time how many nodes hold
 * each belief about it, such as "informed" or "suspect".
 */

import type { Frame } from "../../play/frame.ts";
import { type Belief, beliefOf, topicOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

export interface Spread {
  /** The length of the time axis, and the distance of its ticks. */
  readonly spanMs: number;
  readonly tickMs: number;
  /**
   * One curve for each belief that a node can hold, such as "suspect". It gives the number of such nodes at `SAMPLES +
   * 1` evenly spaced times, up to the moment on screen.
   */
  readonly counts: ReadonlyMap<Belief, readonly number[]>;
}

interface Change {
  readonly afterMs: number;
  readonly belief: Belief;
  readonly by: 1 | -1;
}

export const SAMPLES = 100;
const TICKS = 4;
const TICKS_MS = [500, 1_000, 2_000, 3_000, 5_000, 10_000, 15_000, 30_000, 60_000, 150_000];

export function spreadOf(frame: Frame<GossipView>): Spread {
  const changes = changesOf(frame);
  const passedMs = frame.atMs - topicOf(frame).atMs;
  // The time axis normally ends at the last change. As long as some node still holds a suspicion, the axis extends to
  // the current time instead.
  const suspects = changes.reduce((sum, { belief, by }) => sum + (belief === "suspect" ? by : 0), 0);
  const lastMs = changes.reduce((last, { afterMs }) => Math.max(last, afterMs), 0);
  const neededMs = suspects > 0 ? passedMs : lastMs;
  const tickMs = TICKS_MS.find((ms) => ms * TICKS >= neededMs) ?? TICKS_MS.at(-1)!;
  const spanMs = tickMs * TICKS;
  const sampleOf = (ms: number): number => Math.min(SAMPLES, Math.ceil((ms / spanMs) * SAMPLES));
  const counts = new Map<Belief, number[]>();
  for (const { afterMs, belief, by } of changes) {
    if (!counts.has(belief)) counts.set(belief, Array<number>(sampleOf(passedMs) + 1).fill(0));
    counts.get(belief)![sampleOf(afterMs)]! += by;
  }
  for (const sums of counts.values()) {
    for (let i = 1; i < sums.length; i++) sums[i]! += sums[i - 1]!;
  }
  return { spanMs, tickMs, counts };
}

/**
 * Lists every change in what a node believes about the news that the picture is following. A node counts as believing
 * nothing while it is down or paused.
 */
function changesOf(frame: Frame<GossipView>): readonly Change[] {
  const topic = topicOf(frame);
  const changes: Change[] = [];
  for (const { id } of frame.nodes) {
    let before: Belief = "old";
    for (const { atMs, value } of frame.statesOf(id, topic.atMs)) {
      const { view, isPaused } = value;
      const belief = view === undefined || isPaused ? "old" : beliefOf(view, topic);
      if (belief === before) continue;
      const afterMs = Math.max(0, atMs - topic.atMs);
      if (before !== "old") changes.push({ afterMs, belief: before, by: -1 });
      if (belief !== "old") changes.push({ afterMs, belief, by: 1 });
      before = belief;
    }
  }
  return changes;
}
