/** Settings of every protocol, with their units and the effects of higher and lower values. */

export interface CommitConfig {
  /**
   * How long a coordinator waits for votes before it aborts. A lower value releases locks sooner when a participant has
   * failed. If it is too low, transactions with a slow disk are aborted.
   *
   * With three-phase commit, Paxos Commit and cooperative termination, a participant that has voted also waits this
   * long before it tries to finish the transaction without the coordinator. So give all nodes the same value.
   */
  readonly voteMs: number;

  /**
   * Interval at which coordinators and in-doubt participants retransmit unanswered messages. A node with many
   * unfinished transactions waits up to eight times as long.
   */
  readonly retryMs: number;

  /**
   * The maximum number of undecided transactions per coordinator, and of the outcomes that one participant has yet to
   * acknowledge to it. A lower value limits the retries on slow links. If
   * it is too low, the coordinator rejects transactions that the participants could have handled.
   */
  readonly maxUnfinished: number;

  /**
   * If the client has not asked to commit a transaction this long after `begin`, it is assumed to have failed and the
   * transaction is aborted. A lower value lets participants delete the records of ended transactions sooner. If it is
   * too low, long transactions are aborted.
   */
  readonly openMs: number;

  /** The process provides a checkpoint after this many records. */
  readonly checkpointRecords: number;
}

export const COMMIT_DEFAULTS: CommitConfig = {
  voteMs: 5_000,
  retryMs: 200,
  maxUnfinished: 1_000,
  openMs: 600_000,
  checkpointRecords: 10_000,
};

/**
 * Checks that every setting is a positive integer.
 * @throws RangeError that names the invalid setting.
 */
export function checkConfig(config: CommitConfig): void {
  const fields = ["voteMs", "retryMs", "maxUnfinished", "openMs", "checkpointRecords"] as const;
  for (const field of fields) {
    const value = config[field];
    if (Number.isSafeInteger(value) && value > 0) continue;
    throw new RangeError(`commit.${field} is ${value} but must be a positive integer`);
  }
}
