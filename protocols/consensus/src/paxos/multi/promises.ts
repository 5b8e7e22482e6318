/**
 * Phase one at the proposer, for all undecided slots at once (Lamport 2001, §3): the promises of the acceptors with
 * their accepted values. They determine what may be proposed: for each slot the value reported with the highest
 * ballot, or any value if none was reported (§2.2, P2c).
 *
 * An acceptor that has lost a value from its disk still reports the ballot in which it accepted that value. The
 * slot then stays open until another acceptor reports the value, or until it cannot have been chosen (paxos-M28).
 */

import { type Context, demand, type NodeId, type Position } from "@quorate/kernel";

import type { Configuration, Entry, Index } from "../../log/entry.ts";
import { type Ballot, isHigher, NO_BALLOT } from "../ballot.ts";
import type { MultiPaxosVocabulary, Promised } from "./messages.ts";
import { isQuorumFor, type QuorumSizes } from "./quorums.ts";
import type { LostRun, Run } from "./slots.ts";

/** The state of one acceptor's phase 1b answer, which may arrive in several messages. */
interface Report {
  /** The acceptor has reported its accepted values up to this slot. */
  through: Index;
  /** Whether the report's last part has arrived. Only then does the promise count (paxos-M3). */
  isComplete: boolean;
  /** The acceptor knows that every slot up to here is chosen. */
  commit: Index;
}

interface AcceptedValue {
  readonly ballot: Ballot;
  readonly entry: Entry;
}

/**
 * Maximum number of damaged slots that one phase 1b message may report. A correct acceptor stays below this limit,
 * because it bounds the size of each message.
 */
const LOST_SLOTS = 1 << 20;

type Ctx = Context<MultiPaxosVocabulary>;

export class Promises {
  /** The ballot that this node prepared last. */
  ballot: Ballot = NO_BALLOT;
  /** The ballot of the leader that transferred leadership to this node, if one did. */
  private transferredFrom: Ballot | undefined;
  /** The disk position of this node's own promise. The promise counts once that position is durable. */
  private position: Position = 0;
  /**
   * Whether phase 1 is complete. A prepare quorum must have promised, and no slot may be in doubt because an acceptor's
   * disk has lost its value.
   */
  isPrepared = false;
  /** The highest slot for which any acceptor has reported a value. */
  lastReported: Index = 0;
  readonly reports: Map<NodeId, Report> = new Map();
  /**
   * For each slot that this node has not proposed yet, the value that acceptors reported with the highest ballot
   * (paxos-M4).
   */
  protected readonly values: Map<Index, AcceptedValue> = new Map();
  /**
   * For each slot, the acceptors whose disks have lost its value, and the ballot in which each had accepted that value.
   */
  private readonly lost: Map<Index, Map<NodeId, Ballot>> = new Map();

  /** Begins phase one. Slots up to `commitIndex` are chosen. */
  begin(ballot: Ballot, position: Position, transferredFrom: Ballot | undefined, commitIndex: Index): void {
    this.ballot = ballot;
    this.position = position;
    this.transferredFrom = transferredFrom;
    this.isPrepared = false;
    this.lastReported = commitIndex;
    this.reports.clear();
    this.values.clear();
    this.lost.clear();
  }

  /**
   * Requests a node's promise, or its next part, unless the promise is complete. Learners are asked only if a value
   * is lost: they may know it (paxos-M28).
   */
  request(ctx: Ctx, peer: NodeId, isVoter: boolean, quorums: QuorumSizes, chosen: Index): void {
    if (this.isComplete(peer) || (!isVoter && this.lost.size === 0)) return;
    const { ballot, transferredFrom } = this;
    const from = this.nextFrom(peer, chosen);
    // This send waits for the disk. A ballot must be durable before it is sent, so that it is never reused after a
    // crash (paxos-M1).
    ctx.send(peer, { type: "prepare", ballot, from, transferredFrom, quorums });
  }

  /** Returns the first slot that the acceptor has not reported yet and that is not known to be chosen. */
  nextFrom(acceptor: NodeId, commitIndex: Index): Index {
    return Math.max(this.reports.get(acceptor)?.through ?? 0, commitIndex) + 1;
  }

  isComplete(acceptor: NodeId): boolean {
    return this.reports.get(acceptor)?.isComplete === true;
  }

  /** Counts the proposer's own promise once it is durable (paxos-M1). Returns true only on the call that counts it. */
  addOwn(self: NodeId, durable: Position, through: Index, commit: Index): boolean {
    if (durable < this.position || this.isComplete(self)) return false;
    this.reports.set(self, { through, isComplete: true, commit });
    return true;
  }

