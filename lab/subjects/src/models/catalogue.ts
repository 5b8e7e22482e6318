/** The models that `quorate check` runs, by protocol. The default bounds let each search finish within seconds. */

import type { MultiPaxos, MultiPaxosConfig } from "@quorate/consensus/paxos";
import type { Raft, RaftConfig } from "@quorate/consensus/raft";
import type { Zab, ZabConfig, ZabVocabulary } from "@quorate/consensus/zab";
import { check } from "@quorate/lab/checker";

import type { CheckableModel, Settings } from "./checkable.ts";
import { EXCHANGING, GROWING, type LogRow, logRows, REPLACING } from "./log-rows.ts";
import { paxosModel } from "./paxos.ts";
import { raftModel } from "./raft.ts";
import { synodModel } from "./synod.ts";
import { CHAIN_MODELS } from "./chain-rows.ts";
import { COMMIT_MODELS } from "./commit-rows.ts";
import { LOCK_MODELS } from "./lock-rows.ts";
import { electedRival, establishedLeader, zabModel } from "./zab.ts";

const raft = logRows("raft", raftModel);
const paxos = logRows("paxos", paxosModel);

/**
 * The models of Raft. The models of all engines check the same invariants, which each engine implements for its own
 * class.
 */
export const RAFT_MODELS: readonly LogRow<Raft, RaftConfig>[] = [
  raft("elections", "a term has at most one leader, while nodes crash and disks are slow", {
    crashes: 1,
    slowDisk: 1,
    electionsOnly: 1,
    led: 0,
  }),
  raft("replication", "entries that a leader committed survive the election of another", { proposals: 1, inFlight: 4 }),
  raft("restarts", "committed entries are durable before the client gets a reply", {
    elections: 0,
    proposals: 2,
    crashes: 1,
    slowDisk: 1,
  }),
  raft("growing", GROWING.summary, GROWING.settings),
  raft("replacing", REPLACING.summary, { ...REPLACING.settings, proposals: 0, terms: 3, inFlight: 0 }),
  raft("exchanging", EXCHANGING.summary, EXCHANGING.settings),
];

export const PAXOS_MODELS: readonly LogRow<MultiPaxos, MultiPaxosConfig>[] = [
  paxos("rivals", "a slot keeps its chosen value under a new leader", { candidates: 2, proposals: 1, inFlight: 4 }),
  paxos("beginnings", "two nodes compete with ever higher ballots and crash, and still agree", {
    led: 0,
    nodes: 2,
    proposals: 1,
    crashes: 1,
    slowDisk: 1,
    terms: 3,
    inFlight: 4,
  }),
  paxos("restarts", "chosen values are durable before the client gets a reply", {
    elections: 0,
    proposals: 2,
    crashes: 1,
    duplicates: 1,
    slowDisk: 1,
    inFlight: 3,
  }),
  paxos("growing", GROWING.summary, GROWING.settings),
  paxos("replacing", REPLACING.summary, REPLACING.settings),
  paxos("exchanging", EXCHANGING.summary, { ...EXCHANGING.settings, elections: 1, proposals: 1 }),
  paxos("joining", "a leader respects the promises of new voters that took no part in its election", {
    voters: 1,
    joins: 2,
    askers: 1,
    proposals: 2,
    elections: 1,
    crashes: 1,
    slowNodes: 1,
    inFlight: 2,
  }),
];

export const ZAB_MODELS: readonly LogRow<Zab, ZabConfig>[] = [
  zab("elections", "an epoch has at most one leader, even if all nodes start elections", {
    heartbeats: 1,
    finalize: 2,
    slowDisk: 1,
    electionsOnly: 1,
  }),
  zab("beginnings", "two nodes elect a leader from an empty state, while one crashes", {
    led: 0,
    nodes: 2,
    elections: 1,
    finalize: 2,
    crashes: 1,
    terms: 3,
    slowDisk: 1,
    electionsOnly: 1,
  }),
  zab("takeover", "a new leader's initial history is committed once a quorum has accepted it", {
    led: 2,
    elections: 1,
    proposals: 1,
    slowDisk: 1,
  }),
  zab("replication", "entries that a leader committed survive the election of another", { proposals: 1 }),
  zab("restarts", "committed entries are durable before the client gets a reply", {
    elections: 0,
    proposals: 2,
    crashes: 1,
    slowDisk: 1,
    inFlight: 2,
  }),
  // No election timeouts are needed, because a single voter that has crashed leads again without an election.
  zab("growing", GROWING.summary, { ...GROWING.settings, elections: 0, finalize: 0 }),
  zab("replacing", REPLACING.summary, { ...REPLACING.settings, elections: 0, terms: 3 }),
  zab("exchanging", EXCHANGING.summary, {
    ...EXCHANGING.settings,
    candidates: 1,
    elections: 0,
    finalize: 0,
    slowNodes: 1,
    inFlight: 3,
  }),
];

/** Defines a model of Zab, with budgets for the timers that Zab's elections have. */
function zab(model: string, summary: string, own: Settings): LogRow<Zab, ZabConfig> {
  const row = logRows<ZabVocabulary, Zab, ZabConfig>("zab", zabModel, [establishedLeader, electedRival]);
  return row(model, summary, { finalize: 1, stand: 0, transfer: 0, ...own });
}

export const MODELS: readonly CheckableModel[] = [
  ...RAFT_MODELS,
  ...PAXOS_MODELS,
  ...ZAB_MODELS,
  ...COMMIT_MODELS,
  ...CHAIN_MODELS,
  ...LOCK_MODELS,
  synod("rivals", "at most one value is chosen, with several proposers", { inFlight: 0 }),
  synod("crash", "at most one value is chosen, while an acceptor crashes and disks are slow", {
    proposers: 1,
    attempts: 1,
    crashes: 1,
    slowDisk: 1,
  }),
];

function synod(model: string, summary: string, own: Settings): CheckableModel {
  const usual = { acceptors: 3, proposers: 2, attempts: 0, crashes: 0, inFlight: 4, slowDisk: 0 };
  return {
    protocol: "synod",
    model,
    summary,
    settings: { ...usual, ...own },
    run(settings, options) {
      const values = { ...usual, ...settings };
      return check(synodModel({ ...values, slowDisk: values.slowDisk !== 0 }), options);
    },
  };
}
