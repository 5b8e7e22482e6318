/**
 * The position of a node's disk, which other nodes record. A disk with an earlier position than another node has
 * recorded was wiped, replaced or restored from an older copy (kernel K21).
 */

import { type Codec, struct, text, uint } from "./codec.ts";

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
