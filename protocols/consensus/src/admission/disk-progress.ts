/**
 * Describes how far a disk has been written. A disk cannot tell that it is an older copy of itself, so the other
 * members record its progress, and compare it at each of its starts (admission-A5).
 */

import { type Codec, type Fields, list, struct, text, uint } from "@quorate/kernel";

export interface DiskProgress {
  /**
   * The random id of the data directory, which is drawn when that is first used. It is neither a path nor the disk id.
   */
  readonly directory: string;
  /** How often a node has started from this disk. */
  readonly runCount: number;
  /** The random id of the latest run. It tells apart two copies that have started equally often. */
  readonly run: string;
  /** The time of day of the latest start, in milliseconds. It rises with each start, even if the clock was set back. */
  readonly startedMs: number;
  /**
   * The sequence number of the last durable record in the disk's write-ahead log, which all groups share. It never
   * decreases.
   */
  readonly position: number;
}

export const diskProgressCodec: Codec<DiskProgress> = struct<DiskProgress>({
  directory: text,
  runCount: uint,
  run: text,
  startedMs: uint,
  position: uint,
});

/** How many earlier runs a disk remembers. A run lasts from one start of the node to the next. */
const REMEMBERED_RUNS = 32;

/** The progress of a disk at its latest start, together with its earlier runs. */
export interface RunHistory {
  readonly disk: DiskProgress;
  /** The earlier runs, the latest first. `position` is the last position that the run left on this disk. */
  readonly earlier: readonly Pick<DiskProgress, "run" | "position">[];
}

export const runHistoryFields: Fields<RunHistory> = {
  disk: diskProgressCodec,
  earlier: list(struct({ run: text, position: uint })),
};

/** Returns a disk's history after one more start, which has the id `run` and finds the log at `position`. */
export function restarted({ disk, earlier }: RunHistory, run: string, position: number, wallMs: number): RunHistory {
  const startedMs = Math.max(wallMs, disk.startedMs + 1);
  return {
    disk: { directory: disk.directory, runCount: disk.runCount + 1, run, startedMs, position },
    earlier: [{ run: disk.run, position }, ...earlier].slice(0, REMEMBERED_RUNS),
  };
}

/**
 * Whether a disk lacks data that another member has `seen` on it.
 *
 * The number of starts and the position are not enough, because a disk that was rolled back reaches the old numbers
 * again after a few restarts. So the disk's history must also contain the run that the other member has seen, and
 * that run must have written at least as far.
 */
export function hasLostData({ disk, earlier }: RunHistory, seen: DiskProgress): boolean {
  if (disk.directory !== seen.directory || disk.runCount < seen.runCount) return true;
  if (disk.runCount === seen.runCount) return disk.run !== seen.run;
  const then = earlier[disk.runCount - seen.runCount - 1] ?? { run: seen.run, position: disk.position };
  return then.run !== seen.run || then.position < seen.position;
}
