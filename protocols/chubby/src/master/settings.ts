/** The timing of sessions, in milliseconds. The settings must be the same on all nodes. */
export interface SessionSettings {
  /** A session expires if no KeepAlive arrives for this time. */
  readonly leaseMs: number;
  /**
   * The longest time that the master delays its answer to a long-polling call. This applies to a KeepAlive with nothing
   * to deliver, and to a call that waits for a lock.
   */
  readonly holdMs: number;
  /** The maximum difference between the speeds of two clocks, in parts per thousand. */
  readonly clockDriftPermille: number;
  /**
   * The grace period: how long a client keeps trying to reach a master after its lease has expired, before it gives up
   * the session.
   */
  readonly graceMs: number;
}

/** The defaults follow the paper (Burrows 2006, §2.8–2.9), except for clock drift, for which it gives no bound. */
export const SESSION_DEFAULTS: SessionSettings = {
  leaseMs: 12_000,
  holdMs: 7500,
  clockDriftPermille: 100,
  graceMs: 45_000,
};

/** The longest time until a master answers a KeepAlive, by the clock of a client. */
export function longestHoldMs({ holdMs, clockDriftPermille }: SessionSettings): number {
  return Math.ceil((holdMs * (1000 + clockDriftPermille)) / 1000);
}

/**
 * The master delays its answer to a KeepAlive only if the client's lease has more than this much time left. The value
 * is halfway between the longest such delay and a full lease. So a delayed answer arrives well before the lease
 * expires, and a freshly renewed lease is well above the threshold.
 */
export function minLeftMs(settings: SessionSettings): number {
  const { leaseMs, clockDriftPermille } = settings;
  const renewedMs = (leaseMs * 1000) / (1000 + clockDriftPermille);
  return (longestHoldMs(settings) + renewedMs) / 2;
}
