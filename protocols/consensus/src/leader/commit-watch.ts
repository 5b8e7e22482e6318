/**
 * Detects a leader that cannot commit although its heartbeats are answered (log-L10).
 *
 * The quorum check (CheckQuorum) only shows that small messages get through. With a wrong MTU, or a firewall that drops
 * large packets, heartbeats arrive but entries do not, and the leader would block all writes for ever.
 *
 * A network that is merely slow must not trigger this. So the leader counts as stalled only while nothing at all brings
 * its next commit closer, and it waits longer for large entries.
 */

import type { Index } from "../log/entry.ts";
import type { LeaderSettings } from "./settings.ts";

/** A leader is stalled after this many election timeouts without progress, but not before `MIN_STALL_MS`. */
const STALL_TIMEOUTS = 3;
/**
 * Minimum time without progress before a leader counts as stalled. It is long enough for three TCP retransmissions. On
 * a slow link, it also gives the driver several chances to report that data is still arriving.
 */
const MIN_STALL_MS = 3000;
/**
 * The slowest link speed that we allow for, 100 kB/s. Large entries take long to send, so the leader waits longer
 * before it counts as stalled. The extra time is what the first uncommitted entries would need at this speed.
 */
const SLOWEST_BYTES_PER_MS = 100;

/** The leader's commit progress, as passed to each periodic check. */
export interface CommitState {
  /** Whether the leader has anything to commit. */
  readonly isWaiting: boolean;
  /**
   * An indicator of progress. It changes whenever an entry is committed, or a lagging voter catches up towards the
   * first uncommitted entry.
   */
  readonly progress: Index;
  /** Bytes that a follower may have to receive before it can acknowledge the first uncommitted entry. */
  readonly bytes: number;
}

export class CommitWatch {
  /** Whether the leader has been without progress for so long that its health checks fail. */
  isStalled = false;
  /**
   * The current period without progress: when it began, the value of `progress` then, and the extra time allowed for
   * sending the entries.
   */
  private wait: { readonly since: number; readonly progress: Index; readonly transferMs: number } | undefined;

  /**
   * Called when the next commit waits for a member whose link is slow but still delivers data. That counts as progress,
   * so the stall timeout starts again.
   */
  onArriving(): void {
    this.wait = undefined;
  }

  /**
   * Called once per election timeout. Updates {@link isStalled}, and returns whether the stall has lasted so long that
   * another member should lead.
   */
  check(now: number, state: CommitState, { electionMs }: LeaderSettings): boolean {
    const { isWaiting, progress, bytes } = state;
    if (!isWaiting) this.wait = undefined;
    else if (this.wait?.progress !== progress) {
      this.wait = { since: now, progress, transferMs: bytes / SLOWEST_BYTES_PER_MS };
    }
    const overdueMs = this.wait === undefined ? 0 : now - this.wait.since - this.wait.transferMs;
    const stallMs = Math.max(MIN_STALL_MS, STALL_TIMEOUTS * electionMs);
    this.isStalled = overdueMs >= stallMs;
    return overdueMs >= 2 * stallMs;
  }
}
