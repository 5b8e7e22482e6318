/**
 * Describes Raft to the simulator. It runs the production class without a replica, with a small key-value store on its
 * log.
 */

import {
  Raft,
  type RaftConfig,
  raftDefaults,
  raftEngine,
  raftFormat,
  raftInvariants,
  type RaftVocabulary,
} from "@quorate/consensus/raft";
import type { Subject } from "@quorate/lab";

import { logSubject } from "../log/subject.ts";
import { raftBugs } from "./bugs.ts";

export const raft: Subject<RaftVocabulary, Raft> = logSubject<RaftVocabulary, Raft, RaftConfig>({
  name: "raft",
  summary: "Raft with PreVote, CheckQuorum, ReadIndex, leases and leadership transfer",
  parameters: {
    voters: {
      summary: "number of initial voters, which clients replace by the last nodes; 0: all, and they stay",
      fallback: 0,
      min: 0,
      max: 9,
    },
  },
  marks: [
    { name: "elected", text: "a leader is elected" },
    { name: "re-elected", text: "a leader is elected in a later term" },
    { name: "quorum-lost", text: "a leader steps down because it reaches no quorum" },
    { name: "deposed", text: "a leader learns of a later term" },
    { name: "deposed-with-tail", text: "a leader steps down with uncommitted entries" },
    { name: "truncated", text: "a node replaces uncommitted entries" },
    { name: "inherited", text: "an entry of an earlier term is committed" },
  ],
  bugs: raftBugs,
  messageRules: ["raft-I3", "raft-I4", "raft-I5", "raft-I6", "raft-I9", "raft-I13"],
  oldCopyBreaks: ["raft-I3", "raft-I4", "raft-I5", "raft-I8"],
  format: raftFormat(),
  engine: raftEngine,
  invariants: raftInvariants,
  configure(nodes, common, { voters = 0 }) {
    const count = voters === 0 ? nodes.length : voters;
    const initial = { voters: nodes.slice(0, count), learners: nodes.slice(count) };
    return { ...raftDefaults(initial), ...common };
  },
  successors: (nodes, { voters = 0 }) => (voters === 0 ? undefined : nodes.slice(-voters)),
  create: (config) => new Raft(config),
  markOf: (note) => {
    if (note.type !== "steppedDown") return note.type === "truncated" ? "truncated" : undefined;
    return note.reason === "quorumLost" ? "quorum-lost" : "deposed";
  },
});
