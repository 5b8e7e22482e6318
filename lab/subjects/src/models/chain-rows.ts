/** The models of proof of stake for `quorate check`. */

import { check } from "@quorate/lab/checker";

import { stakeModel, type StakeParameters } from "./chain.ts";
import type { CheckableModel } from "./checkable.ts";

const USUAL: StakeParameters = { faultyPower: 1, acts: 0, rounds: 0, crashes: 0 };

function row(model: string, summary: string, own: Partial<StakeParameters>, breaks?: string): CheckableModel {
  return {
    protocol: "proof-of-stake",
    model,
    summary,
    settings: { ...USUAL, ...own },
    ...(breaks === undefined ? {} : { breaks }),
    run: (settings, options) => check(stakeModel({ ...USUAL, ...settings }), options),
  };
}

export const CHAIN_MODELS: readonly CheckableModel[] = [
  row("faulty", "correct validators agree despite a faulty one with a fifth of the power", { acts: 1, crashes: 1 }),
  row("rounds", "correct validators agree if a height needs two rounds", { rounds: 1 }),
  row(
    "third",
    "a faulty validator with three sevenths of the power can cause a fork",
    { faultyPower: 3, acts: 2 },
    "blockchain-F1",
  ),
];
