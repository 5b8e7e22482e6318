/**
 * Helpers for simulating a protocol with many seeds: they derive each seed's settings and scenario, and add up the
 * results.
 */

import { Random } from "@quorate/kernel";

import type { Settings, Subject } from "../subject.ts";
import type { Outcome } from "./play.ts";
import { type Run, settingsOf } from "./run.ts";
import { COMMON, special } from "./scenario.ts";

export interface SeedPlan {
  /** The parameters that are fixed for all seeds. Each seed picks random values for the others. */
  readonly given: Settings;
  /**
   * The scenario for all runs. If it is omitted, each seed selects its own. Half of the seeds select `swarm`, a random
   * mix of faults.
   */
  readonly scenario?: string;
  readonly bug?: string;
  /** Duration of the faults in virtual milliseconds. It overrides the scenario's duration. */
  readonly safetyMs?: number;
}

/**
 * Creates the description of one seed's simulation. If `plan` leaves the scenario or a parameter open, the seed picks
 * it.
 * @throws RunError for invalid settings.
 */
export function runOfSeed(subject: Subject, seed: number, plan: SeedPlan): Run {
  const random = new Random(seed).fork(25);
  const drawn: { [name: string]: number } = {};
  for (const [name, { swarm }] of Object.entries(subject.parameters)) {
    if (swarm !== undefined) drawn[name] = swarm[random.below(swarm.length)]!;
  }
  const any = random.chance(1, 2) ? "swarm" : COMMON[random.below(COMMON.length)]!.name;
  const own = special(subject);
  const common = own.length === 0 || random.chance(9, 10);
  const chosen = common ? any : own[random.below(own.length)]!.name;
  return {
    subject: subject.name,
    version: subject.version,
    settings: settingsOf(subject, { ...drawn, ...plan.given }),
    bug: plan.bug,
    seed,
    scenario: plan.scenario ?? chosen,
    interventions: [],
    until: undefined,
    safetyMs: plan.safetyMs,
  };
}

/** The sum of the results of several runs. */
export class Tally {
  runs = 0;
  steps = 0;
  /** Total virtual time of all runs, in milliseconds. */
  ms = 0;
  asked = 0;
  served = 0;
  readonly marks: Map<string, number> = new Map();

  add(outcome: Pick<Outcome, "steps" | "atMs" | "asked" | "served" | "marks">): void {
    this.runs++;
    this.steps += outcome.steps;
    this.ms += outcome.atMs;
    this.asked += outcome.asked;
    this.served += outcome.served;
    for (const [name, count] of outcome.marks) {
      this.marks.set(name, (this.marks.get(name) ?? 0) + count);
    }
  }

  /** Returns the names of the protocol's coverage points (marks) that no run has reached. */
  unreached(subject: Subject): readonly string[] {
    return subject.marks.map(({ name }) => name).filter((name) => !this.marks.has(name));
  }
}
