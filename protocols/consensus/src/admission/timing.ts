/** The intervals and waits of the admission process. */

/** Reports are repeated at this interval, because they may be lost. */
export const TICK_MS = 1000;
/** In its first second, a node repeats its reports at this interval, because the transport may still be connecting. */
export const RETRY_MS = 100;
/** The peers' positions are stored at every this many ticks. A disk that is rolled back by less may go unnoticed. */
export const SAVE_TICKS = 5;
/**
 * The positions are also stored this long after an election, when they cover its votes. Disks that are rolled back to
 * before an election use its term again, and then the logs cannot tell that they differ.
 */
export const ELECTION_SAVE_MS = 300;
/** How long a majority of the founders waits for the others, who may know that the cluster exists already. */
export const GRACE_MS = 1000;
/**
 * How long a sole founder waits for the members that it may have added before it lost its disk. They dial it ten times
 * a second. The wait delays each first start of a single node, so it is no longer than etcd's first election.
 */
export const ALONE_MS = 400;
/** After this many ticks without a leader, a node trusts members that it has never heard of. */
export const LEADERLESS_TICKS = 5;
