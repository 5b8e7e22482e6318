/**
 * Decides whether a node with an empty disk may take part as its member's first disk.
 *
 * A node with an empty disk cannot tell whether the cluster is new, or whether it has lost its own votes. Silence
 * proves nothing, because the other members may only be unreachable. So its groups wait until a majority confirms that
 * they have never seen another disk of this member. A member that has seen one rejects the connection instead (kernel
 * K21).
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
 * Whether a majority has confirmed this disk. If every member that has answered is empty too, the cluster is being
 * founded, which needs a majority of the founders. Otherwise the node is a latecomer to a running cluster, and needs a
 * majority of that cluster's voters.
 */
export function isConfirmed({ self, founders, confirmations }: Evidence): boolean {
  const running = [...confirmations.values()].filter((voters) => voters.length > 0);
  return (running.length > 0 ? running : [founders]).every((voters) => {
    const confirming = voters.filter((voter) => voter === self || confirmations.has(voter));
    return confirming.length > voters.length / 2;
  });
}
