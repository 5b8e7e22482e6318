/**
 * Flexible quorums (Howard, Malkhi & Spiegelman 2016): every quorum of phase one must meet every quorum of phase two.
 * Quorums of the same phase need not overlap.
 */

import { type Codec, type NodeId, struct, uint } from "@quorate/kernel";

import type { Configuration, Index } from "../../log/entry.ts";
import { reachedBy } from "../../membership/quorum.ts";

/** The number of voters in a quorum of each phase. */
export interface QuorumSizes {
  readonly prepare: number;
  readonly accept: number;
}

type Voting = Pick<Configuration, "voters" | "outgoing">;

export const quorumSizesCodec: Codec<QuorumSizes> = struct<QuorumSizes>({ prepare: uint, accept: uint });

/** A special value that stands for majority quorums, whatever the number of voters. */
export const MAJORITIES: QuorumSizes = Object.freeze({ prepare: 0, accept: 0 });

/** The sizes for `count` voters: the configured ones, adjusted so that quorums of the two phases always overlap. */
export function sizesAmong(count: number, wanted: QuorumSizes): QuorumSizes {
  if (wanted.accept === 0) {
    const majority = (count >> 1) + 1;
    return { prepare: majority, accept: majority };
  }
  const accept = Math.min(wanted.accept, count);
  const prepare = Math.min(Math.max(wanted.prepare, count - accept + 1), count);
  return { prepare, accept };
}

export function isSameSize(a: QuorumSizes, b: QuorumSizes): boolean {
  return a.prepare === b.prepare && a.accept === b.accept;
}

/**
 * Whether the nodes for which `holds` is true are a quorum of a phase, also among the `outgoing` voters if there are
 * any.
 */
export function isQuorumFor(
  phase: keyof QuorumSizes,
  { voters, outgoing }: Voting,
  wanted: QuorumSizes,
  holds: (node: NodeId) => boolean,
): boolean {
  return [voters, outgoing].every((nodes) => {
    if (nodes.length === 0) return nodes === outgoing;
    let count = 0;
    for (const node of nodes) if (holds(node)) count++;
    return count >= sizesAmong(nodes.length, wanted)[phase];
  });
}

/** The highest index that an accept quorum has reached, given the index of each node. */
export function reachedByAccepting(
  { voters, outgoing }: Voting,
  wanted: QuorumSizes,
  reached: (node: NodeId) => Index,
): Index {
  const among = (nodes: readonly NodeId[]): Index => {
    return reachedBy(nodes, sizesAmong(nodes.length, wanted).accept, reached);
  };
  return outgoing.length === 0 ? among(voters) : Math.min(among(voters), among(outgoing));
}
