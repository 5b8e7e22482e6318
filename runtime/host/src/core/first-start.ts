/**
 * Decides whether a node with an empty disk is really starting for the first time, and so may vote.
 *
 * The node itself cannot tell whether it is new or has lost its disk, and with it its votes. Silence proves nothing,
 * because the other members may only be unreachable. So its groups wait until a majority confirms that they have never
 * seen this member with another disk. A member that has seen one rejects the connection instead (kernel K21).
 */

import type { NodeId } from "@quorate/kernel";

/** What a node with an empty disk has learned from the other members so far. */
export interface Evidence {
  readonly self: NodeId;
  readonly founders: readonly NodeId[];
  /**
   * For each member that has accepted this node's disk, the voters listed in that member's log. The list is empty if
   * that member has no log entries yet.
   */
  readonly confirmations: ReadonlyMap<NodeId, readonly NodeId[]>;
}

/**
 * Whether enough members have confirmed that they have never seen this node with another disk.
 *
 * If all members that answered have empty logs too, the cluster is new, and a majority of the initial members must
 * confirm. Otherwise the cluster is already running, and a majority of its voters must confirm.
 */
export function isConfirmed({ self, founders, confirmations }: Evidence): boolean {
  const running = [...confirmations.values()].filter((voters) => voters.length > 0);
  return (running.length > 0 ? running : [founders]).every((voters) => {
    const confirming = voters.filter((voter) => voter === self || confirmations.has(voter));
    return confirming.length > voters.length / 2;
  });
}
