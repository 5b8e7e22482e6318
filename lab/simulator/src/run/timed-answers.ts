/**
 * Replays a recorded run by giving each choice the result that was recorded at about the same time. The alternative is
 * to give the nth choice the nth result, but then one extra or missing choice shifts all later ones. Periodic timers
 * still fire at the same times after a decision is removed, so matching by time stays close to the original for longer.
 */

import type { NodeId } from "@quorate/kernel";

import type { Answer, Entry } from "./decision-log.ts";
import type { ChoiceKind } from "./intervention.ts";
import { type About, type Answers, ByChoicePoint } from "./listed-choices.ts";

/**
 * The recorded results of the simulator's choices, in chronological order. Each recurring choice, such as the delay on
 * one link, has its own list.
 */
type RecordedAnswers = ByChoicePoint<Answer[]>;

/** A recorded run whose choices are to be reused. `gone` has the entries that were removed from it. */
export interface Past {
  readonly recorded: RecordedAnswers;
  readonly gone: ReadonlySet<Entry>;
  /** A choice may reuse a recorded result if their times differ by at most this many milliseconds. */
  readonly leewayMs: number;
}

export function answersOf(nodes: readonly NodeId[], entries: readonly Entry[]): RecordedAnswers {
  const recorded: RecordedAnswers = new ByChoicePoint(nodes);
  for (const entry of entries) {
    if (entry.type === "answer") recorded.for(entry.kind, entry.on, () => []).push(entry);
  }
  return recorded;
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
    const { recorded, gone, leewayMs } = this.past;
    const answers = recorded.get(kind, about);
    if (answers === undefined) return undefined;
    const { now } = this.clock;
    let next = this.given.get(answers) ?? 0;
    while (next < answers.length && answers[next]!.at < now - leewayMs) next++;
    const answer = answers[next];
    const isDue = answer !== undefined && answer.at <= now + leewayMs;
    this.given.set(answers, isDue ? next + 1 : next);
    return !isDue || answer.isDefault || gone.has(answer) ? undefined : answer.value;
  }
}
