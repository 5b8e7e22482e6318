/**
 * Measures each protocol of the comparison: its costs, its latency, the crashes that it tolerates, and how long a
 * failover takes.
 */

import type { Process, Vocabulary } from "@quorate/kernel";

import { Consequences, type Delays } from "./consequences.ts";
import { type Latency, latencyOf } from "./latency.ts";
import { type Geography, GEOGRAPHY } from "./regions.ts";
import { type ProtocolAdapter, LocalNetwork, median, REST_MS, Trial } from "./trial.ts";

/** Describes a protocol and the operation that is measured. */
interface Description {
  readonly name: string;
  readonly operation: string;
  /** The faults that the protocol tolerates according to the literature, with the source. */
  readonly published: string;
  /** The largest cluster that is measured. */
  readonly nodesMax: number;
}

export interface Cost {
  readonly messages: number;
  /** Mean length of a message in bytes. */
  readonly messageBytes: number | undefined;
  readonly writes: number;
  readonly delays: Delays;
  /**
   * For gossip, the number of gossip intervals until the last node has the update. It is shown in place of `delays`.
   */
  readonly rounds?: number;
}

/** An operation whose latency is measured in a cluster that spans three regions. */
interface Timed {
  readonly operation: string;
  readonly latency: (nodes: number, geography?: Geography) => Latency;
}

/**
 * A protocol of the comparison with functions that measure it. It hides the protocol's own types, so that all protocols
 * fit in one list.
 */
export interface Measured extends Description, Timed {
  readonly cost: (nodes: number) => Cost;
  readonly reads: readonly Timed[];
  /** Returns how many members may crash permanently while the others still serve. The leader is crashed first. */
  readonly toleratedCrashes: (nodes: number) => number;
  /**
   * Returns the median failover time. The leader is crashed in the middle of an operation, and the time runs until the
   * other nodes serve again. It is `Infinity` if they never do.
   */
  readonly downtimeMs: (nodes: number) => number;
}

/** The number of nodes at which a metric is measured, unless it specifies its own. */
export const NODES = 5;
/** Number of runs over which the failover time is measured, because it depends on random timeouts. */
export const SEEDS = 21;

/**
 * Wraps a protocol in the functions that measure it.
 * @param reads - Additional read operations by name, each given by how it differs from the main operation.
 */
export function measured<V extends Vocabulary, P extends Process<V>>(
  adapter: Description & ProtocolAdapter<V, P>,
  reads: Readonly<Record<string, Partial<ProtocolAdapter<V, P>>>> = {},
): Measured {
  const { name, published, nodesMax } = adapter;
  const { arrives: _, ...withoutEffect } = adapter;
  return {
    name,
    published,
    nodesMax,
    ...timed(adapter.operation, adapter),
    reads: Object.entries(reads).map(([read, own]) => timed(read, { ...withoutEffect, ...own })),
    cost: remembered((nodes) => costOf(adapter, nodes, 1).cost),
    toleratedCrashes: remembered((nodes) => toleratedCrashes(adapter, nodes)),
    downtimeMs: remembered((nodes) =>
      median(Array.from({ length: SEEDS }, (_seed, i) => downtimeMs(adapter, nodes, i + 1))),
    ),
  };
}

/** Memoises a measurement by cluster size, because several tables and plots show the same metric. */
export function remembered<T>(measure: (nodes: number) => T): (nodes: number) => T {
  const known = new Map<number, T>();
  return (nodes) => {
    if (!known.has(nodes)) known.set(nodes, measure(nodes));
    return known.get(nodes)!;
  };
}

function timed<V extends Vocabulary, P extends Process<V>>(operation: string, adapter: ProtocolAdapter<V, P>): Timed {
  const usual = remembered((nodes) => latencyOf(adapter, nodes, GEOGRAPHY));
  return { operation, latency: (nodes, other) => (other ? latencyOf(adapter, nodes, other) : usual(nodes)) };
}

/** Measures the cost of one operation. It also returns the cluster, which is idle again. */
function costOf<V extends Vocabulary, P extends Process<V>>(
  adapter: ProtocolAdapter<V, P>,
  nodes: number,
  seed: number,
): { readonly cost: Cost; readonly trial: Trial<V, P> } {
  const consequences = new Consequences(adapter);
  const trial = new Trial(adapter, nodes, new LocalNetwork(seed), consequences);
  consequences.awaitNext();
  trial.request({ onSuccess: () => consequences.succeeded() });
  trial.runUntil(() => consequences.delays !== undefined);
  trial.simulation.runFor(REST_MS);
  const { messages, bytes, writes, delays = { messages: NaN, writes: NaN } } = consequences;
  const messageBytes = adapter.sizeOf === undefined ? undefined : bytes / messages;
  return { cost: { messages, messageBytes, writes, delays }, trial };
}

function toleratedCrashes<V extends Vocabulary, P extends Process<V>>(
  adapter: ProtocolAdapter<V, P>,
  nodes: number,
): number {
  for (let crashes = 1; crashes < nodes; crashes++) {
    const trial = new Trial(adapter, nodes, new LocalNetwork(1));
    const { leader, members } = trial;
    const others = members.filter((member) => member !== leader);
    for (const member of [leader!, ...others].slice(0, crashes)) trial.simulation.crash(member);
    // Require as many successful operations as there are members. A single success would not prove that the cluster is
    // available, because a blockchain's signer can add one block without the others.
    if (!members.every(() => trial.serve())) return crashes - 1;
  }
  return nodes - 1;
}

function downtimeMs<V extends Vocabulary, P extends Process<V>>(
  adapter: ProtocolAdapter<V, P>,
  nodes: number,
  seed: number,
): number {
  const { cost, trial } = costOf(adapter, nodes, seed);
  const { simulation, members, leader } = trial;
  // Crash the leader just before the last message that it needs arrives. Each message or write takes a millisecond, so
  // that is 1 ms before the operation would end. A last write, or a response that has to travel to a separate client
  // node, adds another.
  const left = 1 + (adapter.endsWithWrite === true ? 1 : 0) + (adapter.clients === undefined ? 0 : 1);
  trial.request({});
  simulation.runFor(Math.max(0, cost.delays.messages + cost.delays.writes - left));
  simulation.crash(leader!);
  const begun = simulation.now;
  const others = members.filter((member) => member !== leader);
  const isFree = () => !others.some((node) => adapter.isBlocked?.(simulation.process(node)!));
  return trial.runUntil(isFree) && trial.serve(others) ? simulation.now - begun : Infinity;
}
