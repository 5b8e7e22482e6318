/**
 * The position of a node's disk, which other nodes record. A disk with an earlier position than another node has
 * recorded was wiped, replaced or restored from an older copy (kernel K21).
 */

import { type Codec, type Fields, list, struct, text, uint } from "./codec.ts";

export interface DiskState {
  /** Random, created at the first use of the disk. */
  readonly directory: string;
  /** Number of the node's starts from this disk. */
  readonly starts: number;
  /** Random, created at the latest start. It distinguishes copies of a disk with the same number of starts. */
  readonly start: string;
  /** The position of the last durable record; never decreases. */
  readonly position: number;
}

/** What a node has recorded of another node's disk. */
export interface SeenDisk extends DiskState {
  /**
   * The disk was once found to be an older copy of itself. The finding is final, because a copy that is restarted
   * often enough passes the recorded counters without regaining what it has lost.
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

/** A disk remembers this many of its earlier runs. */
const REMEMBERED_RUNS = 32;

/** The state of a disk, with the runs before the present one. */
export interface Lineage {
  readonly disk: DiskState;
  /** The latest comes first. `position` is the last one that the run has left on this disk. */
  readonly earlier: readonly Pick<DiskState, "start" | "position">[];
}

export const lineageFields: Fields<Lineage> = {
  disk: diskStateCodec,
  earlier: list(struct({ start: text, position: uint })),
};

/**
 * Returns the earlier runs of a disk at its start number `starts`, given its lineage at the last start that it has
 * stored. Starts in between have failed before any other node heard of them, and get an empty name.
 */
export function earlierRuns(last: Lineage, starts: number, position: number): Lineage["earlier"] {
  const failed = Math.min(Math.max(starts - last.disk.starts - 1, 0), REMEMBERED_RUNS);
  const names = [...Array.from({ length: failed }, () => ""), last.disk.start];
  const runs = names.map((start) => ({ start, position }));
  return [...runs, ...last.earlier].slice(0, REMEMBERED_RUNS);
}

/**
 * Whether a disk lacks something that another node has `seen` of it. The counters of {@link isSetBack} alone would not
 * show that for long, because a rolled-back disk catches up with them when it is restarted a few times. So the run that
 * the other node has seen must also be one of the disk's own, and must have left at least as much on it.
 */
export function hasLostData({ disk, earlier }: Lineage, seen: SeenDisk): boolean {
  if (isSetBack(disk, seen)) return true;
  const run = earlier[disk.starts - seen.starts - 1];
  return run !== undefined && (run.start !== seen.start || run.position < seen.position);
}
