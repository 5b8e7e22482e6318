/**
 * Remembers where the recent changes were made, and which dots they have removed. It serves replicas that catch up by
 * version.
 *
 * The state cannot tell either. It has no index from a dot to its place, so both sides of a catch-up would have to
 * search all of it. And it has no tombstones, so it shows that a dot was removed, but not by which change. A replica
 * would therefore have to be told about every removal in history, as in Yjs.
 *
 * The log is bounded and is not stored. A replica that is further behind than the log reaches pays both of those costs.
 */

import { type CausalContext } from "./context.ts";
import { counterOf, indexOf, type PackedDot } from "./dots.ts";
import { type Key } from "./stores.ts";

/** The log holds at most this many dots and steps of paths. Overwriting a field of a list's element takes five. */
export const LOG_SIZE = 5120;
/**
 * A long key counts as a further step for every so many characters, because the log may be all that keeps it in memory.
 */
const STEP_CHARACTERS = 48;

/**
 * Paths from the root of the state, in one flat array because a tree for each change would take several times the
 * memory. Each path's keys are followed by a flag. It is true if dots may have been removed anywhere below that path.
 */
export type Paths = (Key | boolean)[];

/** One local change, or all changes of one merge. */
export interface LogEntry {
  /** Identifies the changes, by the highest dot of each actor among them. */
  readonly causes: readonly PackedDot[];
  /** The dots that were removed, or whose items were amended. */
  readonly removed: readonly PackedDot[];
  /** Where dots were added, removed or amended. */
  readonly paths: Readonly<Paths>;
}

export class ChangeLog {
  private readonly entries: LogEntry[] = [];
  private size = 0;
  /**
   * For each actor's index, the dot of its latest change that is missing from the log. The log cannot serve a replica
   * that lacks it.
   */
  private readonly forgotten = new Map<number, PackedDot>();

  record(entry: LogEntry): void {
    this.entries.push(entry);
    this.size += sizeOf(entry);
    while (this.size > LOG_SIZE) {
      const oldest = this.entries.shift()!;
      this.size -= sizeOf(oldest);
      this.forget(oldest.causes);
    }
  }

  /** Notes that the log lacks these changes. */
  forget(causes: readonly PackedDot[]): void {
    for (const dot of causes) {
      this.forgotten.set(indexOf(dot), Math.max(dot, this.forgotten.get(indexOf(dot)) ?? 0));
    }
  }

  /** Returns the changes that a replica with this version may lack, or `undefined` if the log cannot tell. */
  since(version: CausalContext): readonly LogEntry[] | undefined {
    const isMissed = (dot: PackedDot): boolean => counterOf(dot) > version.upTo(indexOf(dot));
    if ([...this.forgotten.values()].some(isMissed)) return undefined;
    return this.entries.filter(({ causes }) => causes.some(isMissed));
  }
}

function sizeOf({ causes, removed, paths }: LogEntry): number {
  let size = causes.length + removed.length + paths.length;
  for (const key of paths) if (typeof key === "string") size += Math.floor(key.length / STEP_CHARACTERS);
  return size;
}
