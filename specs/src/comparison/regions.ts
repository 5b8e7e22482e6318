/** A network of three regions. The members are dealt to them in turn, beginning with the leader in the first. */

import { LocalNetwork } from "./trial.ts";

export interface Geography {
  /** Between each two regions, and within each. Even numbers, since a message takes half of it. */
  readonly roundTripMs: readonly (readonly number[])[];
  readonly writeMs: number;
}

export const REGIONS = ["US East", "US West", "Europe"] as const;
/** The region of the leader. */
export const HOME = 0;
/** The region that is farthest from it. */
export const AWAY = 2;

/** Round figures for such distances. */
export const GEOGRAPHY: Geography = {
  roundTripMs: [
    [2, 70, 90],
    [70, 2, 150],
    [90, 150, 2],
  ],
  writeMs: 1,
};

/** Nodes are numbered as in the simulator: the members, then a client at home and one away. */
export class Regions extends LocalNetwork {
  /** The member that is first in the first region. */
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
