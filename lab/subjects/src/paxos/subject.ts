/**
 * Describes Multi-Paxos to the simulator. It runs the production class without a replica, with a small key-value store
 * on its log.
 */

import {
  MultiPaxos,
  type MultiPaxosConfig,
  multiPaxosDefaults,
  type MultiPaxosVocabulary,
  paxosEngine,
  paxosFormat,
  paxosInvariants,
} from "@quorate/consensus/paxos";
import type { Parameters, Subject } from "@quorate/lab";

import { logSubject } from "../log/subject.ts";
import { paxosBugs } from "./bugs.ts";

const parameters: Parameters = {
  accept: {
    summary: "size of the accept quorum, instead of a majority; the prepare quorum follows from it",
    fallback: 0,
    min: 0,
    max: 9,
    swarm: [0, 0, 0, 2],
  },
  window: { summary: "maximum number of undecided slots", fallback: 4096, min: 1, max: 1 << 20, swarm: [1, 4, 4096] },
};

export const paxos: Subject<MultiPaxosVocabulary, MultiPaxos> = logSubject<
  MultiPaxosVocabulary,
  MultiPaxos,
  MultiPaxosConfig
>({
  name: "paxos",
  summary: "Multi-Paxos with polls, flexible quorums, a window, ReadIndex, leases and leadership transfer",
  parameters,
  marks: [
    { name: "elected", text: "a leader is elected" },
    { name: "re-elected", text: "a leader is elected in a later round" },
    { name: "quorum-lost", text: "a leader steps down because it reaches no quorum" },
    { name: "deposed", text: "a leader learns of a higher ballot" },
    { name: "deposed-with-tail", text: "a leader steps down with values that are not chosen" },
    { name: "filled", text: "a new leader fills a gap with a no-op" },
    { name: "inherited", text: "a value proposed by an earlier leader is chosen by a later one" },
  ],
  bugs: paxosBugs,
  messageRules: ["paxos-J1", "paxos-J3", "paxos-J4", "paxos-J8"],
  oldCopyBreaks: ["paxos-J5", "paxos-J8", "paxos-J9"],
  format: paxosFormat(),
  engine: paxosEngine,
  invariants: paxosInvariants,
  configure: (voters, common, settings) => {
    const accept = Math.min(settings["accept"]!, voters.length);
    return {
      ...multiPaxosDefaults({ voters }),
      ...common,
      quorums: accept === 0 ? undefined : { prepare: voters.length - accept + 1, accept },
      window: settings["window"]!,
    };
  },
  largestQuorum: ({ quorums }) => quorums && Math.max(quorums.prepare, quorums.accept),
  create: (config) => new MultiPaxos(config),
  markOf: (note) => {
    if (note.type !== "steppedDown") return note.type === "filled" ? "filled" : undefined;
    return note.reason === "quorumLost" ? "quorum-lost" : "deposed";
  },
});
