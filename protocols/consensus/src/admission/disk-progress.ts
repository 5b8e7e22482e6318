/**
 * Describes how far a disk has been written. A disk cannot tell that it is an older copy of itself, so the other members
 * record its progress, and compare it at each of its starts (admission-A5).
 */

import { type Codec, type Fields, list, struct, text, uint } from "@quorate/kernel";

export interface DiskProgress {
  /** A random id that the disk draws when it is first used. */
  readonly directory: string;
  /** How often a node has started from this disk. */
  readonly starts: number;
  /** The random id of the latest start. It tells apart two copies that have started equally often. */
  readonly start: string;
  /** The time of day of the latest start, in milliseconds. It rises with each start, even if the clock was set back. */
  readonly startedMs: number;
  /** The position of the last durable record in the disk's log. It never decreases. */
  readonly position: number;
}

export const diskProgressCodec: Codec<DiskProgress> = struct<DiskProgress>({
  directory: text,
  starts: uint,
  start: text,
  startedMs: uint,
  position: uint,
});

/** How many earlier runs a disk remembers. A run lasts from one start of the node to the next. */
const REMEMBERED_RUNS = 32;

/** The progress of a disk at its latest start, together with its earlier runs. */
export interface RunHistory {
  readonly disk: DiskProgress;
  /** The earlier runs, the latest first. `position` is the last position that the run left on this disk. */
  readonly earlier: readonly Pick<DiskProgress, "start" | "position">[];
}

export const runHistoryFields: Fields<RunHistory> = {
  disk: diskProgressCodec,
  earlier: list(struct({ start: text, position: uint })),
};

/** Returns a disk's history after one more start, which has the id `start` and finds the log at `position`. */
export function restarted({ disk, earlier }: RunHistory, start: string, position: number, wallMs: number): RunHistory {
  const startedMs = Math.max(wallMs, disk.startedMs + 1);
  return {
    disk: { directory: disk.directory, starts: disk.starts + 1, start, startedMs, position },
    earlier: [{ start: disk.start, position }, ...earlier].slice(0, REMEMBERED_RUNS),
  };
}

/**
 * Whether a disk lacks data that another member has `seen` on it.
 *
 * The number of starts and the position are not enough, because a disk that was rolled back reaches the old numbers
 * again after a few restarts. So the disk's history must also contain the start that the other member has seen, and
 * that run must have written at least as far.
 */
export function hasLostData({ disk, earlier }: RunHistory, seen: DiskProgress): boolean {
  if (disk.directory !== seen.directory || disk.starts < seen.starts) return true;
  if (disk.starts === seen.starts) return disk.start !== seen.start;
  const run = earlier[disk.starts - seen.starts - 1] ?? { start: seen.start, position: disk.position };
  return run.start !== seen.start || run.position < seen.position;
}
