/**
 * Decides when rejected handshakes mean that this node's release, certificate or settings are wrong, so that it must
 * stop.
 */

import type { NodeId } from "@quorate/kernel";

export class Refusals {
  private readonly refusing = new Set<NodeId>();
  private wasAccepted = false;

  /** Records that a member has accepted this node. */
  accept(): void {
    this.wasAccepted = true;
  }

  /**
   * Records that a member has rejected this node, and returns whether the node must stop.
   *
   * A single member may be the one that is wrong, but a node that a majority of the other voters rejects cannot be part
   * of any quorum. A node that was accepted once since its start never stops, because it is the others that have
   * changed.
   * @param voters - The voters without this node.
   */
  refuse(member: NodeId, voters: ReadonlySet<NodeId>): boolean {
    this.refusing.add(member);
    return !this.wasAccepted && [...voters].filter((voter) => this.refusing.has(voter)).length > voters.size / 2;
  }
}
