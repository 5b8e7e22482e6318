/**
 * Puts load on a consensus protocol without real I/O. Three nodes run in the simulator, with invariant checks turned
 * off.
 */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import type { EngineName, engines } from "@quorate/host";
import { type NodeId, Writer } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { ENGINE_NAMES } from "./engine-costs.ts";

/** The load levels to measure, in proposals per millisecond. */
export const PACES: readonly number[] = [1, 10, 50];
/** Number of commits in each run. It is the same at every load level, so that all runs take about as long. */
const COMMITS = 50_000;
const ROUNDS = 3;
const NODES = ["a", "b", "c"];
const COMMAND = new Uint8Array(100);

export interface Measured {
  readonly events: number;
  readonly commits: number;
  readonly seconds: number;
}

export interface Counted {
  messages: number;
  bytes: number;
  syncs: number;
}

/** @param counted - Whether to count traffic, which slows the run down. */
export function loadCore(engine: (typeof engines)[EngineName], perMs: number, counted?: Counted): Measured {
  const writer = new Writer();
  let counting = false;
  const observer = {
    sent(_from: NodeId, _to: NodeId, message: unknown): void {
      if (counted === undefined || !counting) return;
      writer.length = 0;
      engine.messages.write(writer, message);
      counted.messages++;
      counted.bytes += writer.length;
    },
    durable(): void {
      if (counted !== undefined && counting) counted.syncs++;
    },
  };
  const simulation = new Simulation<LogVocabulary, OrderedLog<LogVocabulary>>({
    seed: 1,
    nodes: NODES,
    create: () => engine.create({ voters: NODES }, {}),
    // Links keep their order, as TCP connections do.
    latencyMs: [1, 1],
    syncMs: [1, 1],
    ...(counted === undefined ? {} : { observer }),
  });
  simulation.runFor(5_000);
  const leader = NODES.find((id) => simulation.process(id)?.role === "leader")!;
  counting = true;
  let commits = 0;
  const before = simulation.steps;
  const started = process.cpuUsage();
  for (let now = 0; now < COMMITS / perMs; now++) {
    for (let i = 0; i < perMs; i++) {
      simulation.request(leader, { type: "propose", data: COMMAND }, (response) => {
        if (response.type === "committed") commits++;
      });
    }
    simulation.runFor(1);
  }
  return { events: simulation.steps - before, commits, seconds: secondsSince(started) };
}

export function secondsSince(started: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(started);
  return (user + system) / 1e6;
}

/**
 * Measures each consensus engine several times, and returns its best result. The engines take turns, so that a busy
 * machine affects all alike.
 */
export function bestOfAll(all: typeof engines, perMs: number): ReadonlyMap<EngineName, Measured> {
  const best = new Map<EngineName, Measured>();
  for (let round = 0; round < ROUNDS; round++) {
    for (const engine of ENGINE_NAMES) {
      const measured = loadCore(all[engine], perMs);
      const before = best.get(engine);
      if (before === undefined || measured.seconds < before.seconds) best.set(engine, measured);
    }
  }
  return best;
}
