/**
 * Tracks, at the leader, how far each other member's log has come.
 *
 * If snapshots are costly, the leader keeps the entries that lagging members need, up to the same limit as for members
 * that are receiving a snapshot. Otherwise a member that has just installed one snapshot could need another before it
 * has caught up (replica-S21).
 */

import type { NodeId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { PeerStatus } from "../log/ordered-log.ts";

/** The leader stops keeping entries for a member that has made no progress for this long. */
const STALL_MS = 60_000;

export class LaggingMembers {
  /** For each member, the last log index that it has, and when the leader first saw it at that index. */
  private readonly reached: Map<NodeId, { readonly index: Index; readonly atMs: number }> = new Map();

  /**
   * Records that a member has the log up to `index`. The replica also calls this when a member has received a snapshot,
   * because some engines update their match index only later.
   */
  onProgress(node: NodeId, index: Index, nowMs: number): void {
    if (index > (this.reached.get(node)?.index ?? 0)) this.reached.set(node, { index, atMs: nowMs });
  }

  /**
   * Returns the lowest index that a member has reached, ignoring members that have stalled. The entries after it must
   * be kept.
   */
  oldestIndex(peers: readonly PeerStatus[], nowMs: number): Index {
    const needed = peers.map(({ node, match }) => {
      this.onProgress(node, match, nowMs);
      const reached = this.reached.get(node);
      return reached !== undefined && nowMs - reached.atMs < STALL_MS ? reached.index : Infinity;
    });
    return Math.min(...needed);
  }
}
