/**
 * Remembers which dots the recent changes have removed.
 *
 * The state has no tombstones, so it shows that a dot was removed, but not by which change. A replica that catches up
 * by version would therefore have to be told about every removal in history, as in Yjs. With this log, it is told only
 * about the removals that it has missed. The log is bounded and is not stored. A replica that is further behind than
 * the log reaches is told about all removals.
 */

import { type CausalContext } from "./context.ts";
import { counterOf, indexOf, type PackedDot } from "./dots.ts";

/** The log holds at most this many dots. */
export const MAX_REMOVALS = 2048;

interface Entry {
  /** Identifies the changes that made these removals, by the highest dot of each actor among them. */
  readonly causes: readonly PackedDot[];
  /** The dots that were removed, or whose items were amended. */
  readonly dots: readonly PackedDot[];
}

export class Removals {
  private readonly entries: Entry[] = [];
  private size = 0;
  /**
   * For each actor's index, the dot of its latest change whose removals are missing from the log. The log cannot serve
   * a replica that lacks this dot.
   */
  private readonly forgotten = new Map<number, PackedDot>();

  record(causes: readonly PackedDot[], dots: readonly PackedDot[]): void {
    this.entries.push({ causes, dots });
    this.size += causes.length + dots.length;
    while (this.size > MAX_REMOVALS) {
      const oldest = this.entries.shift()!;
      this.size -= oldest.causes.length + oldest.dots.length;
      this.forget(oldest.causes);
    }
  }

  /** Notes that the log does not know what these changes have removed. */
  forget(causes: readonly PackedDot[]): void {
    for (const dot of causes) {
      this.forgotten.set(indexOf(dot), Math.max(dot, this.forgotten.get(indexOf(dot)) ?? 0));
    }
  }

  /** Returns the removals that a replica with this version may lack, or `undefined` if the log cannot tell. */
  since(version: CausalContext): readonly PackedDot[] | undefined {
    const isMissed = (dot: PackedDot): boolean => counterOf(dot) > version.upTo(indexOf(dot));
    if ([...this.forgotten.values()].some(isMissed)) return undefined;
    return this.entries.flatMap(({ causes, dots }) => (causes.some(isMissed) ? dots : []));
  }
}
