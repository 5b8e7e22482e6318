/** The restricted views of a simulation that workloads and fault injectors (nemeses) get. */

import type { NodeId, Process, Random, Vocabulary } from "@quorate/kernel";

import type { FaultAtlas } from "../nemesis/atlas.ts";
import type { NemesisView } from "../nemesis/nemesis.ts";
import type { Simulation } from "../simulator/simulation.ts";
import type { Cluster, Settled, Tolerance, Workload, RunView } from "../subject.ts";
import type { Action } from "./action.ts";
import { Agenda } from "./agenda.ts";

export type AnySimulation = Simulation<Vocabulary, Process<Vocabulary>>;

/**
 * The part of a simulation that a workload may use. It is created before the simulation, so its `simulation` field is
 * set later.
 */
export class SimulationView implements RunView {
  simulation: AnySimulation | undefined;
  readonly marks: Map<string, number> = new Map();
  readonly wantsHistory: boolean;
  readonly agenda: Agenda = new Agenda();
  readonly settle: (settled: Settled) => void;

  constructor(wantsHistory: boolean, settle: (settled: Settled) => void) {
    this.settle = settle;
    this.wantsHistory = wantsHistory;
  }

  get now(): number {
    return this.simulation?.now ?? 0;
  }

  isRestored(node: NodeId): boolean {
    return this.simulation!.copies.isRestored(node);
  }

  process(node: NodeId): Process<Vocabulary> | undefined {
    return this.simulation?.process(node);
  }

  request(node: NodeId, request: unknown): void {
    this.simulation?.request(node, request);
  }

  after(ms: number, task: () => void): () => void {
    return this.agenda.add(this.now + Math.max(0, Math.ceil(ms)), task);
  }

  mark(name: string): void {
    this.marks.set(name, (this.marks.get(name) ?? 0) + 1);
  }
}

/** A fault injector's view of the run, through which it also performs its actions. */
export class RunNemesisView implements NemesisView {
  readonly nodes: readonly NodeId[];
  readonly tolerates: Tolerance;
  readonly releases: number;
  readonly random: Random;
  private readonly simulation: AnySimulation;
  private readonly workload: Workload;
  private readonly atlas: FaultAtlas;
  private readonly perform: (action: Action) => void;

  constructor(
    { nodes, tolerates, releases }: Cluster,
    simulation: AnySimulation,
    workload: Workload,
    random: Random,
    atlas: FaultAtlas,
    perform: (action: Action) => void,
  ) {
    this.nodes = nodes;
    this.tolerates = tolerates;
    this.releases = releases;
    this.random = random;
    this.simulation = simulation;
    this.workload = workload;
    this.atlas = atlas;
    this.perform = perform;
  }

  get now(): number {
    return this.simulation.now;
  }

  isUp(node: NodeId): boolean {
    return this.simulation.isUp(node);
  }

  isDamaged(node: NodeId): boolean {
    return this.simulation.disk(node).damaged;
  }

  isCopyOutdated(node: NodeId): boolean {
    return this.simulation.copies.isOutdated(node);
  }

  corruptible(node: NodeId): readonly number[] {
    const { regions } = this.simulation.disk(node);
    return regions.filter((region) => this.atlas.isVulnerable(node, region));
  }

  copies(region: number): number {
    return this.nodes.filter((node) => this.simulation.disk(node).regions.includes(region)).length;
  }

  unsynced(node: NodeId): number {
    return this.simulation.unsynced(node);
  }

  leaders(): readonly NodeId[] {
    return this.workload.leaders?.() ?? [];
  }

  leaseHolders(): readonly NodeId[] {
    return this.workload.leaseHolders?.() ?? [];
  }

  act(action: Action): void {
    this.perform(action);
  }
}
