/** Settings of a replica. */

export interface ReplicaConfig {
  /**
   * A batch of commands is sent once it reaches this size. So a log entry can exceed this size by at most one command.
   */
  readonly batchBytes: number;
  /** Larger commands are rejected as `tooLarge`. */
  readonly commandBytes: number;
  /** Commands are rejected as `overloaded` while more bytes than this wait for execution. */
  readonly queuedBytes: number;
  /** Maximum bytes of batches in flight to the leader. */
  readonly windowBytes: number;
  /** Reads are rejected as `overloaded` while more than this many are waiting. */
  readonly waitingReads: number;
  /** Unanswered messages are sent again after a random delay between this time and twice this time. */
  readonly retryMs: number;
  /**
   * A readiness check counts a member as absent after this many ticks of the retry timer. The first tick may come at
   * once.
   */
  readonly readinessTicks: number;
  /** Maximum entry bytes applied in one step. A higher value delays heartbeats. */
  readonly applyBytes: number;
  /**
   * A checkpoint is written when the log reaches this size, or the state's size if that is larger. A lower value means
   * faster restarts and less disk space, and a higher one means fewer writes.
   *
   * Many small entries trigger a checkpoint earlier: 100,000 entries, or one for each 512 bytes of state if that is
   * more. The state's size is taken as the last checkpoint's size plus the growth of the state machine's `sizeBytes`
   * since then.
   */
  readonly checkpointBytes: number;
  /**
   * Maximum bytes of entries that stay in memory when the log is compacted, so that slightly lagging replicas need no
   * snapshot.
   */
  readonly keepBytes: number;
  /** Maximum bytes of a snapshot in flight to this replica. */
  readonly transferBytes: number;
  /**
   * The commit index is persisted together with the next entries, or on its own if none follow within this time. A
   * higher value saves that extra fsync when writes are rare. In return, a backup from the last surviving member may
   * lack the writes of this period.
   */
  readonly storeCommitMs: number;
  /** Maximum number of client sessions. */
  readonly sessions: number;
}

export const REPLICA_DEFAULTS: ReplicaConfig = Object.freeze({
  batchBytes: 256 << 10,
  commandBytes: 16 << 20,
  queuedBytes: 64 << 20,
  windowBytes: 16 << 20,
  waitingReads: 100_000,
  retryMs: 500,
  readinessTicks: 3,
  applyBytes: 1 << 20,
  checkpointBytes: 64 << 20,
  keepBytes: 16 << 20,
  transferBytes: 2 << 20,
  storeCommitMs: 100,
  sessions: 10_000,
});

/**
 * Returns limits for the log in memory that match `checkpointBytes`. With a small `checkpointBytes`, the defaults would
 * keep more of the log in memory than on disk.
 */
export function logLimits(checkpointBytes: number): Pick<ReplicaConfig, "checkpointBytes" | "keepBytes"> {
  return { checkpointBytes, keepBytes: Math.min(REPLICA_DEFAULTS.keepBytes, checkpointBytes) };
}

/** Freezes the settings. @throws RangeError that names the invalid one. */
export function checkedConfig(config: ReplicaConfig = REPLICA_DEFAULTS): ReplicaConfig {
  for (const [field, value] of Object.entries(config)) {
    if (!(Number.isSafeInteger(value) && value > 0)) {
      throw new RangeError(`replica.${field} is ${value} but must be a positive integer`);
    }
  }
  return Object.freeze(config);
}
