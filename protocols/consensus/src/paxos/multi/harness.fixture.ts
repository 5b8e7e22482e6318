/** A test harness for one Multi-Paxos node: shorthand for the messages of its peers. */

import assert from "node:assert/strict";

import type { NodeId } from "@quorate/kernel";

import type { Entry, Index } from "../../log/entry.ts";
import type { InitialMembers } from "../../membership/changes.ts";
import { LogHarness } from "../../harness.fixture.ts";
import { type Ballot, makeBallot } from "../ballot.ts";
import { type MultiPaxosConfig, multiPaxosDefaults } from "./config.ts";
import type { MultiPaxosVocabulary, Polled, Promised, Record } from "./messages.ts";
import { MultiPaxos } from "./multi-paxos.ts";
import { MAJORITIES } from "./quorums.ts";
import type { Run } from "./slots.ts";

export function value(text: string, term: number = 1): Entry {
  return { term, kind: "command", data: new TextEncoder().encode(text) };
}

/** Values of slots from `index` on, accepted in one ballot. */
export function run(ballot: Ballot, index: Index, ...texts: readonly string[]): Run {
  return { ballot, index, entries: texts.map((text) => value(text, ballot.round)) };
}

export const b1: Ballot = makeBallot(1, "b");
export const c2: Ballot = makeBallot(2, "c");

export class Harness extends LogHarness<MultiPaxosVocabulary, MultiPaxos> {
  constructor(
    settings: Partial<MultiPaxosConfig> = {},
    members: InitialMembers = { voters: ["a", "b", "c"] },
    records: readonly Record[] = [],
  ) {
    super(new MultiPaxos({ ...multiPaxosDefaults(members), ...settings }), records);
  }

  get paxos(): MultiPaxos {
    return this.node;
  }

  /**
   * Makes the node start phase 1: fires its election timer, and lets `peers` answer its pre-vote (`poll`) by saying
   * that they have no leader either.
   */
  prepare(...peers: readonly NodeId[]): void {
    this.fire("election");
    const { round } = this.lastTo(peers[0]!, "poll");
    for (const peer of peers) this.polled(peer, round);
  }

  polled(from: NodeId, round: number, more: Partial<Polled> = {}): void {
    const plain = { hasLeader: false, ballot: makeBallot(0, ""), near: 0 };
    this.receive(from, { type: "polled", round, ...plain, ...more });
  }

  /** Delivers a complete promise from `from` for the ballot that the node is preparing. */
  promise(from: NodeId, runs: readonly Run[] = [], more: Partial<Promised> = {}): void {
    const ends = runs.map(({ index, entries }) => index + entries.length - 1);
    const lostEnds = more.lost?.map(({ index, count }) => index + count - 1) ?? [];
    const last = Math.max(0, ...ends, ...lostEnds);
    const { promised: ballot, commitIndex } = this.paxos;
    const plain = { ballot, from: commitIndex + 1, through: last, last, runs, lost: [], commit: 0 };
    this.receive(from, { type: "promise", ...plain, ...more });
  }

  /** Elects the node by the promises of `peers`, which have accepted nothing. */
  elect(...peers: readonly NodeId[]): void {
    this.prepare(...peers);
    this.sync();
    for (const peer of peers) this.promise(peer);
    assert.equal(this.paxos.role, "leader");
  }

  accepted(from: NodeId, index: Index): void {
    this.receive(from, { type: "accepted", ballot: this.paxos.promised, index });
  }

  accept(ballot: Ballot, index: Index, commit: Index, ...texts: readonly string[]): void {
    const entries = texts.map((text) => value(text, ballot.round));
    this.receive(ballot.node, { type: "accept", ballot, index, entries, commit });
  }

  asks(from: NodeId, ballot: Ballot, slot: Index = 1, transferredFrom?: Ballot): void {
    this.receive(from, { type: "prepare", ballot, from: slot, transferredFrom, quorums: MAJORITIES });
  }

  heartbeat(ballot: Ballot, round: number = 1, commit: Index = 0, sent: Index = 0): void {
    this.receive(ballot.node, { type: "heartbeat", ballot, round, commit, sent });
  }

  /** The value that the node has accepted in each slot, as text. An empty slot is shown as `.`. */
  get held(): readonly string[] {
    const { log } = this.paxos;
    const indices = Array.from({ length: log.lastIndex }, (_, i) => i + 1);
    return indices.map((index) => {
      const entry = log.entryAt(index);
      if (entry === undefined) return ".";
      return entry.kind === "command" ? new TextDecoder().decode(entry.data) : entry.kind;
    });
  }
}
