/** The state of a Raft node that is on its disk ("persistent state on all servers", figure 2 of the paper). */

import { invariant, type NodeId, unreachable } from "@quorate/kernel";

import type { SnapshotMeta, Term } from "../log/entry.ts";
import { Log } from "../log/log.ts";
import { initialConfiguration, type InitialMembers } from "../membership/changes.ts";
import type { Record } from "./messages.ts";

export class PersistentState {
  /** The latest term that this node has seen (the paper's `currentTerm`). */
  term: Term = 0;
  /** The candidate that received this node's vote in the current term, if any (the paper's `votedFor`). */
  votedFor: NodeId | undefined;
  readonly log: Log;

  constructor(initial: InitialMembers) {
    this.log = new Log(initialConfiguration(initial));
  }

  enterTerm(term: Term): void {
    this.term = term;
    this.votedFor = undefined;
  }

  /** Records this node's vote. A node votes for at most one candidate in a term (raft-R2). */
  voteFor(candidate: NodeId): void {
    const isFree = this.votedFor === undefined || this.votedFor === candidate;
    invariant(isFree, "raft-I1: a node votes for one candidate in a term");
    this.votedFor = candidate;
  }

  /**
   * The record that persists term and vote. They share one record, because the node could vote twice if only one of
   * them survived a crash (raft-R1).
   */
  get state(): Record {
    return { type: "state", term: this.term, votedFor: this.votedFor };
  }

  recover(record: Record): void {
    switch (record.type) {
      case "state":
        this.term = record.term;
        this.votedFor = record.votedFor;
        break;
      case "base":
        this.log.reset(record.index, record.term);
        break;
      case "entries":
      case "damaged": {
        // A record may repeat committed entries that recovery has dropped already (replica-S32).
        const from = Math.max(record.index, this.log.firstIndex);
        this.log.replaceFrom(from, record.type === "entries" ? record.entries.slice(from - record.index) : []);
        if (record.type === "damaged") this.log.appendLost(record.terms.slice(from - record.index));
        break;
      }
      case "repaired":
        this.log.repair(record);
        break;
      case "snapshot":
        this.log.restore(record.meta);
        // The snapshot may come from another protocol's log, or have a later term than this node has seen.
        if (record.meta.term > this.term) this.enterTerm(record.meta.term);
        break;
      default:
        unreachable(record);
    }
    this.log.markPersisted();
  }

  /**
   * Returns the records for a checkpoint, which replace all earlier ones: the snapshot's position, the entries after
   * it, and term and vote.
   */
  records(snapshot: SnapshotMeta): readonly Record[] {
    const entries = this.log.ranges(snapshot.index + 1).map((range): Record => {
      const { index } = range;
      if (!range.lost) return { type: "entries", index, entries: range.entries };
      return { type: "damaged", index, terms: range.entries.map(({ term }) => term) };
    });
    return [
      { type: "base", index: snapshot.index, term: snapshot.term },
      ...entries,
      { type: "snapshot", meta: snapshot },
      this.state,
    ];
  }
}
