/** Decides when rejections by other members mean that this node must stop. */

import type { NodeId } from "@quorate/kernel";

/** The reason why one member rejects another. "The dialler" is the member that was rejected. */
export type Refusal =
  | "version"
  | "cluster"
  | "wrongNode"
  | "unknownNode"
  /** The accepting node remembers a different data directory for the connecting member. */
  | "replacedDirectory"
  /**
   * The dialler's directory was rolled back to an older copy, or the cluster has replaced it. This refusal is
   * permanent.
   */
  | "outdatedDirectory"
  | "removedNode"
  /** The dialler is being removed, but that is not committed yet, so it may try again. */
  | "leavingNode"
  /** The dialler's cluster lost its majority, and the acceptor's cluster was recovered to replace it. */
  | "replacedCluster"
  /** The two nodes differ in a setting that was fixed when the cluster was founded. */
  | "settings";

/**
 * Whether a refusal came from some node other than the member that was dialled. That happens when addresses are reused
 * or DNS is out of date. Such a refusal says nothing about the dialler's membership, so the dialler waits and tries
 * again.
 */
export function isStranger(reason: Refusal): boolean {
  return reason === "wrongNode" || reason === "cluster";
}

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
