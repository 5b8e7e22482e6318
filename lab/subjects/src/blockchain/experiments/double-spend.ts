/**
 * Computes the probability that an attacker reverts a payment with z confirmations (Nakamoto 2008, section 11). The
 * attacker has a share q of the computing power, and mines a secret branch from the time of the payment.
 *
 * The paper models the number of blocks that the attacker finds meanwhile as a Poisson variable, as if the honest
 * miners needed exactly the expected time for their z blocks. In fact that number has a negative binomial distribution,
 * which is a little better for the attacker (Rosenfeld 2014, _Analysis of hashrate-based double-spending_).
 */

import { Random } from "@quorate/kernel";

/** Returns the probability of a successful double spend, by the paper's Poisson approximation. */
export function poissonSuccess(share: number, confirmations: number): number {
  const ratio = share / (1 - share);
  const expected = confirmations * ratio;
  let probability = Math.exp(-expected);
  let success = 1;
  for (let found = 0; found <= confirmations; found++) {
    if (found > 0) probability *= expected / found;
    success -= probability * (1 - ratio ** (confirmations - found));
  }
  return success;
}

/** Returns the exact probability of a successful double spend, from the negative binomial distribution. */
export function raceSuccess(share: number, confirmations: number): number {
  const honest = 1 - share;
  let ways = 1;
  let success = 1;
  for (let found = 0; found <= confirmations; found++) {
    if (found > 0) ways *= (confirmations + found - 1) / found;
    const caughtUp = honest ** found * share ** confirmations;
    success -= ways * (honest ** confirmations * share ** found - caughtUp);
  }
  return success;
}

/**
 * The simulated attacker gives up once it is this many blocks behind. With 40% of the computing power, its chance to
 * catch up from there is below 2^-29.
 */
const MAX_BEHIND = 50;

/** Simulates `trials` attacks, and returns the fraction that succeeded. */
export function measuredSuccess(share: number, confirmations: number, trials: number, seed: number): number {
  const random = new Random(seed);
  const million = 1_000_000;
  const attackerFinds = (): boolean => random.chance(Math.round(share * million), million);
  let successes = 0;
  for (let trial = 0; trial < trials; trial++) {
    let behind = confirmations;
    for (let honest = 0; honest < confirmations;) {
      if (attackerFinds()) behind--;
      else honest++;
    }
    while (behind > 0 && behind < MAX_BEHIND) behind += attackerFinds() ? -1 : 1;
    if (behind <= 0) successes++;
  }
  return successes / trials;
}
