/**
 * Messages, records and notes of Multi-Paxos. Phases and their messages are named after Lamport 2001, polls after
 * the ballot leader election of OmniPaxos (2023).
 */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { LeaderNote, LeaderTimer } from "../../leader/context.ts";
import type { Entry, Index, SnapshotMeta, Term } from "../../log/entry.ts";
import type { LogOutput, LogRequest, LogResponse } from "../../log/ordered-log.ts";
import type { Ballot } from "../ballot.ts";
import type { QuorumSizes } from "./quorums.ts";
import type { LostRun, Run } from "./slots.ts";

/** Asks whether the receiver is also without a leader, like Raft's pre-vote. It changes no state. */
interface Poll {
  readonly type: "poll";
  /** Sequence number of the sender's poll, which the answer repeats. */
  readonly round: number;
  readonly quorums: QuorumSizes;
}

export interface Polled {
  readonly type: "polled";
  readonly round: number;
  /** Whether the sender has recently heard from a leader. */
  readonly hasLeader: boolean;
  /** The highest ballot that the sender has promised. */
  readonly ballot: Ballot;
  /**
   * A candidate whose commit index is below this slot counts as far behind the sender, because the chosen values that
   * it lacks would not fit in one message.
   */
  readonly near: Index;
}

/** Phase 1a (`prepare`; `NextBallot` in Lamport 1998): asks for a promise for all slots from `from` on. */
interface Prepare {
  readonly type: "prepare";
  readonly ballot: Ballot;
  readonly from: Index;
  /**
   * Set if a leader has transferred its leadership to the sender: that leader's ballot. Its followers may then promise
   * without waiting for its lease to expire.
   */
  readonly transferredFrom: Ballot | undefined;
  readonly quorums: QuorumSizes;
}

/**
 * Phase 1b (`promise`; `LastVote` in Lamport 1998): the sender will accept nothing in a lower ballot. It reports what
 * it has accepted in the slots `from` to `through`. The next `prepare` asks for the rest, up to `last`.
 */
export interface Promised {
  readonly type: "promise";
  readonly ballot: Ballot;
  readonly from: Index;
  readonly through: Index;
  readonly last: Index;
  readonly runs: readonly Run[];
  /** Accepted values that the sender's disk has lost (paxos-M27). */
  readonly lost: readonly LostRun[];
  /** The sender knows that every slot up to here is chosen. */
  readonly commit: Index;
}

/**
 * Tells a proposer that has repeated its `prepare` to keep waiting. The acceptor has already sent a large phase 1b
 * answer, which may still be in transit.
 */
interface Reporting {
  readonly type: "reporting";
  readonly ballot: Ballot;
  /**
   * The first slot of the large phase 1b answer that the acceptor sent earlier. If that answer has not arrived before
   * this message, the proposer concludes that it was lost. 0 disables this check.
   */
  readonly sent: Index;
}

/**
 * Answers a `prepare` that asks for compacted slots. The acceptor has promised the ballot, but it has compacted the
 * slots up to `base`, so it sends a snapshot instead of their values.
 */
interface Behind {
  readonly type: "behind";
  readonly ballot: Ballot;
  readonly base: Index;
}

/** Rejects a message with a lower ballot. `ballot` is the higher one that the sender has promised. */
interface Nack {
  readonly type: "nack";
  readonly ballot: Ballot;
}

/**
 * Phase 2a (`accept`; `BeginBallot` in Lamport 1998): proposes one value for each slot from `index` on. Slots up to
 * `commit` are chosen.
 */
interface Accept {
  readonly type: "accept";
  readonly ballot: Ballot;
  readonly index: Index;
  readonly entries: readonly Entry[];
  readonly commit: Index;
}

/**
 * Phase 2b (`accepted`; `Voted` in Lamport 1998): for every slot up to `index`, the sender has durably accepted this
 * ballot's value, or knows that the slot is chosen.
 */
interface Accepted {
  readonly type: "accepted";
  readonly ballot: Ballot;
  readonly index: Index;
}

/**
 * Tells a learner that the values that it has accepted in this ballot are chosen, up to slot `commit` (`Success` in
 * Lamport 1998).
 */
