/**
 * LMD-GHOST (Buterin et al. 2020, _Combining GHOST and Casper_, arXiv 2003.03052): the fork choice of Ethereum. From the last
 * justified block on, it follows at each fork the branch for which most stake has voted last.
 */

import type { Validator } from "../seals.ts";
import type { Address, Hash } from "../crypto.ts";

/** A block as the fork choice sees it. */
export interface BlockLink {
  readonly hash: Hash;
  readonly parent: Hash;
}

/**
 * The head of the chain.
 *
 * @param blocks - Parents before children.
 * @param root - The last justified block.
 * @param latest - The block for which each validator has voted last.
 * @param boost - The proposer boost: a block that has arrived in time counts as if this much stake had voted for it, so
 * that blocks that are withheld and published late do not replace it.
 */
export function ghostHead(
  blocks: readonly BlockLink[],
  root: Hash,
  validators: readonly Validator[],
  latest: ReadonlyMap<Address, Hash>,
  boost?: { readonly hash: Hash; readonly power: number },
): Hash {
  const weights = new Map<Hash, number>();
  const support = (hash: Hash | undefined, power: number): void => {
    if (hash !== undefined) weights.set(hash, (weights.get(hash) ?? 0) + power);
  };
  for (const { address, power } of validators) support(latest.get(address), power);
  support(boost?.hash, boost?.power ?? 0);
  // A vote for a block is one for all blocks before it.
  for (const { hash, parent } of blocks.toReversed()) support(parent, weights.get(hash) ?? 0);
  const best = new Map<Hash, Hash>();
  for (const { hash, parent } of blocks) {
    const other = best.get(parent);
    if (other === undefined || isHeavier(weights, hash, other)) best.set(parent, hash);
  }
  let head = root;
  for (let next = best.get(head); next !== undefined; next = best.get(head)) head = next;
  return head;
}

/** Of two branches with the same weight, all nodes choose the same. */
function isHeavier(weights: ReadonlyMap<Hash, number>, a: Hash, b: Hash): boolean {
  const difference = (weights.get(a) ?? 0) - (weights.get(b) ?? 0);
  return difference === 0 ? a > b : difference > 0;
}
