/**
 * Tells programs that serve or copy the built web app where its files are. This module imports none of the app's
 * browser code.
 */

export type { ClusterStatus, MemberHistory } from "./status/reports.ts";

/** The directory of the built web app: `index.html` and the files that it loads. */
export const SITE: URL = new URL("./site/", import.meta.url);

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
