/**
 * The commit protocols in the protocol comparison. In the measured operation, one node coordinates a transaction in
 * which all other nodes participate.
 */

import {
  type CommitNode,
  type CommitVocabulary,
  messageCodec,
  PaxosCommit,
  ThreePhaseCommit,
  TwoPhaseCommit,
} from "@quorate/commit";
import { encode, type NodeId } from "@quorate/kernel";

import { Site, type SiteVocabulary } from "../commit/site.ts";
import { type Measured, measured } from "./measured.ts";

/** Number of acceptors in Paxos Commit. Of 2F+1 acceptors, F may crash. */
const ACCEPTORS = 3;

export const COMMITS: readonly Measured[] = [
  commit("Two-phase commit", "blocks while the coordinator is down (Gray 1978)", () => new TwoPhaseCommit()),
  commit(
    "Three-phase commit",
    "a crash of the coordinator, without partitions (Skeen 1981)",
    () => new ThreePhaseCommit(),
  ),
  commit(
    "Paxos Commit",
    "crashes of f of 2f+1 acceptors (Gray and Lamport 2006)",
    (nodes) => new PaxosCommit({ acceptors: nodes.slice(0, ACCEPTORS) }),
  ),
];

function commit(name: string, published: string, make: (nodes: readonly NodeId[]) => CommitNode): Measured {
  return measured<SiteVocabulary, Site>(
    {
      name,
      operation: "commit a transaction",
      published,
      nodesMax: 1_000,
      open: (members) => () => new Site(make(members), ["yes"]),
      request: (_number, to, members) => members.filter((member) => member !== to),
      succeeded: (response) => response !== "overloaded" && response.outcome === "committed",
      asksLeader: true,
      endsWithWrite: true,
      arrives: ({ outcome }) => outcome === "committed",
      isBlocked: ({ part }) => part.inDoubt.size > 0,
      sizeOf: (message: CommitVocabulary["Message"]) => encode(messageCodec, message).length,
    },
    { "read-only transaction": { open: (members) => () => new Site(make(members), ["readOnly"]) } },
  );
}
