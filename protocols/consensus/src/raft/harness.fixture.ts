/**
 * A single Raft node. The test sends the messages of all others and inspects what the node sends and writes. The disk
 * completes writes only in `sync`.
 */

import assert from "node:assert/strict";

import type { NodeId } from "@quorate/kernel";

import type { Configuration, Entry, Index, Term } from "../log/entry.ts";
import { initialConfiguration, type InitialMembers } from "../membership/changes.ts";
import { LogHarness } from "../harness.fixture.ts";
import { leaderDefaults, type LeaderSettings } from "../leader/settings.ts";
import type { RaftVocabulary } from "./messages.ts";
import { Raft } from "./raft.ts";

export const three: Configuration = initialConfiguration({ voters: ["a", "b", "c"] });
export const five: Configuration = initialConfiguration({ voters: ["a", "b", "c", "d", "e"] });

export function command(text: string, term: Term): Entry {
  return { term, kind: "command", data: new TextEncoder().encode(text) };
}

/** Returns one entry for each of `terms`, starting at index 1. */
export function entriesOf(...terms: readonly Term[]): readonly Entry[] {
  return terms.map((term, i) => command(`${i + 1}`, term));
}

export class Harness extends LogHarness<RaftVocabulary, Raft> {
  /** Starts a node whose log has one entry for each of `terms`. Its current term is the last of them. */
  constructor(terms: readonly Term[] = [], members: InitialMembers = three, settings: Partial<LeaderSettings> = {}) {
    const term = terms.at(-1);
    super(
      new Raft({ ...leaderDefaults(members), ...settings }),
      term === undefined
        ? []
        : [
            { type: "state", term, votedFor: undefined },
            { type: "entries", index: 1, entries: entriesOf(...terms) },
          ],
    );
  }

  get raft(): Raft {
    return this.node;
  }

  /** Elects the node with the votes of `voters`. */
  elect(...voters: readonly NodeId[]): void {
    this.fire("election");
    const { round } = this.lastTo(voters[0]!, "requestVote");
    const term = this.raft.term + 1;
    for (const from of voters) this.vote(from, { term, pre: true, round });
    this.sync();
    for (const from of voters) this.vote(from, { term, pre: false, round: round + 1 });
    assert.equal(this.raft.role, "leader");
    this.sync();
  }

  vote(from: NodeId, { term, pre, round }: { term: Term; pre: boolean; round: number }): void {
    this.receive(from, { type: "vote", term, pre, granted: true, round });
  }

  /** `from` acknowledges the log up to `index`. */
  acknowledge(from: NodeId, index: Index): void {
    this.receive(from, { type: "appended", term: this.raft.term, index });
  }

  get terms(): readonly Term[] {
    const { log } = this.raft;
    return log.slice(log.firstIndex, Infinity).map(({ term }) => term);
  }
}
