/** What programs that serve the web app need to know about it. This module imports none of the app's browser code. */

export type { ClusterStatus, MemberHistory } from "./status/reports.ts";

/** The names of the simulated protocols (the lab's subjects) that the web app can draw. */
export const PICTURED: readonly string[] = [
  "raft",
  "paxos",
  "zab",
  "zookeeper",
  "chubby",
  "two-phase",
  "three-phase",
  "gossip",
  "vector-clocks",
  "crdt-text",
  "crdt",
  "proof-of-authority",
  "proof-of-stake",
  "proof-of-work",
];
