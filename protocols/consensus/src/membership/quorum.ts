/**
 * Majorities, simple and joint (Raft §6). A joint configuration has two sets of voters, and decisions need a majority
 * of each. With a `hierarchy` the voters are fixed, and its groups and weights decide instead.
 */

import { invariant, type NodeId } from "@quorate/kernel";

import type { Configuration, Index } from "../log/entry.ts";
import { type Hierarchy, isQuorumIn, reachedIn } from "./hierarchy.ts";

type Voting = Pick<Configuration, "voters" | "outgoing">;

/** All voters, without duplicates. */
export function voters(configuration: Voting): readonly NodeId[] {
  if (configuration.outgoing.length === 0) return configuration.voters;
  return [...new Set([...configuration.voters, ...configuration.outgoing])].toSorted();
}

/** All members, learners included, without duplicates. */
export function members(configuration: Voting & Pick<Configuration, "learners">): readonly NodeId[] {
  const voting = voters(configuration);
  // Avoid duplicates: while a voter is being demoted, it is listed both as an outgoing voter and as a learner.
  return [...voting, ...configuration.learners.filter((node) => !voting.includes(node))];
}

export function votes(configuration: Voting, node: NodeId): boolean {
  return configuration.voters.includes(node) || configuration.outgoing.includes(node);
}

/** Whether the nodes for which `holds` returns true are a quorum. */
export function isQuorum(configuration: Voting, holds: (node: NodeId) => boolean, hierarchy?: Hierarchy): boolean {
  if (hierarchy !== undefined) return isQuorumIn(hierarchy, holds);
  return (
    isMajority(configuration.voters, holds) &&
    (configuration.outgoing.length === 0 || isMajority(configuration.outgoing, holds))
  );
}

/** Returns the highest index that a quorum has reached, where `reached` gives each node's index. */
export function reachedByQuorum(configuration: Voting, reached: (node: NodeId) => Index, hierarchy?: Hierarchy): Index {
  if (hierarchy !== undefined) return reachedIn(hierarchy, reached);
  const incoming = reachedByMajority(configuration.voters, reached);
  if (configuration.outgoing.length === 0) return incoming;
  return Math.min(incoming, reachedByMajority(configuration.outgoing, reached));
}

function isMajority(nodes: readonly NodeId[], holds: (node: NodeId) => boolean): boolean {
  let count = 0;
  for (const node of nodes) if (holds(node)) count++;
  return count > nodes.length >> 1;
}

function reachedByMajority(nodes: readonly NodeId[], reached: (node: NodeId) => Index): Index {
  return reachedBy(nodes, (nodes.length >> 1) + 1, reached);
}

/** Scratch array for {@link reachedBy}, which runs for every acknowledgement and so must not allocate. */
const values: Index[] = [];

/** Returns the highest value that `count` of the nodes have reached. */
export function reachedBy(nodes: readonly NodeId[], count: number, reached: (node: NodeId) => Index): Index {
  const { length } = nodes;
  invariant(length > 0, "a configuration has voters");
  for (let i = 0; i < length; i++) values[i] = reached(nodes[i]!);
  let best = 0;
  for (let i = 0; i < length; i++) {
    const value = values[i]!;
    if (value <= best) continue;
    let holders = 0;
    for (let other = 0; other < length; other++) if (values[other]! >= value) holders++;
    if (holders >= count) best = value;
  }
  return best;
}
