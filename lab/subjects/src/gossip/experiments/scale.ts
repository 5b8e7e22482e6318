/**
 * Measures how gossip scales: dissemination speed, crash detection and load per node at several cluster sizes. All
 * nodes know each other from the start.
 */

import { aliveMembers, lan, ln, plainWire } from "@quorate/gossip";
import { Simulation } from "@quorate/lab";

import { type InstrumentedSwim, instrumentedSwim, type InstrumentedSwimVocabulary } from "./instrumented-swim.ts";

export interface ScaleRun {
  readonly nodes: number;
  readonly seed: number;
  /** Lost packets per thousand. */
  readonly lossPermille: number;
}

export interface ScaleResult extends ScaleRun {
  /**
   * Mean number of gossip rounds until half of the nodes have received a broadcast. The next two fields are for 99 %
   * and for all nodes.
   */
  readonly roundsHalf: number;
  readonly roundsMost: number;
  readonly roundsAll: number;
  /**
   * The number of rounds that theory predicts for push gossip with f packets per round: ln n / ln(1 + f) + ln n / f.
   */
  readonly roundsBound: number;
  /** Deliveries that had not happened at the end of the measurement. */
  readonly missed: number;
  /**
   * Median time from a crash to the first suspicion. The next two fields are the times until the first and the last
   * node list the member as dead.
   */
  readonly suspectFirstMs: number;
  readonly detectFirstMs: number;
  readonly detectLastMs: number;
  /** The minimum suspicion timeout at this cluster size. The detection times above include it. */
  readonly suspicionMinMs: number;
  /** Packets that a node of an idle cluster sends per second. `idleBytes` is their size. */
  readonly idlePackets: number;
  readonly idleBytes: number;
  /** Bytes that a node sends per second while the cluster detects ten crashes. */
  readonly busyBytes: number;
  /** How often a member that had not crashed was declared failed. */
  readonly falsePositives: number;
}

const BROADCASTS = 5;
const CRASHES = 10;
const QUIET_MS = 20_000;
const SPREAD_MS = 5000;
const CRASH_MS = 40_000;

export function measureScale(run: ScaleRun): ScaleResult {
  const probe = new Measurement(run);
  probe.simulation.runFor(5000);
  const idle = probe.load(QUIET_MS);
  const broadcasts = Array.from({ length: BROADCASTS }, (_, i) => probe.broadcast(i));
  const rounds = (share: number) => mean(broadcasts.map((times) => at(times, share) / probe.gossipIntervalMs));
  const missed = broadcasts.reduce((sum, times) => sum + run.nodes - 1 - times.length, 0);
  const crashes = probe.crashSome();
  return {
    ...run,
    roundsHalf: rounds(0.5),
    roundsMost: rounds(0.99),
    roundsAll: rounds(1),
    roundsBound: ln(run.nodes) / ln(4) + ln(run.nodes) / 3,
    missed,
    suspectFirstMs: median(crashes.map(({ suspected }) => suspected)),
    detectFirstMs: median(crashes.map(({ first }) => first)),
    detectLastMs: median(crashes.map(({ last }) => last)),
    suspicionMinMs: 4 * 1000 * Math.max(1, ln(run.nodes) / ln(10)),
    idlePackets: idle.packets,
    idleBytes: idle.bytes,
    busyBytes: probe.busyBytes,
    falsePositives: probe.falsePositives,
  };
}

interface Detection {
  readonly suspected: number;
  readonly first: number;
  readonly last: number;
}

/** A simulated cluster together with the times that have been measured in it. */
class Measurement {
  readonly simulation: Simulation<InstrumentedSwimVocabulary, InstrumentedSwim>;
  readonly gossipIntervalMs = 200;
  falsePositives = 0;
  busyBytes = 0;

  private readonly run: ScaleRun;
  private readonly names: readonly string[];
  private readonly nodes: readonly InstrumentedSwim[];
  private readonly crashedAt = new Map<string, number>();
  private readonly detections = new Map<string, Detection>();
  private arrivals: number[] = [];
  private changed = "";

