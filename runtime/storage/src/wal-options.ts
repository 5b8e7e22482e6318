/** Options and counters of a log. */

import { type Disk } from "./disk.ts";
import { type StorageError } from "./errors.ts";

/** Calls back once after `delayMs`. Returns a function that cancels it. */
export type StartTimer = (delayMs: number, callback: () => void) => () => void;

/** Options for opening a log. */
export interface WalOptions {
  /** Directory of the files. Created if its parent exists. */
  readonly directory: string;
  /** All records up to this position are durable. Called once per batch, with increasing positions. */
  onDurable(position: number): void;
  /** Called at most once, after a permanent failure: no further record becomes durable. */
  onFailure(error: StorageError): void;
  /** A batch has become durable after this many ms. */
  onSync?(durationMs: number, bytes: number): void;
  /** A checkpoint was abandoned, since it does not fit on the disk. The log continues. */
  onCheckpointTooLarge?(): void;
  /** Maximum bytes to preallocate per segment; default 64 MiB. The first has at most 4 MiB, each further one twice as many as the last. */
  readonly segmentBytes?: number;
  /** Maximum size of a batch; default 4 MiB. A single record may be longer. */
  readonly batchBytes?: number;
  /** Bytes of a checkpoint written per turn of the event loop; default 1 MiB. */
  readonly sliceBytes?: number;
  /** Pause in ms between these slices, omitted while the log grows quickly; default 10. */
  readonly slicePauseMs?: number;
  /** Idle time in ms after which a mark is written, so that damage of the last batch can be detected; default 100. */
  readonly idleMarkMs?: number;
  /** Whether a missing log is an error (`missingSegment`). Default false. */
  readonly mustExist?: boolean;
  /** Default: the local disk. */
  readonly disk?: Disk;
  /** Default: `setTimeout`, which does not keep the process alive. */
  readonly startTimer?: StartTimer;
}

/** Increasing counters for metrics. Bytes are as on disk. */
export interface WalStatistics {
  /** Durable records, the log's own included. */
  records: number;
  /** Durable bytes in the log. */
  bytes: number;
  /** Number of batches with records. */
  batches: number;
  /** Number of durable writes to the log: batches and marks. */
  syncs: number;
  /** Time that they took together. */
  syncMs: number;
  segmentsCreated: number;
  segmentsDeleted: number;
  /** Finished checkpoints, and bytes written for finished and abandoned ones. */
  checkpoints: number;
  checkpointBytes: number;
  /** Time from beginning to end of all finished checkpoints together. */
  checkpointMs: number;
  /** Damaged records that were replaced by their placeholders when the log was opened. */
  recordsLost: number;
}

/** Counters with the value 0. */
export function newStatistics(): WalStatistics {
  return {
    records: 0,
    bytes: 0,
    batches: 0,
    syncs: 0,
    syncMs: 0,
    segmentsCreated: 0,
    segmentsDeleted: 0,
    checkpoints: 0,
    checkpointBytes: 0,
    checkpointMs: 0,
    recordsLost: 0,
  };
}
