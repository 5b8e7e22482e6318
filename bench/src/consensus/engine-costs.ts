/**
 * Uses the simulator to count what one batch of commands costs in a consensus protocol: messages, encoded bytes, disk
 * writes, and the sequential round trips and writes between proposal and commit.
 *
 * No real time is measured. A message takes 1,000 virtual ms and a disk write takes 1, so a total of 2,001 ms means two
 * messages and one write in sequence. Heartbeats are set so far apart that none is counted.
 */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import { engines, type EngineName } from "@quorate/host";
import { invariant, type NodeId, Random, Writer } from "@quorate/kernel";
import { Simulation, type SimulationOptions } from "@quorate/lab";

export const COMMAND_BYTES = 100;

/** Virtual duration of a one-way message and of a disk write. */
const LINK_MS = 1000;
const SYNC_MS = 1;
const REST_MS = 20 * LINK_MS;
const NEVER = -1;
const ROUNDS = 50;
/** Number of batches that are proposed to fill the pipeline before counting starts. */
const FILLING = 6;
/** Interval between proposed batches. It is chosen so that three batches are in flight at any time. */
const PIPELINE_MS = (2 * LINK_MS + SYNC_MS) / 3;
const IDLE = { heartbeatMs: 10_000_000, electionMs: 30_000_000 };

export interface Load {
  readonly engine: EngineName;
  readonly nodes: number;
  /** Number of commands proposed at the same time. */
  readonly outstanding: number;
  readonly pace: Pace;
}

/**
 * When the next batch is proposed. `at rest`: when the cluster is idle, as with a client that
 * writes occasionally. `pipelined`: three batches are in flight at any time, and the next is
 * proposed when the oldest is acknowledged.
 */
export type Pace = "at rest" | "pipelined";

/** Names of the consensus protocols, in the order in which `engines` lists them. */
// The cast is needed because `Object.keys` is typed as returning plain strings.
export const ENGINE_NAMES = Object.keys(engines) as readonly EngineName[];

/** All measured loads, grouped by load so that engines can be compared. */
export function everyLoad(): readonly Load[] {
  const loads: Load[] = [];
  for (const pace of ["at rest", "pipelined"] as const) {
    for (const nodes of [3, 5]) {
      for (const outstanding of [1, 64, 512]) {
        for (const engine of ENGINE_NAMES) loads.push({ engine, nodes, outstanding, pace });
      }
    }
  }
  return loads;
}

/** The cost of one batch. */
export interface Cost {
  readonly messages: number;
  readonly bytes: number;
  /** Disk writes of all nodes. */
  readonly syncs: number;
  /** Number of sequential round trips until the leader has answered. */
  readonly roundTrips: number;
  readonly syncsInLine: number;
}

type ClusterSimulation = Simulation<LogVocabulary, OrderedLog<LogVocabulary>>;
type Choices = NonNullable<SimulationOptions<LogVocabulary, OrderedLog<LogVocabulary>>["choices"]>;

/** Messages and writes have constant durations. Only timers are random. */
class Steady implements Choices {
  private readonly timers: Random = new Random(1);

  message(): number {
    return LINK_MS;
  }
  copy(): number {
    return NEVER;
  }
  jitter(_node: number, _timer: string, range: number): number {
    return this.timers.below(range + 1);
  }
  write(): number {
    return SYNC_MS;
  }
  losesCheckpoint(): boolean {
    return false;
  }
  /**
   * Makes a simulated node handle all input that is due at the same moment before it sends anything, as a production
   * node does.
   */
  busy(): boolean {
    return true;
  }
  choice(): number {
    return 0;
  }
  kept(): number {
    return 0;
  }
  hint(): number {
    return NEVER;
  }
  rate(): number {
    return 0;
  }
  offset(): number {
    return 0;
  }
  calm(): void {}
}

class Counting {
  messages = 0;
  bytes = 0;
  syncs = 0;
  on = false;
  private readonly writer: Writer = new Writer();
  private readonly engine: EngineName;

  constructor(engine: EngineName) {
    this.engine = engine;
  }

  sent(_from: NodeId, _to: NodeId, message: LogVocabulary["Message"]): void {
    if (!this.on) return;
    this.writer.length = 0;
    engines[this.engine].messages.write(this.writer, message);
    this.messages++;
    this.bytes += this.writer.length;
  }

  durable(): void {
    if (this.on) this.syncs++;
  }
}

/** Counts the cost of one batch under a load. The result is the same on every machine. */
export function costOf({ engine, nodes, outstanding, pace }: Load): Cost {
  const names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
  const counting = new Counting(engine);
  const simulation: ClusterSimulation = new Simulation<LogVocabulary, OrderedLog<LogVocabulary>>({
    seed: 1,
    nodes: names,
    create: () => engines[engine].create({ voters: names }, IDLE),
    choices: new Steady(),
    observer: counting,
  });
  const batches = new Batches(simulation, elected(simulation), outstanding);
  // The first batch is not counted, since it includes the messages of a new leader.
  batches.ask();
  rest(simulation);
  const gapMs = pace === "pipelined" ? PIPELINE_MS : REST_MS;
  for (let i = 0; i < FILLING; i++) batches.askThenWait(gapMs);
  batches.elapsedMs = batches.committed = 0;
  counting.on = true;
  for (let i = 0; i < ROUNDS; i++) batches.askThenWait(gapMs);
  const each = batches.elapsedMs / batches.committed;
  return {
    messages: counting.messages / ROUNDS,
    bytes: counting.bytes / ROUNDS,
    syncs: counting.syncs / ROUNDS,
    roundTrips: Math.floor(each / LINK_MS) / 2,
    syncsInLine: (each % LINK_MS) / SYNC_MS,
  };
}

/** Proposes batches at a leader and measures the time until each is committed completely. */
class Batches {
  committed = 0;
  /** Total time from proposal to commit over all committed batches, in virtual milliseconds. */
  elapsedMs = 0;
  private readonly simulation: ClusterSimulation;
  private readonly leader: NodeId;
  private readonly size: number;

  constructor(simulation: ClusterSimulation, leader: NodeId, size: number) {
    this.simulation = simulation;
    this.leader = leader;
    this.size = size;
  }

  ask(): void {
    const { simulation } = this;
    const asked = simulation.now;
    let left = this.size;
    for (let i = 0; i < this.size; i++) {
      const data = new Uint8Array(COMMAND_BYTES);
      simulation.request(this.leader, { type: "propose", data }, ({ type }) => {
        invariant(type === "committed", "a cluster without faults commits all proposals");
        if (--left > 0) return;
        this.committed++;
        this.elapsedMs += simulation.now - asked;
      });
    }
  }

  askThenWait(ms: number): void {
    const { simulation } = this;
    this.ask();
    const next = simulation.now + ms;
    // Stop just short of the next batch, so that events due at that moment are handled together with the batch.
    simulation.runUntil(next - 1);
    simulation.passTo(next);
  }
}

function elected(simulation: ClusterSimulation): NodeId {
  for (;;) {
    rest(simulation);
    const leader = simulation.nodes.find((id) => simulation.process(id)?.role === "leader");
    if (leader !== undefined) return leader;
  }
}

/** Runs until all messages have been delivered and answered. */
function rest(simulation: ClusterSimulation): void {
  simulation.runFor(REST_MS);
}
