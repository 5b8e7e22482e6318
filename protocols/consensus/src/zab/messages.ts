/**
 * Zab's messages, records, timers and notes. Discovery and synchronisation (phases 1 and 2) follow ZooKeeper's "Zab
 * 1.0", which differs from the paper (Junqueira, Reed & Serafini 2011). The identifiers are ZooKeeper's, and the
 * comments give the paper's names.
 */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { LeaderNote, LeaderTimer } from "../leader/context.ts";
import type { Entry, Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { LogOutput, LogRequest, LogResponse } from "../log/ordered-log.ts";
import type { Zxid } from "./zxid.ts";

/** A vote for a candidate. Votes are compared field by field, in this order (zab-B1). */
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

/** CEPOCH (ZooKeeper's FOLLOWERINFO): a follower reports its accepted epoch, and requests a session with its leader. */
interface FollowerInfo {
  readonly type: "followerInfo";
  /** Numbers the sender's requests for a session, so that the leader's answer can be matched to this one. */
  readonly attempt: number;
  readonly acceptedEpoch: Term;
  /** The leader that proposed `acceptedEpoch`, or "" if it is unknown. */
  readonly acceptedFrom: NodeId;
}

/** NEWEPOCH (ZooKeeper's LEADERINFO): the leader proposes its new epoch, and opens a session with the follower. */
interface LeaderInfo {
  readonly type: "leaderInfo";
  readonly attempt: number;
  readonly epoch: Term;
  readonly session: number;
}

/**
 * ACK-E (ZooKeeper's ACKEPOCH): the sender has accepted the new epoch. It reports its current epoch and a summary of
 * its history.
 */
export interface AckEpoch {
  readonly type: "ackEpoch";
  readonly epoch: Term;
  readonly session: number;
  readonly currentEpoch: Term;
  /** Index of the last entry in the sender's history. */
  readonly index: Index;
  /**
   * The sender's history is intact up to this index, and the next entry is lost to disk damage. Equals `index` if there
   * is no damage (zab-B24).
   */
  readonly known: Index;
  /**
   * A summary of the sender's history: the zxid of its last committed entry, then that of each later epoch's last
   * entry.
   */
  readonly ends: readonly Zxid[];
}

// Messages of a session, from the leader to one member.

interface InSession {
  readonly epoch: Term;
  readonly session: number;
  /** Number of the message in the session, from 1. */
  readonly number: number;
}

/** ZooKeeper's DIFF, TRUNC or SNAP: the first message of a session, which says how the follower is synchronised. */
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

/** PROPOSE (ZooKeeper's PROPOSAL): entries for the follower to append and acknowledge. */
interface Propose extends InSession {
  readonly type: "propose";
  /** Zxid of the first entry. */
  readonly zxid: Zxid;
  readonly entries: readonly Entry[];
  /** The last committed entry that the receiver has been sent. */
  readonly commit: Zxid;
}

/** ZooKeeper's INFORM: committed entries for an observer, which does not vote on them. */
interface Inform extends InSession {
  readonly type: "inform";
  /** Zxid of the first entry. */
  readonly zxid: Zxid;
  readonly entries: readonly Entry[];
}

/** COMMIT: the entries up to `zxid` are committed. */
interface Commit extends InSession {
  readonly type: "commit";
  readonly zxid: Zxid;
}

/**
 * NEWLEADER: the follower has now been sent the epoch's whole initial history, and should adopt it and enter the epoch.
 */
interface NewLeader extends InSession {
  readonly type: "newLeader";
}

/** COMMIT-LD (ZooKeeper's UPTODATE): a quorum has accepted NEWLEADER, and the entries up to `zxid` are committed. */
interface UpToDate extends InSession {
  readonly type: "upToDate";
  readonly zxid: Zxid;
}

export type Streamed = Sync | Propose | Inform | Commit | NewLeader | UpToDate;

// Answers and heartbeats.

/** ACK: the sender's disk holds the leader's history up to `zxid`. */
interface Ack {
  readonly type: "ack";
  readonly epoch: Term;
  readonly session: number;
  readonly zxid: Zxid;
  /**
   * Whether the sender has accepted NEWLEADER in this session. The first such acknowledgement is the paper's ACK-LD.
   */
  readonly synced: boolean;
}

interface Ping {
  readonly type: "ping";
  readonly epoch: Term;
  /** The receiver's session, or 0 if it has none and may request one. */
  readonly session: number;
  /** Whether a quorum has accepted NEWLEADER. */
  readonly established: boolean;
  /** Number of the round of pings, for reads and leases (zab-B23). */
  readonly round: number;
  /**
   * The receiver should have all of the session's messages up to this number by now, and can use that to detect a loss.
   * 0 disables the check.
   */
  readonly sent: number;
}

interface Pong {
  readonly type: "pong";
  readonly epoch: Term;
  readonly session: number;
  readonly round: number;
  /** The sender's disk or event loop is slow. */
  readonly slow: boolean;
  /** The end of the sender's durable history. It repeats the last {@link Ack}, which may have been lost. */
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
   * The sender's accepted epoch. A receiver that lacks the entry moves to a later epoch and answers `absent`. If this
   * field is `undefined`, such a receiver does not answer.
   */
  readonly acceptedEpoch: Term | undefined;
}

/** The answer to `fetch`: the requested entry, followed by some later ones. */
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
  /** The `acceptedEpoch` of the request that this answers. */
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
  /**
   * The node has entered this epoch, and its history so far is the epoch's initial history. Written after that history.
   */
  | { readonly type: "currentEpoch"; readonly epoch: Term }
  /** Entries that replace the history from `index` on. */
  | { readonly type: "history"; readonly index: Index; readonly entries: readonly Entry[] }
  /**
   * Stands in for entries from `index` on whose content was lost to disk damage, and holds only their epochs. The
   * driver passes this to recovery instead of the damaged record.
   */
  | { readonly type: "damaged"; readonly index: Index; readonly terms: readonly Term[] }
  /** Entries that this node's disk had lost, as received again from another node. */
  | { readonly type: "repaired"; readonly index: Index; readonly entries: readonly Entry[] }
  /** All entries up to `index` are committed. Written for configurations only (zab-B22). */
  | { readonly type: "committed"; readonly index: Index }
  /** The history begins after this entry. */
  | { readonly type: "base"; readonly index: Index; readonly term: Term }
  /** A snapshot covers everything up to `meta.index`. */
  | { readonly type: "snapshot"; readonly meta: SnapshotMeta };

/**
 * Zab's timers, besides those of all leader-based engines:
 *
 * - `election`: ends an election, or the wait for a leader's next message.
 * - `finalize`: ends the wait for a better vote.
 * - `stand`: lets a node that has withdrawn run for leader again.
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
