/**
 * Selfish mining (Eyal & Sirer 2014, _Majority is not enough_): a pool with the share α of the computing power
 * withholds its blocks, and publishes them when other miners are about to catch up, so that their blocks become stale.
 *
 * γ is the share of the honest miners that continue the pool's branch when it competes with one of the same length.
 */

import { Random } from "@quorate/kernel";

/** The pool's share of the blocks in the chain: equation 8 of the paper. */
export function selfishRevenue(share: number, followers: number): number {
  const rest = 1 - share;
  return (
    (share * rest ** 2 * (4 * share + followers * (1 - 2 * share)) - share ** 3) /
    (1 - share * (1 + (2 - share) * share))
  );
}

/** Returns the share of the computing power above which selfish mining pays (equation 9 of the paper). */
export function selfishThreshold(followers: number): number {
  return (1 - followers) / (3 - 2 * followers);
}

/** Simulates algorithm 1 of the paper. Returns the pool's share of the blocks in the final chain. */
export function measuredRevenue(share: number, followers: number, blocks: number, seed: number): number {
  const random = new Random(seed);
  const chance = (probability: number): boolean => random.chance(Math.round(probability * 1_000_000), 1_000_000);
  let pool = 0;
  let others = 0;
  /** Number of withheld blocks. */
  let lead = 0;
  /** Whether two branches of one block each are competing. */
  let isRace = false;
  while (pool + others < blocks) {
    const isPools = chance(share);
    if (isRace) {
      isRace = false;
      // Two branches of one block each are tied, and the next block breaks the tie. The winning branch then has two
      // blocks, which both count for their miners.
      if (isPools) pool += 2;
      else if (chance(followers)) {
        pool++;
        others++;
      } else others += 2;
    } else if (isPools) lead++;
    else if (lead === 0) others++;
    else if (lead === 1) {
      lead = 0;
      isRace = true;
    } else if (lead === 2) {
      pool += 2;
      lead = 0;
    } else {
      // The pool publishes its oldest withheld block, which certainly stays in the chain.
      pool++;
      lead--;
    }
  }
  return pool / (pool + others);
}
