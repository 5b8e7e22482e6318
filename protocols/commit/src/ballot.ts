/** The ballot numbers of Paxos Commit. They are unique because each contains its leader's name and incarnation. */

import type { NodeId } from "@quorate/kernel";

export interface Ballot {
  readonly round: number;
  /** How many times the leader has started, so that it never reuses a ballot after a restart. */
  readonly incarnation: number;
  readonly leader: NodeId;
}

/**
 * Ballot 0, in which each participant proposes its own vote in its own Paxos instance. This ballot needs no phase 1.
 */
export const FIRST_BALLOT: Ballot = Object.freeze({ round: 0, incarnation: 0, leader: "" });

export function isLower(a: Ballot, b: Ballot): boolean {
  if (a.round !== b.round) return a.round < b.round;
  if (a.leader !== b.leader) return a.leader < b.leader;
  return a.incarnation < b.incarnation;
}

export function isSameBallot(a: Ballot, b: Ballot): boolean {
  return !isLower(a, b) && !isLower(b, a);
}
