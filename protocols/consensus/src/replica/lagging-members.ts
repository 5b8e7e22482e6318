/**
 * How far the other members have come, at a leader. If a snapshot is costly, the leader keeps its entries for those that lag, within
 * the bound for receivers of snapshots. Otherwise one that has just installed a snapshot could need the next before it has caught
 * up (replica-S21).
 */

import type { NodeId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { PeerStatus } from "../log/ordered-log.ts";

/** Nothing is kept for a member that has made no progress for this long. */
const PATIENCE_MS = 60_000;

export class LaggingMembers {
  /** The last entry of each member, and the time at which that was first seen. */
  private readonly reached: Map<NodeId, { readonly index: Index; readonly atMs: number }> =
    new Map();

  /** A member has the log up to `index`. Some logs learn only later that it has installed a snapshot. */
  onProgress(node: NodeId, index: Index, nowMs: number): void {
    if (index > (this.reached.get(node)?.index ?? 0))
      this.reached.set(node, { index, atMs: nowMs });
  }

  /** The entries after this one are needed. */
  oldestIndex(peers: readonly PeerStatus[], nowMs: number): Index {
    const needed = peers.map(({ node, match }) => {
      this.onProgress(node, match, nowMs);
      const reached = this.reached.get(node);
      return reached !== undefined && nowMs - reached.atMs < PATIENCE_MS ? reached.index : Infinity;
    });
    return Math.min(...needed);
  }
}