  /**
   * Adds one part of an acceptor's promise. Returns `ignored` if the promise is already complete or the previous part
   * is missing. Returns `repeated` if the part contains nothing new and is not the last one.
   */
  add(from: NodeId, part: Promised, commitIndex: Index): "ignored" | "repeated" | "partial" | "complete" {
    const next = this.nextFrom(from, commitIndex);
    const report = this.reports.get(from) ?? { through: 0, isComplete: false, commit: 0 };
    if (report.isComplete || part.from > next) return "ignored";
    const isNew = part.through > report.through;
    report.through = Math.max(report.through, part.through);
    report.commit = Math.max(report.commit, part.commit);
    report.isComplete = part.through >= part.last;
    this.reports.set(from, report);
    this.addValues(part.runs, commitIndex);
    this.addLost(from, part.lost, commitIndex);
    if (report.isComplete) return "complete";
    return isNew ? "partial" : "repeated";
  }

  addValues(runs: readonly Run[], commitIndex: Index): void {
    for (const { ballot, index: first, entries } of runs) {
      for (const [i, entry] of entries.entries()) {
        const index = first + i;
        if (index <= commitIndex) continue;
        const before = this.values.get(index);
        if (before !== undefined && !this.replaces(ballot, before.ballot)) continue;
        // Freeze the entry, because a slot may hold the same object, and shared state must be immutable (K2).
        this.values.set(index, { ballot, entry: Object.freeze(entry) });
        this.lastReported = Math.max(this.lastReported, index);
      }
    }
  }

  addLost(node: NodeId, runs: readonly LostRun[], commitIndex: Index): void {
    const slots = runs.reduce((sum, { count }) => sum + count, 0);
    demand(slots <= LOST_SLOTS, "paxos-J11: a promise reports a bounded number of lost values");
    for (const { ballot, index, count } of runs) {
      const last = index + count - 1;
      for (let slot = Math.max(index, commitIndex + 1); slot <= last; slot++) {
        let ballots = this.lost.get(slot);
        if (ballots === undefined) this.lost.set(slot, (ballots = new Map()));
        ballots.set(node, ballot);
      }
      this.lastReported = Math.max(this.lastReported, last);
    }
  }

  /** Whether a value reported with `ballot` replaces one reported with `other`. */
  protected replaces(ballot: Ballot, other: Ballot): boolean {
    return isHigher(ballot, other);
  }

  /**
   * Decides again whether phase 1 is complete. Called after an acceptor's promise has fully arrived, and after a change
   * of the configuration (paxos-M15).
   */
  count(configuration: Configuration, quorums: QuorumSizes): void {
    const isOpen = [...this.lost.keys()].some((slot) => this.isOpen(slot, configuration, quorums));
    const promised = (node: NodeId) => this.isComplete(node);
    this.isPrepared = !isOpen && isQuorumFor("prepare", configuration, quorums, promised);
  }

  /**
   * Whether disk damage makes it unsafe to propose a value for this slot (paxos-M28). It is unsafe if both of these
   * hold:
   * - An acceptor has lost a value that it accepted in a higher ballot than any value reported for the slot.
   * - The lost value may have been chosen.
   */
  protected isOpen(slot: Index, configuration: Configuration, quorums: QuorumSizes): boolean {
    const reported = this.values.get(slot)?.ballot ?? NO_BALLOT;
    const ballots = this.lost.get(slot) ?? new Map<NodeId, Ballot>();
    const hasLostHigher = (node: NodeId) => isHigher(ballots.get(node) ?? NO_BALLOT, reported);
    if (![...ballots.keys()].some(hasLostHigher)) return false;
    const mayHaveAccepted = (node: NodeId) => !this.isComplete(node) || hasLostHigher(node);
    return isQuorumFor("accept", configuration, quorums, mayHaveAccepted);
  }

  /** Removes and returns the value to propose for a slot; `undefined` if any value is allowed. */
  take(slot: Index): Entry | undefined {
    const value = this.values.get(slot);
    this.values.delete(slot);
    this.lost.delete(slot);
    return value?.entry;
  }

  /** Drops the reported values of the slots up to `commitIndex`, which are already chosen. */
  discardUpTo(commitIndex: Index): void {
    for (const slots of [this.values, this.lost]) {
      for (const slot of slots.keys()) if (slot <= commitIndex) slots.delete(slot);
    }
  }
}

/**
 * Picks the values in an acceptor's promise that are already chosen, but that this node has not learned yet. They lie
 * after this node's commit index, `chosen`, and up to the acceptor's commit index, `last`.
 */
export function* chosenRuns(runs: readonly Run[], chosen: Index, last: Index): Generator<Run> {
  let next = chosen + 1;
  for (const { ballot, index: first, entries: reported } of runs) {
    const index = Math.max(first, next);
    const entries = reported.slice(index - first, Math.max(0, last + 1 - first));
    if (entries.length === 0) continue;
    demand(index === next, "paxos-J4: chosen slots have no gaps");
    next += entries.length;
    yield { ballot, index, entries };
  }
}
