/**
 * The acceptor (Lamport 2001, §2.2): the highest ballot that it has promised, and what it has accepted. It accepts
 * a value unless it has promised a higher ballot. All of this is durable before another node learns of it (K4).
 */

import { unreachable } from "@quorate/kernel";

import { type Configuration, type Index, type SnapshotMeta, totalBytes } from "../../log/entry.ts";
import { CHECKPOINT_RECORD_BYTES } from "../../log/log.ts";
import { type Ballot, isHigher, isSame, makeBallot, NO_BALLOT } from "../ballot.ts";
import type { Message, Record } from "./messages.ts";
import { Slots } from "./slots.ts";

type Reply = Extract<Message, { readonly type: "promise" | "reporting" | "behind" }>;

/** A phase 1b report with more than this many bytes of values is sent only once, even if the `prepare` is repeated. */
const REPEATED_BYTES = 4 << 10;

export class Acceptor {
  /**
   * The highest ballot that this acceptor has promised (`nextBal` in Lamport 1998). It accepts nothing in a lower
   * ballot.
   */
  promised: Ballot = NO_BALLOT;
  /** Accepted values, chosen ones included. */
  readonly slots: Slots;
  /** Caches the last result of {@link acceptedThrough}. Reset to 0 when a higher ballot is promised. */
  private acceptedIndex: Index = 0;
  /**
   * The first slot of the last large phase 1b answer that this acceptor has sent for the promised ballot, or 0 if it
   * has sent none. If the proposer asks for the same slots again, the answer is not repeated.
   */
  private reportedFrom: Index = 0;

  constructor(initial: Configuration) {
    this.slots = new Slots(initial);
  }

  /**
   * Replays one record from the disk.
   * @param chosen - The slots up to this one are known to be chosen, so they do not change. The other methods use
   *   `chosen` in the same way.
   * @returns The last slot that is known to be chosen after the record.
   */
  recover(record: Record, chosen: Index): Index {
    const { slots } = this;
    switch (record.type) {
      case "promised":
        this.promise(record.ballot);
        return chosen;
      case "accepted":
      case "damaged": {
        this.promise(record.ballot);
        const ballot = this.shared(record.ballot);
        if (record.type === "accepted") slots.accept({ ...record, ballot }, chosen);
        else slots.lose({ ...record, ballot }, chosen);
        return slots.learn(chosen, record.commit);
      }
      case "base":
        slots.reset(record.index, record.term);
        return Math.max(chosen, record.index);
      case "snapshot": {
        const { index, term } = record.meta;
        slots.restore(record.meta, chosen);
        // The snapshot's term may come from another consensus protocol, and so be higher than any ballot's round. Raise
        // the promised ballot to that term, so that later ballots have higher rounds (paxos-M24).
        if (term > this.promised.round) this.promise(makeBallot(term, ""));
        return Math.max(chosen, index);
      }
      default:
        unreachable(record);
    }
  }

  /** Promises `ballot`, unless a higher one is promised. */
  promise(ballot: Ballot): void {
    if (!isHigher(ballot, this.promised)) return;
    this.promised = makeBallot(ballot.round, ballot.node);
    this.acceptedIndex = 0;
    this.reportedFrom = 0;
  }

  /** Returns an equal ballot as a frozen object, which many slots can share. */
  shared(ballot: Ballot): Ballot {
    return isSame(ballot, this.promised) ? this.promised : makeBallot(ballot.round, ballot.node);
  }

  /**
   * Returns the highest slot such that all slots up to it are either known to be chosen or accepted in the promised
   * ballot.
   */
  acceptedThrough(chosen: Index): Index {
    const from = Math.max(this.acceptedIndex, chosen);
    return (this.acceptedIndex = this.slots.lastAccepted(from, this.promised));
  }

  /**
   * Builds the phase 1b answer: the values accepted from slot `from` on, up to `maxBytes` (paxos-M3). Answers `behind`
   * if those slots are compacted (paxos-M19), and `reporting` if the same large answer was already sent.
   */
  report(from: Index, maxBytes: number, commit: Index): Reply {
    const { promised: ballot, slots } = this;
    const base = slots.base.index;
    if (from <= base) return { type: "behind", ballot, base };
    if (from === this.reportedFrom) return { type: "reporting", ballot, sent: from };
    const { runs, lost, through } = slots.runs(from, maxBytes);
    const isLarge = totalBytes(runs.flatMap(({ entries }) => entries)) > REPEATED_BYTES;
    if (isLarge) this.reportedFrom = from;
    return { type: "promise", ballot, from, through, last: slots.lastIndex, runs, lost, commit };
  }

  /** The records of a checkpoint: the snapshot that `meta` describes, and the slots after it. */
  image(meta: SnapshotMeta, chosen: Index): readonly Record[] {
    const records: Record[] = [{ type: "base", index: meta.index, term: meta.term }];
    for (let from = meta.index + 1; from <= this.slots.lastIndex;) {
      const { runs, lost, through } = this.slots.runs(from, CHECKPOINT_RECORD_BYTES);
      for (const run of runs) {
        const commit = Math.min(chosen, run.index + run.entries.length - 1);
        records.push({ type: "accepted", ...run, commit });
      }
      for (const run of lost) records.push({ type: "damaged", ...run, commit: chosen });
      from = through + 1;
    }
    records.push({ type: "snapshot", meta }, { type: "promised", ballot: this.promised });
    return records;
  }
}
