/** The models that the Explore page offers. They are small enough to be explored by hand. */

import { commitInvariants, ThreePhaseCommit, TwoPhaseCommit } from "@quorate/commit";
import { paxosFormat, paxosInvariants } from "@quorate/consensus/paxos";
import { raftFormat, raftInvariants } from "@quorate/consensus/raft";
import { zabFormat, zabInvariants } from "@quorate/consensus/zab";
import { commitModel, paxosModel, raftModel, siteFormat, zabModel } from "@quorate/subjects/models";

import { type Walk, walkOf } from "./walk.ts";

const LOG = {
  nodes: 3,
  elections: 3,
  heartbeats: 0,
  quorumChecks: 0,
  proposals: 1,
  crashes: 1,
  terms: 3,
  inFlight: 0,
  electionsOnly: false,
  slowDisk: false,
};

export const WALKS: readonly Walk[] = [
  walkOf(raftModel(LOG), {
    name: "raft",
    title: "Raft with three nodes",
    summary: "Any timer may expire at any moment, and messages arrive in any order.",
    rules: raftInvariants(),
    state: (process) => raftFormat().state(process),
  }),
  walkOf(paxosModel(LOG), {
    name: "paxos",
    title: "Multi-Paxos with three nodes",
    summary: "Any node may prepare a higher ballot at any moment.",
    rules: paxosInvariants(),
    state: (process) => paxosFormat().state(process),
  }),
  walkOf(zabModel({ ...LOG, timers: { finalize: 2 } }), {
    name: "zab",
    title: "Zab with three nodes",
    summary: "Election, discovery and synchronisation, with messages in any order.",
    rules: zabInvariants(),
    state: (process) => zabFormat().state(process),
  }),
  walkOf(
    commitModel({ participants: 2, transactions: 1, crashes: 1, slowDisk: false }, () => {
      return new TwoPhaseCommit();
    }),
    {
      name: "two-phase",
      title: "Two-phase commit",
      summary: "A coordinator and two participants, each of which may vote yes or no.",
      rules: commitInvariants(),
      state: (process) => siteFormat.state(process),
    },
  ),
  walkOf(
    commitModel(
      { participants: 3, transactions: 1, crashes: 0, synchronous: true, partition: true },
      () => new ThreePhaseCommit({ quorum: false }),
    ),
    {
      name: "three-phase",
      title: "Three-phase commit in a partition",
      summary: "After the votes, p2 and p3 no longer reach the others. This protocol then fails.",
      rules: commitInvariants(),
      state: (process) => siteFormat.state(process),
    },
  ),
];
