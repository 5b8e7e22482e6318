/**
 * Describes how far a node's disk has been written. Other nodes record this state. If a disk is behind what another
 * node has recorded, it was wiped, replaced or restored from an older copy (kernel K21).
 */

import { type Codec, type Fields, list, struct, text, uint } from "./codec.ts";

export interface DiskState {
  /** Random id of the data directory, created when the disk is first used. */
  readonly directory: string;
  /** Number of the node's starts from this disk. */
  readonly starts: number;
  /** Random id of the node's latest start. It distinguishes copies of a disk that have the same number of starts. */
  readonly start: string;
  /** The position of the last durable record; never decreases. */
  readonly position: number;
}

/** What a node has recorded of another node's disk. */
export interface SeenDisk extends DiskState {
  /**
   * Whether the disk was ever found to be rolled back to an older copy. The flag is never cleared. After enough
   * restarts, the copy's `starts` and `position` look up to date again, but the lost data is still missing.
   */
  readonly isRolledBack?: boolean;
}

export const diskStateCodec: Codec<DiskState> = struct<DiskState>({
  directory: text,
  starts: uint,
  start: text,
  position: uint,
});

/**
 * Whether a disk has lost records that another node has recorded as durable.
 *
 * @param disk - Its state at the latest start.
 * @param seen - The last state that the other node has recorded.
 */
export function isSetBack(disk: DiskState, seen: SeenDisk): boolean {
  if (disk.directory !== seen.directory || seen.isRolledBack === true) return true;
  if (disk.starts === seen.starts) return disk.start !== seen.start;
  return disk.starts < seen.starts || disk.position < seen.position;
}

/** Number of earlier runs that a disk keeps in its history. A run lasts from one start of the node to the next. */
const REMEMBERED_RUNS = 32;

/** The state of a disk together with its earlier runs. A run lasts from one start of the node to the next. */
export interface Lineage {
  readonly disk: DiskState;
  /** The earlier runs, the latest first. `position` is the last position that the run left on this disk. */
  readonly earlier: readonly Pick<DiskState, "start" | "position">[];
}

export const lineageFields: Fields<Lineage> = {
  disk: diskStateCodec,
  earlier: list(struct({ start: text, position: uint })),
};

/**
 * Lists the earlier runs of a node on its disk, where a run lasts from one start to the next. Called when the node
 * starts for the `starts`-th time. `last` is the history that was stored most recently.
 *
 * Any starts between that one and this one failed before another node heard of them, so they are listed with an empty
 * id.
 */
export function earlierRuns(last: Lineage, starts: number, position: number): Lineage["earlier"] {
  const failed = Math.min(Math.max(starts - last.disk.starts - 1, 0), REMEMBERED_RUNS);
  const names = [...Array.from({ length: failed }, () => ""), last.disk.start];
  const runs = names.map((start) => ({ start, position }));
  return [...runs, ...last.earlier].slice(0, REMEMBERED_RUNS);
}

/**
 * Returns whether a disk lacks data that another node has `seen` on it.
 *
 * {@link isSetBack} compares the number of starts and the write position. That is not enough, because a disk that was
 * rolled back reaches the old numbers again after a few restarts. So this also looks up the start that the other node
 * has seen. The disk's history must contain that start, and the node must have written at least as far before it
 * stopped.
 */
export function hasLostData({ disk, earlier }: Lineage, seen: SeenDisk): boolean {
  if (isSetBack(disk, seen)) return true;
  const run = earlier[disk.starts - seen.starts - 1];
  return run !== undefined && (run.start !== seen.start || run.position < seen.position);
}
