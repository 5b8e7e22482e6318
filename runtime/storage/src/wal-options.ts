/** Options and counters of a log. */

import { type Disk } from "./disk.ts";
import { type StorageError } from "./errors.ts";

/** Calls back once after `delayMs`. Returns a function that cancels it. */
export type StartTimer = (delayMs: number, callback: () => void) => () => void;

/** Options for opening a log. */
export interface WalOptions {
  /** Directory of the files. Created if its parent exists. */
  readonly directory: string;
  /** Called when all records up to `position` are durable. It is called once per batch, with increasing positions. */
  onDurable(position: number): void;
  /** Called at most once, after a permanent failure: no further record becomes durable. */
  onFailure(error: StorageError): void;
  /** Called after each durable write, with its duration and size. */
  onSync?(durationMs: number, bytes: number): void;
  /** Called when a checkpoint was abandoned because it does not fit on the disk. The log keeps working. */
  onCheckpointTooLarge?(): void;
  /**
   * Returns what recovery should visit in place of a checkpoint's record if the checkpoint is damaged at or before it.
   * That is the record itself, or a short placeholder. The stand-ins are stored in a second file, unless they add up to
   * more than 16 MiB. Without them, a damaged checkpoint prevents the log from opening.
   */
  readonly standInOf?: ((group: number, record: Uint8Array) => Uint8Array) | undefined;
  /**
   * Maximum bytes to preallocate per segment; default 64 MiB. The first segment has at most 4 MiB, and each further one
   * is twice as large as the last.
   */
  readonly segmentBytes?: number;
  /** Maximum size of a batch; default 4 MiB. A single record may be longer. */
  readonly batchBytes?: number;
  /** Bytes of a checkpoint written per turn of the event loop; default 1 MiB. */
  readonly sliceBytes?: number;
  /** Pause in ms between two chunks of a checkpoint. It is skipped while the log grows quickly. Default 10. */
  readonly slicePauseMs?: number;
  /**
   * After this many idle ms, the log writes a frame which confirms that the last batch is durable. Recovery can then
   * tell damage to that batch from a torn write. Default 250, so that a replica's commit index, which follows an entry
   * after 100 ms, brings the frame along.
   */
  readonly idleMarkMs?: number;
  /** Whether a missing log is an error (`missingSegment`). Default false. */
  readonly mustExist?: boolean;
  /** Called when all records have been read, and before any file is repaired or deleted. It may throw. */
  readonly onRead?: () => void;
  /** The file system to use. Default: the local disk. */
  readonly disk?: Disk;
  /** Starts the log's timers. Default: a `setTimeout` that does not keep the process alive. */
  readonly startTimer?: StartTimer;
}

/** Increasing counters for metrics. Bytes are as on disk. */
export interface WalStatistics {
  /** Number of durable records, including the log's own manifests. */
  records: number;
  /** Durable bytes in the log. */
  bytes: number;
  /** Number of batches with records. */
  batches: number;
  /** Number of synced writes to the log, including those that only confirm the previous batch. */
  syncs: number;
  /** Total duration of those durable writes. */
  syncMs: number;
  segmentsCreated: number;
  segmentsDeleted: number;
  /** Number of finished checkpoints. `checkpointBytes` also counts the bytes written for abandoned ones. */
  checkpoints: number;
  checkpointBytes: number;
  /** Total duration of all finished checkpoints. */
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
