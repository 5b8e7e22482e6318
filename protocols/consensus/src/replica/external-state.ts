/**
 * What a replica has to know about a state machine that only queues its commands, and executes them outside the
 * replica's steps. An application's machine under `open` is of this kind: it can hang, it can pause for a snapshot, and
 * it can keep its state on a disk of its own (replica-S29 to replica-S32).
 */

/** A digest that is computed outside the replica's steps. Its `value` may never be set. */
export interface PendingDigest {
  readonly value: number | undefined;
}

/** A command with the cluster version under which it is applied. */
export interface VersionedCommand {
  readonly version: number;
  readonly bytes: Uint8Array;
}

export interface ExternalState {
  /**
   * Whether the state outlives the replica's process. It may then hold data that never passed through this log, so a
   * new disk begins with another member's snapshot instead of the first entry.
   */
  readonly isStored: boolean;
  /** How many commands the replica has handed over, and how many of them the machine has executed. */
  readonly committed: number;
  readonly position: number;
  /** Whether the stored state already contains the next command, so that applying it only counts it. */
  readonly isAhead: boolean;
  /** Whether the state needs a checkpoint although the log is short. The replica clears this when it begins one. */
  wantsCheckpoint: boolean;
  /** Size of the latest snapshot in bytes, whether it was taken or received. */
  readonly snapshotBytes: number;
  /** Whether the machine executes no command while it takes a snapshot. */
  readonly pausesForSnapshots: boolean;
  /** Whether a snapshot for which the machine pauses is queued or running now. */
  readonly isPaused: boolean;
  /** Whether the machine's queue is waiting for a snapshot that has begun. */
  readonly isTakingSnapshot: boolean;
  /** A counter that rises whenever the machine gets some work done. Undefined while it has nothing to do. */
  readonly progress: number | undefined;
  /** Begins a digest of the state after the commands so far. Returns undefined if the machine offers none. */
  beginDigest(): PendingDigest | undefined;
}

/** A machine counts as stalled after this many report intervals in which it had work, but made no progress. */
const STALLED_INTERVALS = 3;

/**
 * After this many such intervals, a machine counts as hung, and loses its turn for a snapshot. A snapshot may well take
 * longer than a stall before its first byte.
 */
const HUNG_INTERVALS = 60;

/** Notices a machine that hangs, for example because its database does (replica-S30). */
export class ProgressWatch {
  private progress: number | undefined;
  private intervals = 0;

  get isStalled(): boolean {
    return this.intervals >= STALLED_INTERVALS;
  }

  get isHung(): boolean {
    return this.intervals >= HUNG_INTERVALS;
  }

  /** Called once in each report interval, with {@link ExternalState.progress}. */
  onInterval(progress: number | undefined): void {
    this.intervals = progress !== undefined && progress === this.progress ? this.intervals + 1 : 0;
    this.progress = progress;
  }
}