interface Chosen {
  readonly type: "chosen";
  readonly ballot: Ballot;
  readonly commit: Index;
}

interface Heartbeat {
  readonly type: "heartbeat";
  readonly ballot: Ballot;
  readonly commit: Index;
  /**
   * Sequence number of this round of heartbeats. The answer repeats it, so the leader knows when the answered heartbeat
   * was sent.
   */
  readonly round: number;
  /**
   * The last slot that the leader has sent to the receiver. If the receiver lacks any slot up to here, it answers with
   * `missing`. 0 disables that check.
   */
  readonly sent: Index;
}

interface HeartbeatAck {
  readonly type: "heartbeatAck";
  readonly ballot: Ballot;
  readonly round: number;
  /** The sender has accepted all slots up to this one, or knows them to be chosen, as in {@link Accepted}. */
  readonly index: Index;
  /** The sender's disk or event loop is slow: it should not lead. */
  readonly slow: boolean;
}

/** Tells the leader that slot `from` has not arrived, although a heartbeat said that it was sent. */
interface Missing {
  readonly type: "missing";
  readonly ballot: Ballot;
  /** The round of the heartbeat that revealed the gap. */
  readonly round: number;
  readonly from: Index;
}

/** The leader transfers leadership to the receiver, which has accepted everything and prepares a ballot at once. */
interface TakeOver {
  readonly type: "takeOver";
  readonly ballot: Ballot;
}

export type Message =
  | Poll
  | Polled
  | Prepare
  | Promised
  | Reporting
  | Behind
  | Nack
  | Accept
  | Accepted
  | Chosen
  | Heartbeat
  | HeartbeatAck
  | Missing
  | TakeOver;

/**
 * Returns the form of `message` that may overtake data queued on its link, or undefined if it must wait. See
 * `Process.urgent`.
 */
export function urgentForm(message: Message): Message | undefined {
  switch (message.type) {
    case "heartbeat":
    case "reporting":
      return message.sent === 0 ? message : { ...message, sent: 0 };
    case "promise":
      return message.runs.length === 0 ? message : undefined;
    case "accept":
    case "accepted":
    case "chosen":
    case "missing":
    case "takeOver":
      return undefined;
    default:
      return message;
  }
}

export type Record =
  /** The acceptor will accept nothing in a lower ballot. */
  | { readonly type: "promised"; readonly ballot: Ballot }
  /**
   * The acceptor has promised `ballot`, and has accepted values for consecutive slots in that ballot. Slots up to
   * `commit` are chosen.
   */
  | {
      readonly type: "accepted";
      readonly ballot: Ballot;
      readonly index: Index;
      readonly entries: readonly Entry[];
      readonly commit: Index;
    }
  /** Replaces an `accepted` record if the disk has lost its values (paxos-M27). */
  | {
      readonly type: "damaged";
      readonly ballot: Ballot;
      readonly index: Index;
      readonly count: number;
      readonly commit: Index;
    }
  /** Slots up to this one are chosen and compacted. */
  | { readonly type: "base"; readonly index: Index; readonly term: Term }
  /** Slots up to `meta.index` are chosen, and the snapshot contains their effect. */
  | { readonly type: "snapshot"; readonly meta: SnapshotMeta };

export type Timer = LeaderTimer;

export type Note =
  | LeaderNote<"higherBallot" | "quorumLost" | "cannotCommit">
  | { readonly type: "polling"; readonly round: number }
  | { readonly type: "preparing"; readonly term: Term; readonly from: Index }
  /** A new leader proposes a no-op in a gap between reported values. */
  | { readonly type: "filled"; readonly index: Index }
  /** This candidate or leader needs a snapshot from `peer` to continue. */
  | { readonly type: "behind"; readonly peer: NodeId }
  /** The quorum sizes of `peer` differ, but they must be the same on every node. */
  | { readonly type: "quorumsDiffer"; readonly peer: NodeId };

export type MultiPaxosVocabulary = VocabularyOf<{
  Message: Message;
  Timer: Timer;
  Record: Record;
  Request: LogRequest;
  Response: LogResponse;
  Output: LogOutput;
  Note: Note;
}>;
