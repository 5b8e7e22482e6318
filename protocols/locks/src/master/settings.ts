/** The timing of sessions, in milliseconds. The settings must be the same on all nodes. */
export interface SessionSettings {
  /** A session expires if no KeepAlive arrives for this time. */
  readonly leaseMs: number;
  /**
   * How long the master holds a call before it answers without news. This applies to a KeepAlive without notices, and
   * to a call that waits for a lock.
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
 * The master holds a KeepAlive only if the client has more than this left of its lease. The value lies halfway between
 * the longest hold and a freshly renewed lease, which leaves a margin for slow answers on both sides.
 */
export function leastLeftMs(settings: SessionSettings): number {
  const { leaseMs, clockDriftPermille } = settings;
  const renewedMs = (leaseMs * 1000) / (1000 + clockDriftPermille);
  return (longestHoldMs(settings) + renewedMs) / 2;
}
