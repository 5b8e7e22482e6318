/**
 * Decides whether a node with an empty disk may take part as its member's first disk.
 *
 * A node with an empty disk cannot tell whether the cluster is new, or whether it has lost its own votes. Silence
 * proves nothing, because the other members may only be unreachable. So its groups wait until a majority confirms that
 * they have never seen another disk of this member. A member that has seen one rejects the connection instead (kernel
 * K21).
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
 * Whether enough members have confirmed that this empty disk is its member's first.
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
