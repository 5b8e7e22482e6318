/**
 * The inputs of the suite: an engine to test, and a simulated cluster in virtual time, such as the
 * lab's `Simulation`. The suite itself depends only on the kernel's contract.
 */

import type { NodeId } from "@quorate/kernel";

import type { InitialMembers } from "../membership/changes.ts";
import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import type { Replica } from "../replica/replica.ts";
import type { ReplicaOutput, ReplicaRequest, ReplicaResponse } from "../replica/messages.ts";

/** A consensus protocol to test. */
export interface Engine<L extends LogVocabulary> {
  readonly name: string;
  /** Creates a node's log. A node that is added later has no initial voters. */
  create(id: NodeId, founding: InitialMembers): OrderedLog<L>;
  /** Creates a checker of the engine's own invariants for one run. It is called after every step. */
  checker(): InvariantCheck<L>;
  /** Time in which the engine must commit again after the faults have ended, in milliseconds. */
  readonly recoveryMs: number;
  /**
   * Which links must work for the engine to make progress:
   * - `clique`: a majority of members can all reach each other (Raft, Zab).
   * - `star`: one node, the leader, can reach a majority (Multi-Paxos).
   */
  readonly needsLinks: "clique" | "star";
}

export interface InvariantCheck<L extends LogVocabulary> {
  /** Checks nodes after their steps. Returns the first violated invariant, or `undefined`. */
  check(nodes: readonly (readonly [NodeId, OrderedLog<L>])[]): string | undefined;
}

/** The network and disk conditions of a simulation. Probabilities are in parts per thousand. */
export interface Conditions {
  readonly latencyMs: readonly [min: number, max: number];
  readonly lossPermille: number;
  readonly duplicatePermille: number;
  readonly syncMs: readonly [min: number, max: number];
  readonly lostCheckpointPermille: number;
  /** Whether other nodes sometimes get a hint that a crashed one is unreachable. */
  readonly hints: boolean;
}

export interface SimulationOptions<L extends LogVocabulary> extends Conditions {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  readonly create: (id: NodeId) => Replica<L, number>;
  readonly freeze: boolean;
  readonly observer: {
    output(node: NodeId, output: ReplicaOutput): void;
    /** Called after each step of a node, and after its start. */
    stepped(node: NodeId): void;
  };
}

/** A cluster in virtual time. All nodes are initially running. */
export interface SimulatedCluster<L extends LogVocabulary> {
  /** Virtual time in milliseconds. */
  readonly now: number;
  /** The only random number generator, so that everything depends on the seed. */
  readonly random: { below(bound: number): number; chance(numerator: number, denominator: number): boolean };
  /** Returns a node's replica, or `undefined` while the node is down. */
  process(id: NodeId): Replica<L, number> | undefined;
  /** Sends a request to a running node. If the node crashes, there is no response. */
  request(id: NodeId, request: ReplicaRequest, onResponse: (response: ReplicaResponse<number>) => void): void;
  crash(id: NodeId): void;
  start(id: NodeId): void;
  /** Blocks messages from one node to another. */
  sever(from: NodeId, to: NodeId): void;
  heal(): void;
  /** Runs the next event. Returns false if there is none. */
  step(): boolean;
}

export type MakeSimulation<L extends LogVocabulary> = (options: SimulationOptions<L>) => SimulatedCluster<L>;

/** Thrown if a rule of the contract is violated. */
export class Violation extends Error {
  override readonly name = "Violation";
}

/** @throws Violation unless `condition` holds. */
export function expect(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Violation(what);
}
