/**
 * A ballot identifies one attempt to lead (Lamport 1998, §2.2; the "proposal number" of Lamport 2001). Ballots are
 * totally ordered, and no two nodes use the same one.
 */

import { type Codec, type NodeId, struct, text, uint } from "@quorate/kernel";

export interface Ballot {
  /** The ballot's round number, which the log interface exposes as its term. */
  readonly round: number;
  readonly node: NodeId;
}

/** Lower than every ballot in use. */
export const NO_BALLOT: Ballot = makeBallot(0, "");

/** Creates a ballot. It is frozen, so that a process's state may refer to the same object in many places (K2). */
export function makeBallot(round: number, node: NodeId): Ballot {
  return Object.freeze({ round, node });
}

export function isHigher(a: Ballot, b: Ballot): boolean {
  return a.round > b.round || (a.round === b.round && a.node > b.node);
}

export function isSame(a: Ballot, b: Ballot): boolean {
  return a === b || (a.round === b.round && a.node === b.node);
}

/** Formats a ballot. `2.a` is node a's ballot in round 2. */
export function ballotText({ round, node }: Ballot): string {
  return `${round}.${node}`;
}

export const ballotCodec: Codec<Ballot> = struct<Ballot>({ round: uint, node: text });
