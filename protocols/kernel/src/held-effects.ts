/** Effects that wait until the records persisted before them are durable (K4). Drivers have one queue per process. */

import type { Position } from "./process.ts";

export class HeldEffects<E extends { readonly position: Position }> {
  private effects: E[] = [];

  /**
   * Queues an effect until the records before it are durable.
   * @param effect - Its `position` is that of the last record persisted before the effect. It must not decrease from
   *   one effect to the next.
   */
  hold(effect: E): void {
    this.effects.push(effect);
  }

  /**
   * Call this when all records up to `durable` are on stable storage. Removes and returns the effects that waited for
   * those records, in their original order. The caller may queue further effects while it performs them.
   */
  release(durable: Position): readonly E[] {
    const { effects } = this;
    let count = 0;
    while (count < effects.length && effects[count]!.position <= durable) count++;
    return count === 0 ? [] : effects.splice(0, count);
  }

  get size(): number {
    return this.effects.length;
  }

  /** The process has crashed or stopped. Removes and returns all held effects, which must not be performed. */
  clear(): readonly E[] {
    const lost = this.effects;
    this.effects = [];
    return lost;
  }
}
