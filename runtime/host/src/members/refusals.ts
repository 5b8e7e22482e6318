/** Decides when rejections by other members mean that this node must stop. */

import type { NodeId } from "@quorate/kernel";

import { isStranger, type Refusal } from "../transport/handshake.ts";

export class Refusals {
  /** The last reason of each member that rejects this node. */
  private readonly reasons = new Map<NodeId, Refusal>();
  private accepted = false;

  /** A member has accepted this node. */
  accept(member: NodeId): void {
    this.accepted = true;
    this.reasons.delete(member);
  }

  /**
   * A member has rejected this node. Returns whether the node must stop. This needs rejections by a majority of the
   * other voters, since a single member may be wrong, and without a majority the node cannot be part of a quorum. A
   * node that was accepted since its start only stops if they reject it as removed.
   *
   * One rejection suffices if the cluster was replaced: its other members may be a majority, and would accept writes
   * beside the new cluster.
   *
   * @param voters - The voters without this node.
   */
  refuse(member: NodeId, reason: Refusal, voters: ReadonlySet<NodeId>): boolean {
    if (reason === "replacedCluster") return true;
    // A stranger at the member's address cannot speak for the member.
    if (isStranger(reason)) return false;
    this.reasons.set(member, reason);
    const refusing = [...voters].filter((voter) => {
      const answer = this.reasons.get(voter);
      return answer === "removedNode" || (answer !== undefined && !this.accepted);
    });
    return refusing.length > voters.size / 2;
  }
}
