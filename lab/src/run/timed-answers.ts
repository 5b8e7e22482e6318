/**
 * Gives each choice the result that it had in another run at about the same time. If results were matched by counting,
 * one extra or missing choice would shift all later ones. Periodic timers keep their times, however. So after a
 * decision has been removed, matching by time keeps the run similar to the original for longer.
 */

import type { NodeId } from "@quorate/kernel";

import type { Answer, Entry } from "./decision-log.ts";
import type { ChoiceKind } from "./intervention.ts";
import { type About, type Answers, ByQuestion } from "./listed-choices.ts";

/**
 * The recorded results of choices in chronological order, with one list for each kind of choice and each node, link or
 * timer.
 */
type Lanes = ByQuestion<Answer[]>;

/** A recorded run whose choices are to be reused. `gone` has the entries that were removed from it. */
export interface Past {
  readonly lanes: Lanes;
  readonly gone: ReadonlySet<Entry>;
  /** The tolerance for the time of a choice, in milliseconds. */
  readonly leewayMs: number;
}

export function lanesOf(nodes: readonly NodeId[], entries: readonly Entry[]): Lanes {
  const lanes: Lanes = new ByQuestion(nodes);
  for (const entry of entries) {
    if (entry.type === "answer") lanes.for(entry.kind, entry.on, () => []).push(entry);
  }
  return lanes;
}

export class TimedAnswers implements Answers {
  private readonly past: Past;
  private readonly clock: { readonly now: number };
  /**
   * For each list of recorded results, the position that the replay has reached. Earlier results were used, or skipped
   * as too old.
   */
  private readonly given: Map<readonly Answer[], number> = new Map();

  constructor(past: Past, clock: { readonly now: number }) {
    this.past = past;
    this.clock = clock;
  }

  next(kind: ChoiceKind, about: About): number | undefined {
    const { lanes, gone, leewayMs } = this.past;
    const lane = lanes.get(kind, about);
    if (lane === undefined) return undefined;
    const { now } = this.clock;
    let next = this.given.get(lane) ?? 0;
    while (next < lane.length && lane[next]!.at < now - leewayMs) next++;
    const answer = lane[next];
    const isDue = answer !== undefined && answer.at <= now + leewayMs;
    this.given.set(lane, isDue ? next + 1 : next);
    return !isDue || answer.isDefault || gone.has(answer) ? undefined : answer.value;
  }
}
