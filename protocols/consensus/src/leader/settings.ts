/** The settings of a log with a leader. */

import { checkOptionNames, checkTypes, type OptionNames } from "@quorate/kernel";

import type { InitialMembers } from "../membership/changes.ts";
import { fitsVoters, type Hierarchy } from "../membership/hierarchy.ts";

export interface LeaderSettings {
  /**
   * The members of the cluster until the log contains a configuration. A node that joins a running cluster starts
   * with `{ voters: [] }`.
   */
  readonly initial: InitialMembers;

  /**
   * The minimum election timeout: how long a follower waits without hearing from the leader before it campaigns. Each
   * follower picks a random timeout between this and twice this. Must be at least three heartbeats.
   *
   * Lower values mean faster failover. If the value is too low, a slow disk or a long garbage collection causes an
   * election.
   */
  readonly electionMs: number;

  /** Interval between heartbeats. Costs two small messages per follower. */
  readonly heartbeatMs: number;

  /** Maximum entry bytes in one message. */
  readonly appendBytes: number;

  /** Maximum number of unacknowledged messages with entries per follower. */
  readonly inflightMessages: number;

  /** Maximum unacknowledged entry bytes per follower. */
  readonly inflightBytes: number;

  /**
   * While commands or reads follow each other within half of this time, the leader delays messages that nobody waits
   * for by up to this time, and combines them (log-L11). With 0, it sends everything at once. A driver that sets it
   * should send `waiting` requests.
   */
  readonly holdMs: number;

  /** Maximum bytes of uncommitted entries. Above it, proposals are rejected as `overloaded`. */
  readonly uncommittedBytes: number;

  /**
   * Enables lease reads. After a quorum has answered a heartbeat, the leader serves `lease` reads on its own for
   * `electionMs / (1 + drift)`, which relies on clocks. If disabled, `lease` reads wait for a heartbeat round like
   * linearizable ones.
   */
  readonly leaseReads: boolean;

  /** The maximum difference between the speeds of two clocks, in parts per thousand. */
  readonly clockDriftPermille: number;

  /**
   * Whether Raft uses node names to break the tie between overlapping pre-votes (raft-R6). Turning this off makes all
   * nodes interchangeable, which the model checker exploits.
   */
  readonly breaksTies: boolean;

  /**
   * Hierarchical quorums instead of majorities, for Zab only. The voters are then fixed. The log neither stores nor
   * compares this setting: the driver must ensure that it is the same on every node, permanently.
   */
  readonly hierarchy?: Hierarchy | undefined;
}

const MEMBER_LISTS: OptionNames<InitialMembers> = {
  voters: true,
  outgoing: true,
  learners: true,
  promotable: true,
  removed: true,
  traits: true,
};
const SETTINGS: OptionNames<LeaderSettings> = {
  initial: true,
  electionMs: true,
  heartbeatMs: true,
  appendBytes: true,
  inflightMessages: true,
  inflightBytes: true,
  holdMs: true,
  uncommittedBytes: true,
  leaseReads: true,
  clockDriftPermille: true,
  breaksTies: true,
  hierarchy: true,
};

/** Default election timeout and heartbeat interval. Operators can change both. */
export const LEADER_TIMES = { electionMs: 500, heartbeatMs: 100 } as const;

/**
 * A freshly started node campaigns this many times in quick succession, one or two heartbeats apart. After that it
 * waits a full election timeout between campaigns, in case the votes need longer to arrive.
 */
export const QUICK_ROUNDS = 20;

/**
 * Returns the default settings, which suit one machine, a local network or one region.
 * @example
 * const config = { ...raftDefaults({ voters: ["a", "b", "c"] }), electionMs: 1000 };
 */
export function leaderDefaults(initial: InitialMembers): LeaderSettings {
  checkOptionNames(initial, MEMBER_LISTS);
  if (!Array.isArray(initial.voters)) throw new TypeError("voters must be an array with the names of the members");
  return {
    initial,
    ...LEADER_TIMES,
    appendBytes: 1 << 20,
    inflightMessages: 256,
    inflightBytes: 16 << 20,
    holdMs: 0,
    uncommittedBytes: 64 << 20,
    leaseReads: false,
    clockDriftPermille: 100,
    breaksTies: true,
  };
}

/**
 * Validates the settings.
 * @param engine - The engine's name, for the error message.
 * @param own - An object with a key for each setting that only this engine has.
 * @throws TypeError if a setting is unknown or has the wrong type, or RangeError that names the invalid setting and the
 *   reason.
 */
export function checkSettings(config: LeaderSettings, engine: string, own: object = {}): void {
  checkOptionNames(config, { ...SETTINGS, ...own });
  checkOptionNames(config.initial, MEMBER_LISTS, "initial");
  checkTypes(config, leaderDefaults(config.initial), engine);
  const wrong = (field: keyof LeaderSettings, must: string): never => {
    throw new RangeError(`${engine}.${field} is ${JSON.stringify(config[field])} but must ${must}`);
  };
  const positive = ["heartbeatMs", "appendBytes", "inflightMessages", "inflightBytes"] as const;
  for (const field of [...positive, "uncommittedBytes"] as const) {
    if (!(Number.isSafeInteger(config[field]) && config[field] > 0)) {
      wrong(field, "be a positive integer");
    }
  }
  if (!(config.electionMs >= 3 * config.heartbeatMs)) {
    wrong("electionMs", `be at least three heartbeats (${3 * config.heartbeatMs})`);
  }
  for (const field of ["clockDriftPermille", "holdMs"] as const)
    if (!(config[field] >= 0)) wrong(field, "not be negative");
  const { voters, learners = [] } = config.initial;
  if (new Set([...voters, ...learners]).size !== voters.length + learners.length) {
    wrong("initial", "contain every member once");
  }
  const { hierarchy, initial } = config;
  if (hierarchy === undefined) return;
  if (engine !== "zab") wrong("hierarchy", "be undefined, since only Zab supports it");
  const weights = hierarchy.flat().map(({ weight }) => weight);
  if (!weights.every((weight) => weight === weight >>> 0) || !weights.some(Boolean)) {
    wrong("hierarchy", "have unsigned 32-bit weights, and one above 0");
  }
  if (voters.length > 0 && !fitsVoters(hierarchy, initial)) {
    wrong("hierarchy", "contain every voter once, and no other node");
  }
}

/**
 * How long a leader's lease lasts. The lease begins when the leader sends a round of heartbeats, and becomes valid once
 * a quorum has answered that round (raft-R33).
 */
export function leaseMs({ electionMs, clockDriftPermille }: LeaderSettings): number {
  return Math.floor((electionMs * 1000) / (1000 + clockDriftPermille));
}
