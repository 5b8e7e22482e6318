/**
 * Applies the members' priorities: picks the target of a leadership transfer, and decides which members campaign later.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { traitsOf } from "../membership/changes.ts";
import type { Progress } from "./progress.ts";

/**
 * Returns the best target for a leadership transfer. Members are ranked by health, then by priority, then by match
 * index.
 */
export function bestSuccessor(
  progress: ReadonlyMap<NodeId, Progress>,
  configuration: Configuration,
  mayLead: (node: NodeId) => boolean,
): NodeId | undefined {
  let best: NodeId | undefined;
  let rank: readonly number[] = [];
  for (const [peer, { isRecent, slow, match }] of progress) {
    if (!isRecent || !mayLead(peer)) continue;
    const own = [slow ? 0 : 1, traitsOf(configuration, peer).priority, match];
    if (best !== undefined && !isHigher(own, rank)) continue;
    best = peer;
    rank = own;
  }
  return best;
}

/** Whether another voter has a higher priority than `node`. */
export function hasLowerPriority(configuration: Configuration, node: NodeId): boolean {
  if (configuration.traits.length === 0) return false;
  const { priority } = traitsOf(configuration, node);
  return configuration.voters.some((one) => traitsOf(configuration, one).priority > priority);
}

/** Compares lexicographically. */
function isHigher(a: readonly number[], b: readonly number[]): boolean {
  for (const [i, part] of a.entries()) if (part !== b[i]) return part > b[i]!;
  return false;
}
