/**
 * Prepares a simulation from its description: plans its faults, computes its limit on steps, and sorts its listed
 * actions by time.
 */

import { type NodeId, Random } from "@quorate/kernel";

import type { Cluster } from "../subject.ts";
import { type Intervention, nodesOf, type Timed } from "./intervention.ts";
import { LISTED, type Run, RunError } from "./run.ts";
import { type Plan, scenarioNamed, SCENARIOS } from "./scenario.ts";

/**
 * The default limit on the number of steps in a run. It is ample for a run whose faults last up to {@link SAFETY_MS}.
 */
export const BUDGET = 3_000_000;
/** An upper bound on how long the faults of any scenario last. */
const SAFETY_MS = 20_000;

/**
 * Returns the faults and durations that the run's scenario plans, or `undefined` if the run only replays recorded
 * decisions.
 * @throws RunError for an unknown scenario
 */
export function planOf(run: Run, cluster: Cluster): Plan | undefined {
  if (run.scenario === LISTED) return undefined;
  const scenario = scenarioNamed(run.scenario);
  if (scenario !== undefined) {
    const plan = scenario.plan(new Random(run.seed).fork(20), cluster);
    return { ...plan, safetyMs: run.safetyMs ?? plan.safetyMs };
  }
  const known = SCENARIOS.map(({ name }) => name).join(", ");
  throw new RunError(`there is no scenario ${run.scenario}; there are ${known}`);
}

/** The default budget of steps, proportional to the duration of the faults. */
export function budgetOf({ safetyMs = 0 }: Run): number {
  return BUDGET * Math.max(1, Math.ceil(safetyMs / SAFETY_MS));
}

/**
 * Checks that a run's listed decisions (interventions) name only known nodes. Returns those that are actions, sorted by
 * time.
 * @throws RunError for an unknown node.
 */
export function checked(interventions: readonly Intervention[], nodes: readonly NodeId[]): readonly Timed[] {
  for (const intervention of interventions) {
    for (const node of nodesOf(intervention)) {
      if (!nodes.includes(node)) throw new RunError(`there is no node ${node}`);
    }
  }
  return interventions.filter((each) => each.type === "action").toSorted((a, b) => a.at - b.at);
}
