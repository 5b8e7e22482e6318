/** The interface of a nemesis, which is the part of a simulation that chooses and injects faults. */

import type { NodeId, Random } from "@quorate/kernel";

import type { Action } from "../run/action.ts";
import type { Tolerance } from "../subject.ts";

/**
 * What a nemesis can see of the simulated cluster and do to it. A nemesis acts at the beginning of a millisecond,
 * before all other events.
 */
export interface NemesisView {
  readonly now: number;
  readonly nodes: readonly NodeId[];
  readonly tolerates: Tolerance;
  readonly releases: number;
  /** A random number generator for this nemesis only. */
  readonly random: Random;
  isUp(node: NodeId): boolean;
  isDamaged(node: NodeId): boolean;
  /**
   * Whether every other node has seen a node's disk in a newer state than its saved copy. They could then all detect a
   * rollback to that copy.
   */
  isCopyOutdated(node: NodeId): boolean;
  /**
   * Returns the regions (ranges of the replicated state) that may be damaged on a node's disk. They are chosen so that
   * no region loses more copies than the protocol tolerates.
   */
  corruptible(node: NodeId): readonly number[];
  /** Returns how many disks hold data for a region, which is a range of the replicated state. */
  copies(region: number): number;
  /** Number of a node's records that are not durable yet. */
  unsynced(node: NodeId): number;
  leaders(): readonly NodeId[];
  leaseHolders(): readonly NodeId[];
  act(action: Action): void;
}

export interface Nemesis {
  /**
   * Injects a fault, or does nothing. Returns how many milliseconds the simulator should wait before calling this
   * again, at least 1.
   */
  act(cluster: NemesisView): number;
}

/** A random element of a non-empty list. */
export function pick<T>(random: Random, among: readonly T[]): T {
  return among[random.below(among.length)]!;
}

/** Returns a random subset, which includes each element with a probability of one half. */
export function some<T>(random: Random, among: readonly T[]): readonly T[] {
  return among.filter(() => random.chance(1, 2));
}

/** Picks the target of a fault. If there is a leader, a leader is chosen half of the time. Otherwise any node is. */
export function target(cluster: NemesisView): NodeId {
  const leaders = cluster.leaders();
  if (leaders.length > 0 && cluster.random.chance(1, 2)) return pick(cluster.random, leaders);
  return pick(cluster.random, cluster.nodes);
}
