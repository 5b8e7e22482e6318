/** Settings of a replica. */

export interface ReplicaConfig {
  /** Size at which a batch is closed. A log entry has at most this size plus one command. */
  readonly batchBytes: number;
  /** Larger commands are rejected as `tooLarge`. */
  readonly commandBytes: number;
  /** Commands are rejected as `overloaded` while more bytes than this wait for execution. */
  readonly queuedBytes: number;
  /** Maximum bytes of batches in flight to the leader. */
  readonly windowBytes: number;
  /** Reads are rejected as `overloaded` while more than this wait. */
  readonly waitingReads: number;
  /** Minimum interval before unanswered messages are sent again; the maximum is twice as long. */
  readonly retryMs: number;
  /** Maximum entry bytes applied in one step. A higher value delays heartbeats. */
  readonly applyBytes: number;
  /**
   * Size of the log at which the state is checkpointed, or the size of the state if that is larger. Many small entries
   * cause a checkpoint earlier: 100,000, or one for each 512 bytes of the state if that is more. The size of the state
   * is that of the last checkpoint, and the growth of the state machine's `sizeBytes` since then.
   * A lower value means faster restarts and less disk space, a higher one fewer writes.
   */
  readonly checkpointBytes: number;
  /** Maximum bytes of log kept in memory, for replicas that lag slightly, each time that it is shortened. */
  readonly keepBytes: number;
  /** Maximum bytes of a snapshot in flight to this replica. */
  readonly transferBytes: number;
  /**
   * The commit index is persisted together with the next entries, or by itself if none follow within this time. A higher
   * value saves that sync between rare writes, but the backup of a last survivor may then lack the writes of that time.
   */
  readonly commitMarkMs: number;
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
  applyBytes: 1 << 20,
  checkpointBytes: 64 << 20,
  keepBytes: 16 << 20,
  transferBytes: 2 << 20,
  commitMarkMs: 100,
  sessions: 10_000,
});

/** Freezes the settings. @throws RangeError that names the invalid one. */
export function checkedConfig(config: ReplicaConfig = REPLICA_DEFAULTS): ReplicaConfig {
  for (const [field, value] of Object.entries(config)) {
    if (!(Number.isSafeInteger(value) && value > 0)) {
      throw new RangeError(`replica.${field} is ${value} but must be a positive integer`);
    }
  }
  return Object.freeze(config);
}
