/** Decides when rejections by other members mean that this node must stop. */

import type { NodeId } from "@quorate/kernel";

import { isStranger, type Refusal } from "../transport/handshake.ts";

export class Refusals {
  /** For each member that currently rejects this node, the last reason that it gave. */
  private readonly reasons = new Map<NodeId, Refusal>();
  private accepted = false;

  /** Records that a member has accepted this node. */
  accept(member: NodeId): void {
    this.accepted = true;
    this.reasons.delete(member);
  }

  /**
   * Records that a member has rejected this node, and returns whether the node must stop.
   *
   * Usually the node stops only when a majority of the other voters has rejected it. A single member may be wrong, but
   * a node that a majority rejects cannot be part of any quorum. Once any member has accepted the node since its start,
   * only rejections that say "removed" count.
   *
   * One rejection is enough if it says that an operator has replaced this node's cluster by disaster recovery. The old
   * cluster's members could otherwise still form a majority, and accept writes alongside the new cluster.
   * @param voters - The voters without this node.
   */
  refuse(member: NodeId, reason: Refusal, voters: ReadonlySet<NodeId>): boolean {
    if (reason === "replacedCluster") return true;
    // Ignore the rejection if it came from a foreign node that answered at the member's address.
    if (isStranger(reason)) return false;
    this.reasons.set(member, reason);
    const refusing = [...voters].filter((voter) => {
      const answer = this.reasons.get(voter);
      return answer === "removedNode" || (answer !== undefined && !this.accepted);
    });
    return refusing.length > voters.size / 2;
  }
}
