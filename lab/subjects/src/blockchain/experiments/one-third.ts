/**
 * An experiment with Byzantine validators in proof of stake. With less than a third of the voting power, they cannot
 * make correct nodes disagree.
 */

import { play, runOfSeed } from "@quorate/lab";

import { proofOfStake } from "../stake.ts";

export interface FaultyRuns {
  readonly nodes: number;
  readonly faulty: number;
  readonly runs: number;
  /** Runs in which two correct nodes have different final blocks at one height. */
  readonly forks: number;
  /** Runs that ended without progress. */
  readonly halts: number;
}

/**
 * Simulates `runs` runs in which `faulty` of the validators are Byzantine, and counts the forks and halts.
 * @param attack - What the faulty validators do. It is the value of the `attack` parameter of `proofOfStake`.
 */
export function runsWithFaulty(nodes: number, faulty: number, attack: number, runs: number): FaultyRuns {
  let forks = 0;
  let halts = 0;
  for (let seed = 1; seed <= runs; seed++) {
    const given = { nodes, faulty, attack };
    const run = runOfSeed(proofOfStake, seed, { given, scenario: "calm" });
    const { finding } = play(proofOfStake, run);
    if (finding?.invariant === "blockchain-F1") forks++;
    else if (finding !== undefined) halts++;
  }
  return { nodes, faulty, runs, forks, halts };
}
