/**
 * Lengthens the election timeout while it is too short for this cluster (log-L12).
 *
 * On a starved machine, a member may need longer than the timeout to answer. Its peers then give up on every leader and
 * every election, although nobody has failed. No fixed timeout avoids that, so it has to grow until it is long enough
 * (Dwork, Lynch and Stockmeyer 1988, §4).
 *
 * The timeout must not grow during an outage or a partition, because the recovery from those would then be slow. So
 * only one kind of time counts: that in which this node hears from a quorum, and still has no leader. Time with a
 * leader slowly cancels it out.
 */

import type { NodeId } from "@quorate/kernel";

/**
 * The timeout is this share of the time that elections have wasted. So it does not grow until they have taken two
 * timeouts, which is more than a healthy cluster needs.
 */
const TIMEOUT_SHARE = 1 / 2;
/** It takes this many seconds with a leader to cancel out one wasted second. */
const RECOVERY = 20;
/**
 * The timeout grows by this factor at most, because a longer one also delays the replacement of a leader that has
 * failed.
 */
const MAX_FACTOR = 8;

export class ElectionBackoff {
  private wastedMs = 0;
  /** The time up to which `wastedMs` is up to date. It is undefined before the first message. */
  private countedAt: number | undefined;
  /** The members that this node has heard from since `countedAt`. */
  private readonly heard: Set<NodeId> = new Set();

  /** Returns the timeout to use in place of the configured `electionMs`. */
  timeoutMs(electionMs: number): number {
    return Math.max(electionMs, Math.floor(TIMEOUT_SHARE * this.wastedMs));
  }

  /** Called for each message that arrives while this node knows a leader. */
  onLeader(now: number): void {
    this.count(now, -(now - (this.countedAt ?? now)) / RECOVERY);
  }

  /** Called for each message that arrives while this node knows no leader. */
  onLeaderless(now: number, from: NodeId, electionMs: number, isQuorum: (heard: ReadonlySet<NodeId>) => boolean): void {
    if (!isQuorum(this.heard.add(from))) return;
    // A long silence may have been an outage, so it counts as no more than one timeout.
    const passedMs = Math.min(now - (this.countedAt ?? now), this.timeoutMs(electionMs));
    this.count(now, Math.min(passedMs, (MAX_FACTOR * electionMs) / TIMEOUT_SHARE - this.wastedMs));
  }

  private count(now: number, ms: number): void {
    this.wastedMs = Math.max(0, this.wastedMs + ms);
    this.countedAt = now;
    if (this.heard.size > 0) this.heard.clear();
  }
}
