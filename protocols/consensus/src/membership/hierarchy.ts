/**
 * Hierarchical quorums, after ZooKeeper's `QuorumHierarchical`. The voters are divided into groups, and each has a
 * weight. A quorum has more than half of the weight in more than half of the groups; groups without weight do not
 * count. Two quorums have a majority of the weight in a common group, and so a common voter.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration, Index } from "../log/entry.ts";

interface WeightedVoter {
  readonly node: NodeId;
  readonly weight: number;
}

/** The groups of voters. */
export type Hierarchy = readonly (readonly WeightedVoter[])[];

/** Whether the nodes for which `holds` returns true are a quorum. */
export function isQuorumIn(hierarchy: Hierarchy, holds: (node: NodeId) => boolean): boolean {
  let groupsAhead = 0;
  for (const group of hierarchy) {
    let [held, total] = [0, 0];
    for (const { node, weight } of group) {
      total += weight;
      if (holds(node)) held += weight;
    }
    if (total > 0) groupsAhead += 2 * held > total ? 1 : -1;
  }
  return groupsAhead > 0;
}

/** Returns the highest index that a hierarchical quorum has reached, where `reached` gives each node's index. */
export function reachedIn(hierarchy: Hierarchy, reached: (node: NodeId) => Index): Index {
  let [best, value] = [0, 0];
  const holds = (node: NodeId): boolean => reached(node) >= value;
  for (const group of hierarchy) {
    for (const { node } of group) {
      value = reached(node);
      if (value > best && isQuorumIn(hierarchy, holds)) best = value;
    }
  }
  return best;
}

/** Whether `node` is a voter of weight 0, on which no quorum depends. */
export function isWeightless(hierarchy: Hierarchy | undefined, node: NodeId): boolean {
  return hierarchy?.flat().some((one) => one.node === node && one.weight === 0) === true;
}

/**
 * Checks a hierarchy against a configuration. Its groups must list exactly the voters, each of them once, and no
 * learner may be waiting for promotion.
 */
export function fitsVoters(
  hierarchy: Hierarchy,
  { voters, promotable = [] }: Pick<Configuration, "voters"> & Partial<Configuration>,
): boolean {
  const nodes = hierarchy.flat().map(({ node }) => node);
  const isSame = nodes.length === voters.length && voters.every((node) => nodes.includes(node));
  return isSame && promotable.length === 0;
}
