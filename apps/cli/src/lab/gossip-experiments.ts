/** The experiments of `quorate simulate gossip --experiment …`. */

import {
  deliveryReport,
  detectionReport,
  detectorsReport,
  LIFEGUARD_PLAN,
  lifeguardReport,
  scaleReport,
  stormReport,
} from "@quorate/subjects/gossip-experiments";

import type { ExperimentFlags, Experiments } from "./experiment.ts";

export const GOSSIP_EXPERIMENTS: Experiments = new Map([
  [
    "scale",
    (flags, terminal) =>
      scaleReport({ nodes: sizes(flags, [10, 100, 1000]), seed: flags.seed ?? 1, lossPermille: 0 }, ({ nodes }) =>
        terminal.warn(`${nodes} nodes done`),
      ),
  ],
  ["lifeguard", ({ seeds = LIFEGUARD_PLAN.seeds }) => lifeguardReport({ ...LIFEGUARD_PLAN, seeds })],
  ["detectors", (flags) => detectorsReport({ nodes: sizes(flags, [50])[0] ?? 50, seeds: flags.seeds ?? 3 })],
  ["detection", (flags) => detectionReport(sizes(flags, [5, 10, 20, 50]), flags.seeds ?? 60)],
  ["delivery", (flags) => deliveryReport({ nodes: sizes(flags, [9, 50, 98]), events: 200, seed: flags.seed ?? 1 })],
  ["storm", (flags) => stormReport(sizes(flags, [10, 100, 1000]), flags.seed ?? 1)],
]);

function sizes({ nodes }: ExperimentFlags, fallback: readonly number[]): readonly number[] {
  if (nodes === undefined) return fallback;
  return typeof nodes === "number" ? [nodes] : nodes;
}
