/**
 * A node's health score: the Local Health Multiplier (LHM) of Lifeguard (Dadgar, Phillips, Currey 2017).
 *
 * A node that gets no answers may itself be the slow one. Each sign of that raises the score, and each successful probe
 * lowers it. While its score is high, the node waits longer before it suspects others.
 */

import type { Context } from "@quorate/kernel";

import type { SwimVocabulary } from "./messages.ts";

export class Awareness {
  /** The health score. 0 is healthy, and higher is worse. */
  score = 0;
  readonly max: number;

  /**
   * Starts with a healthy score.
   * @param max - The score always stays below this value.
   */
  constructor(max: number) {
    this.max = max;
  }

  adjust(ctx: Context<SwimVocabulary>, delta: number): void {
    const score = Math.min(this.max - 1, Math.max(0, this.score + delta));
    if (score === this.score) return;
    this.score = score;
    ctx.note({ type: "health", score });
  }

  /** Stretches a timeout according to the score: returns `ms` times the score plus one. */
  scale(ms: number): number {
    return ms * (this.score + 1);
  }
}
