/**
 * The experiment of the Lifeguard paper (Dadgar, Phillips, Currey 2017, §5): some
 * members are slow at the same times. How many failures of healthy members does
 * SWIM report, with and without each part of Lifeguard?
 */

import { type SwimConfig, lan, plainWire } from "@quorate/gossip";
import { Simulation } from "@quorate/lab";

import { mean } from "./scale.ts";
import { type InstrumentedSwim, instrumentedSwim, type InstrumentedSwimVocabulary } from "./instrumented-swim.ts";

export interface Variant {
  readonly name: string;
  readonly settings: Partial<SwimConfig>;
}

const WITHOUT = { awarenessMax: 1, suspicionMaxMult: 1, buddySystem: false } as const;

/** Settings that turn off our own additions to HashiCorp's memberlist. */
const MEMBERLIST = { repairByPing: false, noticesStalls: false } as const;

/**
 * The variants to compare: plain SWIM, each part of Lifeguard on its own, and all of Lifeguard with several values of
 * alpha (the suspicion multiplier).
 */
export const VARIANTS: readonly Variant[] = [
  { name: "SWIM", settings: { ...WITHOUT, suspicionMult: 5 } },
  { name: "LHA-Probe", settings: { ...WITHOUT, awarenessMax: 8, suspicionMult: 5 } },
  { name: "LHA-Suspicion", settings: { ...WITHOUT, suspicionMaxMult: 6, suspicionMult: 5 } },
  { name: "Buddy System", settings: { ...WITHOUT, buddySystem: true, suspicionMult: 5 } },
  { name: "Lifeguard", settings: { suspicionMult: 5 } },
  { name: "Lifeguard, alpha 4", settings: { suspicionMult: 4 } },
  { name: "Lifeguard, alpha 3", settings: { suspicionMult: 3 } },
  { name: "Lifeguard, alpha 2", settings: { suspicionMult: 2 } },
  // These variants also use our own addition, the detection of stalls.
  { name: "SWIM, stalls detected", settings: { ...WITHOUT, suspicionMult: 5, noticesStalls: true } },
  { name: "Lifeguard, alpha 2, stalls detected", settings: { suspicionMult: 2, noticesStalls: true } },
];

export interface LifeguardRun {
  readonly nodes: number;
  readonly slow: number;
  readonly slowMs: number;
  readonly fastMs: number;
  readonly seed: number;
}

export interface LifeguardResult {
  /**
   * How often any member declared a healthy member failed. `falsePositivesAtHealthy` counts only the declarations by
   * healthy members.
   */
  readonly falsePositives: number;
  readonly falsePositivesAtHealthy: number;
  /** How often a slow member was declared failed. */
  readonly slowFailed: number;
  readonly packets: number;
}

const SETTLE_MS = 15_000;
const RUN_MS = 120_000;

/** Simulates one variant once, and counts its false positives and packets. */
export function measureLifeguard(variant: Variant, run: LifeguardRun): LifeguardResult {
  const names = Array.from({ length: run.nodes }, (_, i) => `n${i}`);
  // Pick different slow members for each seed, by stepping through the members 13 at a time. No usual cluster size is a
  // multiple of 13, so the steps reach every member.
  const slow = new Set<string>();
  for (let i = 0; slow.size < run.slow; i++) slow.add(names[(run.seed * 31 + i * 13) % run.nodes]!);
  let falsePositives = 0;
  let falsePositivesAtHealthy = 0;
  let slowFailed = 0;
  const phases = { fromMs: SETTLE_MS, untilMs: SETTLE_MS + RUN_MS, slowMs: run.slowMs, fastMs: run.fastMs };
  const simulation: Simulation<InstrumentedSwimVocabulary, InstrumentedSwim> = new Simulation({
    seed: run.seed,
    nodes: names,
    latencyMs: [1, 2],
    lossPermille: 0,
    create: (name) =>
      instrumentedSwim(
        { ...lan({ name, wire: plainWire }), ...MEMBERLIST, ...variant.settings },
        slow.has(name) ? phases : undefined,
      ),
    onNote: (node, note) => {
      if (note.type !== "died") return;
      if (slow.has(note.node)) {
        slowFailed++;
        return;
      }
      falsePositives++;
      if (!slow.has(node)) falsePositivesAtHealthy++;
    },
  });
  for (const name of names.slice(1)) {
    simulation.request(name, { type: "join", addresses: [names[0]!], replay: false }, () => {});
  }
  simulation.runFor(SETTLE_MS + RUN_MS);
  const packets = names.reduce((sum, name) => sum + simulation.process(name)!.packets, 0);
  return { falsePositives, falsePositivesAtHealthy, slowFailed, packets };
}

