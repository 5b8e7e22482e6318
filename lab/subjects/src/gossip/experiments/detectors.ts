/**
 * Compares SWIM and the phi accrual failure detector under the same faults, by detection time, false positives and
 * network load.
 */

import {
  aliveMembers,
  type SwimVocabulary,
  PHI_DEFAULTS,
  PhiAccrual,
  type PhiVocabulary,
  type Swim,
  lan,
  plainWire,
} from "@quorate/gossip";
import type { Process, Vocabulary } from "@quorate/kernel";

import { Simulation } from "@quorate/lab";

import { mean } from "./scale.ts";
import { type SlowPhases, InstrumentedNode, type InstrumentedVocabulary } from "./instrumented-node.ts";
import { instrumentedSwim } from "./instrumented-swim.ts";

export interface DetectorRun {
  readonly nodes: number;
  readonly lossPermille: number;
  /** Number of slow nodes. Each is slow for 5 of every 6 seconds. */
  readonly slow: number;
  readonly seeds: number;
}

export interface DetectorResult {
  readonly detector: string;
  readonly detectFirstMs: number;
  readonly detectLastMs: number;
  /** How often per run a node that is alive and not slow was declared failed. */
  readonly falsePositives: number;
  /** Packets sent per node and second. `bytes` is their size per node and second. */
  readonly packets: number;
  readonly bytes: number;
}

const SETTLE_MS = 30_000;
const CALM_MS = 120_000;
const CRASH_MS = 60_000;

interface Candidate<V extends Vocabulary, P extends Process<V>> {
  readonly name: string;
  create(name: string, names: readonly string[], phases: SlowPhases | undefined): InstrumentedNode<V, P>;
  /** Returns the node that `output` declares failed, if any. */
  gone(output: V["Output"]): string | undefined;
}

const SWIM: Candidate<SwimVocabulary, Swim> = {
  name: "SWIM with Lifeguard (lan)",
  create(name, names, phases) {
    return instrumentedSwim(lan({ name, wire: plainWire, initialMembers: aliveMembers(names) }), phases);
  },
  gone: (output) => (output.type === "member" && output.change === "leave" ? output.member.name : undefined),
};

/** Length of a heartbeat in bytes: two numbers and a name of about eight letters. */
const BEAT_BYTES = 17;

const PHI: Candidate<PhiVocabulary, PhiAccrual> = {
  name: "phi accrual (threshold 8)",
  create: (_name, names, phases) =>
    new InstrumentedNode<PhiVocabulary, PhiAccrual>(
      new PhiAccrual({ ...PHI_DEFAULTS, peers: names }),
      (message) => 4 + BEAT_BYTES * message.beats.length,
      { beat: [] },
      phases,
    ),
  gone: (output) => (output.type === "gone" ? output.node : undefined),
};

export function compareDetectors(run: DetectorRun): readonly DetectorResult[] {
  return [examine(SWIM, run), examine(PHI, run)];
}

function examine<V extends Vocabulary, P extends Process<V>>(
  candidate: Candidate<V, P>,
  run: DetectorRun,
): DetectorResult {
  const firsts: number[] = [];
  const lasts: number[] = [];
  let falsePositives = 0;
  let packets = 0;
  let bytes = 0;
  const names = Array.from({ length: run.nodes }, (_, i) => `n${i}`);
  for (let seed = 1; seed <= run.seeds; seed++) {
    const victim = names[(seed * 7) % run.nodes]!;
    const slow = new Set(names.filter((name) => name !== victim).slice(0, run.slow));
    const phases = { fromMs: SETTLE_MS, untilMs: SETTLE_MS + CALM_MS, slowMs: 5000, fastMs: 1000 };
    const times: number[] = [];
    let crashed = false;
    let now = () => 0;
    const simulation: Simulation<InstrumentedVocabulary<V>, InstrumentedNode<V, P>> = new Simulation({
      seed,
      nodes: names,
      latencyMs: [1, 3],
      lossPermille: run.lossPermille,
      create: (name) => candidate.create(name, names, slow.has(name) ? phases : undefined),
      onOutput: (_node, output) => {
        const gone = candidate.gone(output);
        if (gone === undefined || slow.has(gone)) return;
        if (crashed && gone === victim) times.push(now());
        else falsePositives++;
      },
    });
    now = () => simulation.now;
    simulation.runFor(SETTLE_MS + CALM_MS);
    for (const name of names) {
      packets += simulation.process(name)!.packets;
      bytes += simulation.process(name)!.packetBytes;
    }
    const crashedAt = simulation.now;
    crashed = true;
    simulation.crash(victim);
    simulation.runFor(CRASH_MS);
    firsts.push(Math.min(...times) - crashedAt);
    lasts.push(Math.max(...times) - crashedAt);
  }
  const nodeSeconds = (run.seeds * run.nodes * (SETTLE_MS + CALM_MS)) / 1000;
  return {
    detector: candidate.name,
    detectFirstMs: mean(firsts),
    detectLastMs: mean(lasts),
    falsePositives: falsePositives / run.seeds,
    packets: packets / nodeSeconds,
    bytes: bytes / nodeSeconds,
  };
}
