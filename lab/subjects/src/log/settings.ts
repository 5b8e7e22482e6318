/** The simulation parameters that all leader-based logs share, and the configuration that follows from them. */

import type { LeaderSettings } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import type { Parameter, Parameters, Settings, Tolerance } from "@quorate/lab";

export const NODES: Parameter = {
  summary: "number of nodes, all voters",
  fallback: 3,
  min: 1,
  max: 9,
  swarm: [3, 3, 5],
};

export const LEADER_PARAMETERS: Parameters = {
  electionMs: { summary: "minimum election timeout; the maximum is twice as long", fallback: 500, min: 3, max: 60_000 },
  heartbeatMs: { summary: "interval between heartbeats of an idle leader", fallback: 100, min: 1, max: 20_000 },
  appendBytes: {
    summary: "maximum entry bytes in one message",
    fallback: 1 << 20,
    min: 1,
    max: 1 << 30,
    swarm: [64, 1 << 20],
  },
  inflightMessages: {
    summary: "maximum number of unacknowledged messages to one follower",
    fallback: 256,
    min: 1,
    max: 1 << 16,
    swarm: [1, 3, 256],
  },
  uncommittedBytes: {
    summary: "proposals are rejected while more bytes than this are uncommitted",
    fallback: 1 << 26,
    min: 1,
    max: 1 << 30,
    swarm: [200, 1 << 26],
  },
  leaseReads: { summary: "1: a leader serves reads under a lease", fallback: 1, min: 0, max: 1, swarm: [0, 1] },
  holdMs: {
    summary: "for how long a leader may hold back messages during a stream of commands",
    fallback: 0,
    min: 0,
    max: 1000,
  },
};

/** The parameter for how many entries a log keeps when it is compacted. The default is more than most runs produce. */
export const KEEP_ENTRIES: Parameters = {
  keepEntries: {
    summary: "number of committed entries that a log keeps; it is compacted when it has twice as many",
    fallback: 4_096,
    min: 1,
    max: 1 << 20,
  },
};

/** The maximum drift between two clocks that leases allow for. */
const DRIFT_PERMILLE = 100;

export function nodesOf(settings: Settings): readonly NodeId[] {
  return Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
}

export function leaderSettings(settings: Settings): Omit<LeaderSettings, "initial" | "inflightBytes"> {
  return {
    electionMs: settings["electionMs"]!,
    heartbeatMs: settings["heartbeatMs"]!,
    appendBytes: settings["appendBytes"]!,
    inflightMessages: settings["inflightMessages"]!,
    holdMs: settings["holdMs"]!,
    uncommittedBytes: settings["uncommittedBytes"]!,
    leaseReads: settings["leaseReads"] === 1,
    clockDriftPermille: DRIFT_PERMILLE,
    breaksTies: true,
  };
}

/**
 * Describes the faults that a log tolerates. Clocks may only jump if reads do not rely on leases.
 * @param lost - How many nodes may fail at the same time.
 */
export function tolerance(lost: number, { leaseReads }: LeaderSettings): Tolerance {
  return { lost, driftPermille: DRIFT_PERMILLE, clockSteps: !leaseReads, wipe: false };
}

/** Returns how long a quorum may take to serve again after the faults have ended. */
export function recoveryMs({ electionMs }: LeaderSettings): number {
  return 60 * electionMs;
}