export interface LifeguardPlan {
  readonly nodes: number;
  readonly slow: readonly number[];
  readonly slowMs: readonly number[];
  readonly fastMs: readonly number[];
  readonly seeds: number;
}

/** A subset of the paper's parameter combinations, which runs in a few minutes. */
export const LIFEGUARD_PLAN: LifeguardPlan = {
  nodes: 128,
  slow: [1, 4, 16, 32],
  slowMs: [16_384],
  fastMs: [16, 256],
  seeds: 1,
};

export interface LifeguardRow {
  readonly variant: string;
  readonly falsePositives: number;
  readonly falsePositivesAtHealthy: number;
  /** The variant's false positives as a percentage of plain SWIM's. */
  readonly share: number;
  readonly shareAtHealthy: number;
  readonly slowFailed: number;
  readonly packetsPerRun: number;
  readonly detectFirstMs: number;
  readonly detectLastMs: number;
}

/**
 * Runs each variant of SWIM with every parameter combination in `plan`. Returns one row per variant, with its totals
 * and its time to detect a crash.
 */
export function lifeguardTable(plan: LifeguardPlan): readonly LifeguardRow[] {
  const rows: LifeguardRow[] = [];
  for (const variant of VARIANTS) {
    const results = combinations(plan).map((run) => measureLifeguard(variant, run));
    const sum = (field: keyof LifeguardResult) => results.reduce((total, result) => total + result[field], 0);
    const falsePositives = sum("falsePositives");
    const falsePositivesAtHealthy = sum("falsePositivesAtHealthy");
    const crash = measureDetection(variant.settings, plan.nodes, 4 * plan.seeds);
    rows.push({
      variant: variant.name,
      falsePositives,
      falsePositivesAtHealthy,
      share: percent(falsePositives, rows[0]?.falsePositives ?? falsePositives),
      shareAtHealthy: percent(falsePositivesAtHealthy, rows[0]?.falsePositivesAtHealthy ?? falsePositivesAtHealthy),
      slowFailed: sum("slowFailed"),
      packetsPerRun: sum("packets") / results.length,
      detectFirstMs: crash.first,
      detectLastMs: crash.last,
    });
  }
  return rows;
}

function combinations(plan: LifeguardPlan): readonly LifeguardRun[] {
  const { nodes, seeds } = plan;
  return plan.slow.flatMap((slow) =>
    plan.slowMs.flatMap((slowMs) =>
      plan.fastMs.flatMap((fastMs) =>
        Array.from({ length: seeds }, (_, i) => ({ nodes, slow, slowMs, fastMs, seed: i + 1 })),
      ),
    ),
  );
}

function percent(part: number, whole: number): number {
  return whole === 0 ? 0 : (100 * part) / whole;
}

/** Mean time until the first and the last member detect a crash, without slow members. */
export function measureDetection(
  settings: Partial<SwimConfig>,
  nodes: number,
  crashes: number,
): { readonly first: number; readonly last: number } {
  const firsts: number[] = [];
  const lasts: number[] = [];
  for (let seed = 1; seed <= crashes; seed++) {
    const times = crashOne(settings, nodes, seed);
    firsts.push(Math.min(...times));
    lasts.push(Math.max(...times));
  }
  return { first: mean(firsts), last: mean(lasts) };
}

/** Milliseconds from a crash until each of the other members detects it. */
function crashOne(settings: Partial<SwimConfig>, nodes: number, seed: number): readonly number[] {
  const names = Array.from({ length: nodes }, (_, i) => `n${i}`);
  const victim = names[1 + ((seed * 31) % (nodes - 1))]!;
  const times: number[] = [];
  let now = () => 0;
  const simulation: Simulation<InstrumentedSwimVocabulary, InstrumentedSwim> = new Simulation({
    seed,
    nodes: names,
    latencyMs: [1, 2],
    lossPermille: 0,
    create: (name) => instrumentedSwim({ ...lan({ name, wire: plainWire }), ...settings }),
    onNote: (_node, note) => {
      if (note.type === "died" && note.node === victim) times.push(now());
    },
  });
  now = () => simulation.now;
  for (const name of names.slice(1)) {
    simulation.request(name, { type: "join", addresses: [names[0]!], replay: false }, () => {});
  }
  // Each seed crashes the member at another time of the probe interval.
  simulation.runFor(SETTLE_MS + ((137 * seed) % 1000));
  const crashedAt = simulation.now;
  simulation.crash(victim);
  simulation.runFor(60_000);
  return times.map((time) => time - crashedAt);
}
