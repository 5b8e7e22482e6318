/**
 * A simulated network of three regions. The members are assigned to the regions round-robin, beginning with the leader
 * in the first.
 */

import { LocalNetwork } from "./trial.ts";

export interface Geography {
  /**
   * The round-trip times between regions, and within each region. They are even numbers, so that one-way latencies are
   * whole milliseconds.
   */
  readonly roundTripMs: readonly (readonly number[])[];
  readonly writeMs: number;
}

export const REGIONS = ["US East", "US West", "Europe"] as const;
/** Index of the leader's region. */
export const HOME = 0;
/** Index of the region that is farthest from the leader's. */
export const AWAY = 2;

/** Typical latencies between the three `REGIONS`, rounded. */
export const GEOGRAPHY: Geography = {
  roundTripMs: [
    [2, 70, 90],
    [70, 2, 150],
    [90, 150, 2],
  ],
  writeMs: 1,
};

/**
 * Gives each message the latency between its nodes' regions. Nodes are numbered as in the simulator: first the members,
 * then a client in the leader's region, then a distant client.
 */
export class Regions extends LocalNetwork {
  /** Index of the leader. The round-robin assignment of regions starts with it. */
  leader = 0;
  private readonly geography: Geography;
  private readonly members: number;

  constructor(geography: Geography, members: number) {
    super(1, geography.writeMs);
    this.geography = geography;
    this.members = members;
  }

  regionOf(node: number): number {
    const { members, leader } = this;
    if (node >= members) return node === members ? HOME : AWAY;
    return ((node - leader + members) % members) % REGIONS.length;
  }

  override message(from: number, to: number): number {
    if (from === to) return 0;
    return this.geography.roundTripMs[this.regionOf(from)]![this.regionOf(to)]! / 2;
  }
}