  constructor(run: ScaleRun) {
    this.run = run;
    this.names = Array.from({ length: run.nodes }, (_, i) => `n${i}`);
    this.simulation = open(run, this.names, this);
    this.nodes = this.names.map((name) => this.simulation.process(name)!);
  }

  /** Runs the cluster for a while, and returns the packets and bytes sent per node and second. */
  load(durationMs: number): { packets: number; bytes: number } {
    const before = this.total();
    this.simulation.runFor(durationMs);
    const after = this.total();
    const seconds = (durationMs / 1000) * this.nodes.length;
    return { packets: (after.packets - before.packets) / seconds, bytes: (after.bytes - before.bytes) / seconds };
  }

  private total(): { packets: number; bytes: number } {
    let packets = 0;
    let bytes = 0;
    for (const node of this.nodes) {
      packets += node.packets;
      bytes += node.packetBytes;
    }
    return { packets, bytes };
  }

  /**
   * Makes one node change its metadata. Returns how long the change took to reach each of the other nodes, in ascending
   * order.
   */
  broadcast(round: number): readonly number[] {
    this.changed = this.names[(round * 37) % this.names.length]!;
    this.arrivals = [];
    const begin = this.simulation.now;
    const meta = Uint8Array.of(round + 1);
    this.simulation.request(this.changed, { type: "setMeta", meta }, () => {});
    this.simulation.runFor(SPREAD_MS);
    return this.arrivals.map((time) => time - begin).toSorted((a, b) => a - b);
  }

  /** Crashes some nodes, one after the other. */
  crashSome(): readonly Detection[] {
    const count = Math.min(CRASHES, Math.max(1, Math.floor(this.run.nodes / 5)));
    const victims = this.names.slice(-count);
    const before = this.total();
    for (const victim of victims) {
      this.crashedAt.set(victim, this.simulation.now);
      this.simulation.crash(victim);
      this.simulation.runFor(Math.max(1, Math.floor(1000 / count)));
    }
    this.simulation.runFor(CRASH_MS);
    const seconds = (CRASH_MS / 1000 + 1) * this.names.length;
    this.busyBytes = (this.total().bytes - before.bytes) / seconds;
    return victims.flatMap((victim) => {
      const detection = this.detections.get(victim);
      return detection === undefined ? [] : [detection];
    });
  }

  onNote(note: InstrumentedSwimVocabulary["Note"], now: number): void {
    if (note.type === "failed" && !this.crashedAt.has(note.node)) this.falsePositives++;
    if (note.type !== "died" && note.type !== "suspected") return;
    const crashedAt = this.crashedAt.get(note.node);
    if (crashedAt === undefined) return;
    const elapsed = now - crashedAt;
    const { suspected, first } = this.detections.get(note.node) ?? { suspected: elapsed, first: 0 };
    const last = note.type === "died" ? elapsed : 0;
    this.detections.set(note.node, { suspected, first: first === 0 ? last : first, last });
  }

  onOutput(node: string, output: InstrumentedSwimVocabulary["Output"], now: number): void {
    if (output.type !== "member" || output.change !== "update") return;
    if (output.member.name === this.changed && node !== this.changed) this.arrivals.push(now);
  }
}

function open(
  run: ScaleRun,
  names: readonly string[],
  to: Measurement,
): Simulation<InstrumentedSwimVocabulary, InstrumentedSwim> {
  const members = aliveMembers(names);
  let now = () => 0;
  const simulation = new Simulation<InstrumentedSwimVocabulary, InstrumentedSwim>({
    seed: run.seed,
    nodes: names,
    latencyMs: [1, 3],
    lossPermille: run.lossPermille,
    create: (name) => instrumentedSwim(lan({ name, wire: plainWire, initialMembers: members })),
    onNote: (_node, note) => to.onNote(note, now()),
    onOutput: (node, output) => to.onOutput(node, output, now()),
  });
  now = () => simulation.now;
  return simulation;
}

/** Returns the quantile `share` (from 0 to 1) of a sorted list. */
function at(sorted: readonly number[], share: number): number {
  if (sorted.length === 0) return 0;
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)]!;
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
}

function median(values: readonly number[]): number {
  return at(
    values.toSorted((a, b) => a - b),
    0.5,
  );
}
