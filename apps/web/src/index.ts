/** The built page as files, for programs that serve or copy them. Imports nothing of the page itself. */

export type { ClusterStatus, MemberHistory } from "./status/reports.ts";

/** The directory of the page: `index.html` and the files that it loads. */
export const SITE: URL = new URL("./site/", import.meta.url);

/** The subjects of the lab that the page has a picture of. */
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
