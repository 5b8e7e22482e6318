/**
 * The messages, records, timers and notes of Zab. Names follow Junqueira, Reed & Serafini (2011) and ZooKeeper. Phases
 * 1 and 2 are those of ZooKeeper's "Zab 1.0", which differ from the paper.
 */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { LeaderNote, LeaderTimer } from "../leader/context.ts";
import type { Entry, Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { LogOutput, LogRequest, LogResponse } from "../log/ordered-log.ts";
import type { Zxid } from "./zxid.ts";

/** A candidate. Votes are compared by their fields, in this order (zab-B1). */
export interface Vote {
  /** The candidate's current epoch. */
  readonly peerEpoch: Term;
  /** The last zxid in the candidate's history. */
  readonly zxid: Zxid;
  /** The candidate's priority, or a higher value if the previous leader resigned in its favour. */
  readonly rank: number;
  readonly node: NodeId;
}

/** A message of fast leader election. */
export interface Notification {
  readonly type: "notification";
  /** ZooKeeper's `electionEpoch`: votes of one round are counted together. */
  readonly round: number;
  readonly state: "looking" | "following" | "leading";
  /** The sender's vote. If the sender has a leader, the vote that elected it. */
  readonly vote: Vote | undefined;
  readonly acceptedEpoch: Term;
  /** The last entry that the sender knows to be committed. */
  readonly commit: Zxid;
  /** The sender has recently received a notification from the receiver. */
  readonly reachable: boolean;
}

// Discovery.

/** CEPOCH: the sender requests a session with its leader. */
interface FollowerInfo {
  readonly type: "followerInfo";
  /** Number of the sender's request. */
  readonly attempt: number;
  readonly acceptedEpoch: Term;
  /** The leader that proposed that epoch; empty if it is not known. */
  readonly acceptedFrom: NodeId;
}

/** NEWEPOCH, with the number of the session that it opens. */
interface LeaderInfo {
  readonly type: "leaderInfo";
  readonly attempt: number;
  readonly epoch: Term;
  readonly session: number;
}

/** ACK-E: the sender has accepted the epoch. Contains a summary of its history. */
export interface AckEpoch {
  readonly type: "ackEpoch";
  readonly epoch: Term;
  readonly session: number;
  readonly currentEpoch: Term;
  /** The last entry of the history. */
  readonly index: Index;
  /** The last entry before the first one that the disk has lost; `index` if none is (zab-B24). */
  readonly known: Index;
  /** The last committed entry, then the last entry of each epoch after it. */
  readonly ends: readonly Zxid[];
}

// Messages of a session, from the leader to one member.

interface InSession {
  readonly epoch: Term;
  readonly session: number;
  /** Number of the message in the session, from 1. */
  readonly number: number;
}

/** The first message of a session. */
export interface Sync extends InSession {
  readonly type: "sync";
  /**
   * - `diff`: `zxid` is the receiver's last entry; the next entries follow it.
   * - `trunc`: the receiver drops everything after `zxid`; the next entries follow it.
   * - `snap`: the receiver is sent a snapshot up to `zxid` or later, then requests another session.
   */
  readonly mode: "diff" | "trunc" | "snap";
  readonly zxid: Zxid;
}

interface Propose extends InSession {
  readonly type: "propose";
  /** Zxid of the first entry. */
  readonly zxid: Zxid;
  readonly entries: readonly Entry[];
  /** The last committed entry that the receiver has been sent. */
  readonly commit: Zxid;
}

/** Committed entries, for observers. */
interface Inform extends InSession {
  readonly type: "inform";
  /** Zxid of the first entry. */
  readonly zxid: Zxid;
  readonly entries: readonly Entry[];
}

interface Commit extends InSession {
  readonly type: "commit";
  readonly zxid: Zxid;
}

/** The receiver has been sent the epoch's initial history and accepts it as its own. */
interface NewLeader extends InSession {
  readonly type: "newLeader";
}

/** COMMIT-LD: a quorum has accepted NEWLEADER. Entries up to `zxid` are committed. */
interface UpToDate extends InSession {
  readonly type: "upToDate";
  readonly zxid: Zxid;
}

export type Streamed = Sync | Propose | Inform | Commit | NewLeader | UpToDate;

// Answers and heartbeats.

/** The sender's disk holds the leader's history up to `zxid`. */
interface Ack {
  readonly type: "ack";
  readonly epoch: Term;
  readonly session: number;
  readonly zxid: Zxid;
  /** Whether the sender has accepted NEWLEADER in this session: ACK-LD. */
  readonly synced: boolean;
}

interface Ping {
  readonly type: "ping";
  readonly epoch: Term;
  /** 0 without a session; then the receiver may request one. */
  readonly session: number;
  /** Whether a quorum has accepted NEWLEADER. */
  readonly established: boolean;
  /** Number of the round of pings, for reads and leases (zab-B23). */
  readonly round: number;
  /** The last message of the session that should have arrived by now; 0 if the ping does not contain it. */
  readonly sent: number;
}

interface Pong {
  readonly type: "pong";
  readonly epoch: Term;
  readonly session: number;
  readonly round: number;
  /** The sender's disk or event loop is slow. */
  readonly slow: boolean;
  /** The same as in {@link Ack}, since acks may be lost. */
  readonly zxid: Zxid;
  readonly synced: boolean;
}

/** The session is over. Sent by either side. */
interface Ended {
  readonly type: "ended";
  readonly epoch: Term;
  readonly session: number;
}

/** The sender no longer leads this epoch. */
interface Resigned {
  readonly type: "resigned";
  readonly epoch: Term;
  readonly successor: NodeId | undefined;
}

// Lost entries (zab-B25, zab-B26).

/** The sender is in an election and requests an entry that its disk has lost. */
interface Fetch {
  readonly type: "fetch";
  readonly index: Index;
  readonly zxid: Zxid;
  /**
   * The sender's accepted epoch. Members without the entry accept a later one and answer. If `undefined`, they do
   * not.
   */
  readonly acceptedEpoch: Term | undefined;
}

/** The requested entry, and some that follow it. */
interface Fetched {
  readonly type: "fetched";
  readonly index: Index;
  readonly entries: readonly Entry[];
}

/** The sender does not have the entry, and has accepted a later epoch than that of the request. */
interface Absent {
  readonly type: "absent";
  readonly index: Index;
  readonly zxid: Zxid;
  /** The epoch of the request. */
  readonly acceptedEpoch: Term;
}

export type Message =
  | Notification
  | FollowerInfo
  | LeaderInfo
  | AckEpoch
  | Streamed
  | Ack
  | Ping
  | Pong
  | Ended
  | Resigned
  | Fetch
  | Fetched
  | Absent;

/** A message, by its type. */
export type Received<T extends Message["type"]> = Extract<Message, { readonly type: T }>;

export type Record =
  | { readonly type: "acceptedEpoch"; readonly epoch: Term; readonly from: NodeId }
  /** The history so far is the initial one of this epoch. Written after the history. */
  | { readonly type: "currentEpoch"; readonly epoch: Term }
  /** Replaces everything from `index` on. */
  | { readonly type: "history"; readonly index: Index; readonly entries: readonly Entry[] }
  /** The terms of lost entries. Written by drivers. */
  | { readonly type: "damaged"; readonly index: Index; readonly terms: readonly Term[] }
  /** Lost entries that were repaired with those of another node. */
  | { readonly type: "repaired"; readonly index: Index; readonly entries: readonly Entry[] }
  /** All entries up to `index` are committed. Written for configurations only (zab-B22). */
  | { readonly type: "committed"; readonly index: Index }
  /** The history begins after this entry. */
  | { readonly type: "base"; readonly index: Index; readonly term: Term }
  /** A snapshot covers everything up to `meta.index`. */
  | { readonly type: "snapshot"; readonly meta: SnapshotMeta };

/**
 * - `election`: ends an election, or the wait for a leader's next message.
 * - `finalize`: ends the wait for a better vote.
 * - `stand`: ends the time in which this node is not a candidate.
 */
type Timer = LeaderTimer | "finalize" | "stand";

export type Note =
  | LeaderNote<Reason>
  | { readonly type: "looking"; readonly round: number }
  | { readonly type: "following"; readonly leader: NodeId; readonly round: number }
  /** This node is elected and begins discovery. */
  | { readonly type: "discovering"; readonly round: number }
  | { readonly type: "acceptedEpoch"; readonly epoch: Term; readonly from: NodeId }
  /** A quorum has accepted this node's epoch. */
  | { readonly type: "synchronising"; readonly epoch: Term }
  | { readonly type: "synchronised"; readonly peer: NodeId; readonly mode: Sync["mode"] }
  /** A quorum has accepted NEWLEADER. `initial`: the last entry of the initial history. */
  | { readonly type: "established"; readonly epoch: Term; readonly initial: Index }
  | { readonly type: "sessionEnded"; readonly leader: NodeId; readonly session: number }
  | { readonly type: "truncated"; readonly from: Index; readonly to: Index };

/**
 * The reason why a leader or an elected node resigns:
 *
 * - `quorumLost`: no quorum answers.
 * - `cannotCommit`: a quorum answers pings, but acknowledges no proposals (log-L10).
 * - `outdated`: a follower has a newer history (zab-B8).
 * - `epochTaken`: a follower has accepted another epoch (zab-B7).
 * - `handedOver`: leadership is transferred.
 * - `counterFull`: the epoch has no zxid left (zab-B16).
 * - `surpassed`: the node has received a snapshot of later entries.
 */
export type Reason =
  | "quorumLost"
  | "cannotCommit"
  | "outdated"
  | "epochTaken"
  | "handedOver"
  | "counterFull"
  | "surpassed";

export type ZabVocabulary = VocabularyOf<{
  Message: Message;
  Timer: Timer;
  Record: Record;
  Request: LogRequest;
  Response: LogResponse;
  Output: LogOutput;
  Note: Note;
}>;
