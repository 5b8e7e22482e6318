/**
 * The order in which members are probed: a shuffled round robin (SWIM §4.3), which bounds the time until a crash is
 * detected.
 *
 * The member table's slot numbers are shuffled lazily. Each draw performs one step of a Fisher–Yates shuffle, and only
 * the numbers that have moved are stored. A member that is added during a round has the same chance to come next as any
 * other that is still unprobed.
 */

import type { Chooser } from "./random-members.ts";

export class ProbeOrder {
  private drawn = 0;
  /**
   * The shuffled array, stored sparsely as a map from index to value. An index that is not in the map holds its own
   * number.
   */
  private readonly moved: Map<number, number> = new Map();

  /** Draws the next slot number below `size`. Returns `undefined` at the end of a round. */
  draw(ctx: Chooser, size: number): number | undefined {
    if (this.drawn >= size) return undefined;
    const first = this.drawn++;
    const chosen = first + ctx.choose(size - first);
    const number = this.moved.get(chosen) ?? chosen;
    const displaced = this.moved.get(first) ?? first;
    this.moved.delete(first);
    if (chosen !== first) this.moved.set(chosen, displaced);
    return number;
  }

  restart(): void {
    this.drawn = 0;
    this.moved.clear();
  }
}
