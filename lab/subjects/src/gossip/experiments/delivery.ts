/**
 * Two experiments: the number of deliveries that gossip misses, and the time until all member lists
 * are complete after many nodes join at the same time.
 *
 * Each node transmits a broadcast L times, so another node misses it with a
 * probability of about e^-L until a push/pull delivers it.
 */

import { type SerfVocabulary, type SwimVocabulary, Serf, Swim, lan, plainWire, serfDefaults } from "@quorate/gossip";
import { Simulation } from "@quorate/lab";

export interface DeliveryRun {
  readonly nodes: number;
  readonly events: number;
  readonly lossPermille: number;
  readonly seed: number;
}

export interface DeliveryResult {
  readonly deliveries: number;
  /** Number of deliveries that gossip alone had not made within 5 s. */
  readonly missed: number;
  /**
   * Number of deliveries that had still not happened after four intervals of full state exchanges (push/pulls), which
   * repair lost gossip.
   */
  readonly missedForGood: number;
  readonly twice: number;
  /** The median time until an event's last delivery, and in `worstMs` the maximum. Missed deliveries do not count. */
  readonly medianMs: number;
  readonly worstMs: number;
}

const SETTLE_MS = 10_000;
const EVENT_MS = 5000;

/** Sends user events one after the other from different nodes. */
export function measureDelivery(run: DeliveryRun): DeliveryResult {
  const names = Array.from({ length: run.nodes }, (_, i) => `n${i}`);
  const delivered = new Map<string, Map<string, number>>();
  let twice = 0;
  let now = () => 0;
  const simulation: Simulation<SerfVocabulary, Serf> = new Simulation({
    seed: run.seed,
    nodes: names,
    latencyMs: [1, 3],
    lossPermille: run.lossPermille,
    // Only a node with a snapshot takes missed events from push/pulls.
    create: (name) => new Serf(serfDefaults(lan({ name, wire: plainWire }), { snapshot: true })),
    onOutput: (node, output) => {
      if (output.type !== "userEvent") return;
      const times = delivered.get(output.event.name) ?? new Map<string, number>();
      if (times.has(node)) twice++;
      delivered.set(output.event.name, times.set(node, now()));
    },
  });
  now = () => simulation.now;
  for (const [i, name] of names.entries()) {
    if (i === 0) continue;
    join(simulation, name, names[0]!);
    simulation.runFor(20);
  }
  simulation.runFor(SETTLE_MS + 60_000);
  let missed = 0;
  const lasts: number[] = [];
  for (let i = 0; i < run.events; i++) {
    const from = names[(i * 7) % names.length]!;
    const begin = simulation.now;
    const event = { name: `event ${i}`, payload: new Uint8Array(32), coalesce: false };
    simulation.request(from, { type: "userEvent", ...event }, () => {});
    simulation.runFor(EVENT_MS);
    const times = [...(delivered.get(event.name)?.values() ?? [])];
    missed += run.nodes - times.length;
    lasts.push(Math.max(...times) - begin);
  }
  simulation.runFor(4 * 120_000);
  const deliveries = [...delivered.values()].reduce((sum, times) => sum + times.size, 0);
  lasts.sort((a, b) => a - b);
  return {
    deliveries: run.events * run.nodes,
    missed,
    missedForGood: run.events * run.nodes - deliveries,
    twice,
    medianMs: lasts[Math.floor(lasts.length / 2)] ?? 0,
    worstMs: lasts.at(-1) ?? 0,
  };
}

/** Joins, and repeats the join if messages are lost. */
function join(simulation: Simulation<SerfVocabulary, Serf>, name: string, contact: string): void {
  simulation.request(name, { type: "join", addresses: [contact], replay: false }, (response) => {
    if (response.type === "joined" && response.contacted === 0) join(simulation, name, contact);
  });
}

export interface StormResult {
  readonly nodes: number;
  /**
   * Shows how the member lists fill up over time. Each sample has a time in seconds, and the number of pairs of nodes
   * in which the first did not know the second yet.
   */
  readonly unknownAfter: readonly (readonly [seconds: number, pairs: number])[];
}

/**
 * Measures how fast the member lists become complete when all nodes join within a second, each through a node that
 * joined earlier.
 */
export function measureStorm({
  nodes,
  seed,
  repairByPing,
}: {
  nodes: number;
  seed: number;
  repairByPing: boolean;
}): StormResult {
  const names = Array.from({ length: nodes }, (_, i) => `n${i}`);
  const simulation: Simulation<SwimVocabulary, Swim> = new Simulation({
    seed,
    nodes: names,
    latencyMs: [1, 3],
    lossPermille: 0,
    create: (name) => new Swim({ ...lan({ name, wire: plainWire }), repairByPing }),
  });
  const pauses = Math.max(1, Math.floor(nodes / 100));
  for (const [i, name] of names.entries()) {
    if (i === 0) continue;
    const addresses = [names[(i * 31) % i]!];
    simulation.request(name, { type: "join", addresses, replay: false }, () => {});
    if (i % pauses === 0) simulation.runFor(10);
  }
  const unknownAfter: [number, number][] = [];
  for (const seconds of [1, 2, 5, 10, 30, 60]) {
    simulation.runFor(seconds * 1000 - (unknownAfter.at(-1)?.[0] ?? 0) * 1000);
    let pairs = 0;
    for (const name of names) pairs += nodes - simulation.process(name)!.members.present;
    unknownAfter.push([seconds, pairs]);
    if (pairs === 0) break;
  }
  return { nodes, unknownAfter };
}
