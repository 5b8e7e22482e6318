/**
 * Decides whether a node with an empty disk may take part as the first disk of its member.
 *
 * An empty disk cannot tell a new cluster from one whose votes it has lost, and silence proves nothing, because the
 * other members may only be unreachable. So its groups wait until a majority confirms that they have never met another
 * disk of this member. A member that has met one does not confirm: it rejects the connection (kernel K21).
 */

import type { NodeId } from "@quorate/kernel";

/** What an empty node has heard so far. */
export interface Evidence {
  readonly self: NodeId;
  readonly founders: readonly NodeId[];
  /** For each member that has accepted this disk, the voters in its log. The list is empty if its log is empty, too. */
  readonly confirmations: ReadonlyMap<NodeId, readonly NodeId[]>;
}

/**
 * Whether a majority has confirmed. If all that have answered are empty, the node founds a cluster, which needs a
 * majority of the founders. Otherwise it comes late to a running cluster, and needs a majority of that cluster's voters.
 */
export function isConfirmed({ self, founders, confirmations }: Evidence): boolean {
  const running = [...confirmations.values()].filter((voters) => voters.length > 0);
  return (running.length > 0 ? running : [founders]).every((voters) => {
    const confirming = voters.filter((voter) => voter === self || confirmations.has(voter));
    return confirming.length > voters.length / 2;
  });
}
