/**
 * The experiments of `quorate simulate proof-of-work` and `proof-of-stake`. They print measured results next to the
 * published values.
 */

import {
  doubleSpendReport,
  oneThirdReport,
  reorganisationsReport,
  selfishMiningReport,
} from "@quorate/subjects/blockchain-experiments";

import type { Experiments } from "./experiment.ts";

export const CHAIN_EXPERIMENTS: ReadonlyMap<string, Experiments> = new Map<string, Experiments>([
  [
    "proof-of-work",
    new Map([
      ["double-spend", ({ seed = 1 }) => ({ table: doubleSpendReport(seed) })],
      ["selfish-mining", ({ seed = 1 }) => ({ table: selfishMiningReport(seed) })],
      ["reorganisations", ({ seed = 1 }) => ({ table: reorganisationsReport(seed) })],
    ]),
  ],
  ["proof-of-stake", new Map([["one-third", ({ seeds = 20 }) => ({ table: oneThirdReport(seeds) })]])],
]);
