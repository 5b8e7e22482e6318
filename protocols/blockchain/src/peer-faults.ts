/**
 * Counts each peer's faults, and bans a peer for a while after too many. A fault is a message that no correct node
 * sends, or a block that the execution layer rejects. Rejected blocks cost this node the most, because it has to
 * execute them first.
 */

import { BoundedMap, type NodeId } from "@quorate/kernel";

const FAULTS_MAX = 5;
/** Duration of a ban. Faults are forgotten after the same time. */
const BAN_MS = 600_000;
const PEERS_MAX = 1_024;

interface Faults {
  readonly count: number;
  /** When the peer's latest fault was detected. */
  readonly at: number;
}

export class PeerFaults {
  private readonly peers: BoundedMap<NodeId, Faults> = new BoundedMap(PEERS_MAX);

  /** Counts a fault. Returns whether the peer is banned from now on. */
  add(now: number, peer: NodeId): boolean {
    const count = this.countOf(now, peer) + 1;
    this.peers.set(peer, { count, at: now });
    return count === FAULTS_MAX;
  }

  isBanned(now: number, peer: NodeId): boolean {
    return this.countOf(now, peer) >= FAULTS_MAX;
  }

  private countOf(now: number, peer: NodeId): number {
    const known = this.peers.get(peer);
    return known === undefined || now - known.at >= BAN_MS ? 0 : known.count;
  }
}
