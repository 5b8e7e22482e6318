/** The virtual time that an operation takes in a cluster across three regions, without faults or other load. */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import type { Observer } from "@quorate/lab";

import { AWAY, type Geography, HOME, Regions } from "./regions.ts";
import { type ProtocolAdapter, median, Trial } from "./trial.ts";

/** The latency of an operation. Each value is the median of several operations. */
export interface Latency {
  /** Time until the response, for a client in the leader's region. */
  readonly nearbyMs: number;
  /** Time until the response, for a client in the region that is farthest from the leader. */
  readonly distantMs: number;
  /**
   * Time until an operation from the leader's region has reached all members. It is `undefined` if the protocol does
   * not report arrivals.
   */
  readonly everywhereMs: number | undefined;
}

/**
 * Number of operations to time for each client. With a lock, they alternate between acquire and release. The number is
 * even, so that the lock ends up free for the other client.
 */
const SAMPLES = 6;
/**
 * The pause between two timed operations. It is not a multiple of any protocol's timer period, so that operations begin
 * at different phases of those timers.
 */
const PAUSE_MS = 430;
/**
 * How long to wait for an operation to reach a node. In a blockchain, a block that has not arrived by then has lost to
 * a competing block.
 */
const ARRIVAL_MS = 3_000;

export function latencyOf<V extends Vocabulary, P extends Process<V>>(
  adapter: ProtocolAdapter<V, P>,
  nodes: number,
  geography: Geography,
): Latency {
  const watch = new Stopwatch(adapter, nodes, geography);
  const samples = Array.from({ length: SAMPLES });
  const [beside, away] = watch.places;
  const runs =
    adapter.begins === undefined ? samples.map(() => watch.request(beside)) : samples.map(() => watch.nextProposal());
  const distant = samples.map((_, i) => runs[i]!.distantMs ?? watch.request(away).responseMs);
  return {
    nearbyMs: median(runs.map((run) => run.responseMs)),
    distantMs: median(distant),
    everywhereMs: adapter.arrives && median(runs.map((run) => run.everywhereMs)),
  };
}

interface Run {
  readonly responseMs: number;
  readonly everywhereMs: number;
  /**
   * The latency for the client that is far from the proposer. It is only set for blockchains, where one block serves
   * both clients, so that one measurement yields both latencies.
   */
  readonly distantMs?: number;
}

class Stopwatch<V extends Vocabulary, P extends Process<V>> implements Observer<V, P> {
  /** The nodes of the two clients: the first is next to the leader, and the second is far from it. */
  readonly places: readonly [NodeId, NodeId];
  private readonly adapter: ProtocolAdapter<V, P>;
  private readonly regions: Regions;
  private readonly trial: Trial<V, P>;
  /**
   * The operation that is being timed. `note` is the diagnostic event that began it, and `arrivalMs` has the time that
   * it took to reach each node.
   */
  private current: { origin: NodeId; at: number; note?: V["Note"]; arrivalMs: Map<NodeId, number> } | undefined;
  private awaitsProposal = false;

  constructor(adapter: ProtocolAdapter<V, P>, nodes: number, geography: Geography) {
    this.adapter = adapter;
    this.regions = new Regions(geography, nodes);
    this.trial = new Trial(adapter, nodes, this.regions, this);
    const { members, leader } = this.trial;
    // Any node may have won the election, so reassign the regions to put the leader in the first.
    this.regions.leader = members.indexOf(leader!);
    const away = members.find((_, i) => this.regions.regionOf(i) === AWAY)!;
    this.places = adapter.clients ?? [leader!, away];
  }

  /** Times an operation of the client on a node. */
  request(client: NodeId): Run {
    const { trial, regions } = this;
    const { simulation } = trial;
    const to = this.adapter.asksLeader === true ? trial.leader! : client;
    const wayMs = regions.message(simulation.nodes.indexOf(client), simulation.nodes.indexOf(to));
    simulation.runFor(PAUSE_MS);
    const at = simulation.now;
    this.current = { origin: to, at, arrivalMs: new Map() };
    let responseMs = Infinity;
    trial.request({ to, onSuccess: () => (responseMs = wayMs + simulation.now - at + wayMs) });
    trial.runUntil(() => responseMs < Infinity);
    const others = trial.members.filter((member) => member !== to);
    return { responseMs, everywhereMs: this.arrivalMs(others) };
  }

  /**
   * Waits for the next block that is proposed in the first region, and measures how long it takes to enter the chains
   * of the clients' nodes.
   */
  nextProposal(): Run {
    this.trial.simulation.runFor(PAUSE_MS);
    this.awaitsProposal = true;
    this.trial.runUntil(() => !this.awaitsProposal);
    return {
      everywhereMs: this.arrivalMs(this.trial.members),
      responseMs: this.arrivalMs([this.current!.origin]),
      distantMs: this.arrivalMs([this.places[1]]),
    };
  }

  noted(node: NodeId, note: V["Note"]): void {
    if (!this.awaitsProposal || this.adapter.begins?.(note) !== true) return;
    if (this.regions.regionOf(this.trial.members.indexOf(node)) !== HOME) return;
    this.awaitsProposal = false;
    this.current = { origin: node, at: this.trial.simulation.now, note, arrivalMs: new Map() };
  }

  output(node: NodeId, output: V["Output"]): void {
    const { current } = this;
    if (current === undefined || current.arrivalMs.has(node)) return;
    if (this.adapter.arrives?.(output, current.note) !== true) return;
    current.arrivalMs.set(node, this.trial.simulation.now - current.at);
  }

  /**
   * Runs until the current operation has reached all of `nodes`. Returns how long it took to reach the last of them.
   */
  private arrivalMs(nodes: readonly NodeId[]): number {
    if (this.adapter.arrives === undefined) return Infinity;
    const { arrivalMs } = this.current!;
    this.trial.runUntil(() => nodes.every((node) => arrivalMs.has(node)), ARRIVAL_MS);
    return Math.max(...nodes.map((node) => arrivalMs.get(node) ?? Infinity));
  }
}
