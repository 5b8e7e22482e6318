/**
 * Raft's messages, records and notes. They follow figure 2 of the paper, and the dissertation for pre-vote (§9.6),
 * ReadIndex (§6.4) and leadership transfer (§3.10). Where our name differs, the comment gives the paper's.
 *
 * The paper's `InstallSnapshot` is not here, because the replica transfers snapshots for all engines
 * (replica/snapshot-sender.ts).
 */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { Entry, Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { LeaderNote, LeaderTimer } from "../leader/context.ts";
import type { LogOutput, LogRequest, LogResponse } from "../log/ordered-log.ts";

/**
 * The paper's `RequestVote` RPC. `lastIndex` and `lastTerm` are its `lastLogIndex` and `lastLogTerm`, and the sender is
 * `candidateId`.
 */
export interface RequestVote {
  readonly type: "requestVote";
  /** The candidate's term. With `pre`, the term of the election that would follow. */
  readonly term: Term;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** A pre-vote asks whether the receiver would grant its vote, and changes no state (§9.6). */
  readonly pre: boolean;
  /**
   * Whether the leader asked for this election in a leadership transfer. Voters then vote even though they have
   * recently heard from that leader (§3.10).
   */
  readonly transfer: boolean;
  /** Number of the candidate's campaign, so that answers to an earlier one are recognized. */
  readonly round: number;
}

/** The answer to `RequestVote`. `granted` is the paper's `voteGranted`. */
interface Vote {
  readonly type: "vote";
  /** The sender's current term. A granted pre-vote carries the request's term instead. */
  readonly term: Term;
  readonly pre: boolean;
  readonly granted: boolean;
  readonly round: number;
}

/**
 * The paper's `AppendEntries` RPC. `prevIndex` and `prevTerm` (`prevLogIndex`, `prevLogTerm`) identify the entry just
 * before `entries`, which the follower must have. `commit` is the leader's commit index (`leaderCommit`).
 */
interface Append {
  readonly type: "append";
  readonly term: Term;
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly commit: Index;
  readonly entries: readonly Entry[];
}

/** The answer to `AppendEntries` with `success` true: the sender's durable log matches the leader's up to `index`. */
interface Appended {
  readonly type: "appended";
  readonly term: Term;
  readonly index: Index;
}

/**
 * The answer to `AppendEntries` with `success` false: the sender has no entry with `prevTerm` at `prevIndex`. Its log
 * can match the leader's up to `hintIndex` at most, where it has an entry of `hintTerm`.
 */
interface Refused {
  readonly type: "refused";
  readonly term: Term;
  readonly prevIndex: Index;
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}

/**
 * The leader's periodic sign of life. The paper uses an empty `AppendEntries` for this. Here `commit` never exceeds
 * what the follower has acknowledged, so a heartbeat needs no consistency check.
 */
interface Heartbeat {
  readonly type: "heartbeat";
  readonly term: Term;
  readonly commit: Index;
  /**
   * Sequence number of this round of heartbeats. An answer with this number proves that the sender was still the leader
   * when it sent the round (§6.4).
   */
  readonly round: number;
}

interface HeartbeatAck {
  readonly type: "heartbeatAck";
  readonly term: Term;
  readonly round: number;
  /** The sender's disk or event loop is slow: it should not lead. */
  readonly slow: boolean;
}

/**
 * `TimeoutNow` (dissertation, §3.10): tells the target of a leadership transfer to campaign at once, because it has the
 * leader's whole log.
 */
interface TimeoutNow {
  readonly type: "timeoutNow";
  readonly term: Term;
  readonly lastIndex: Index;
}

/** The sender's disk has lost the entry at `index`, and perhaps later ones (raft-R36). */
interface Lost {
  readonly type: "lost";
  readonly term: Term;
  readonly index: Index;
}

/** Asks for the entry at `index`, which the sender's disk has lost. Sent only while the sender has no leader. */
interface Fetch {
  readonly type: "fetch";
  /**
   * A term later than the lost entry's. A node that answers `absent` first adopts this term. It then rejects all
   * leaders of earlier terms, so it can never receive the entry afterwards.
   */
  readonly term: Term;
  readonly round: number;
  readonly index: Index;
  readonly entryTerm: Term;
}

/** The answer to `fetch`: the requested entry, followed by some later ones. */
interface Fetched {
  readonly type: "fetched";
  readonly term: Term;
  readonly index: Index;
  readonly entries: readonly Entry[];
}

/** The sender does not hold the requested entry and has adopted the term of the request. */
interface Absent {
  readonly type: "absent";
  readonly term: Term;
  readonly round: number;
  readonly index: Index;
}

export type Message =
  | RequestVote
  | Vote
  | Append
  | Appended
  | Refused
  | Heartbeat
  | HeartbeatAck
  | TimeoutNow
  | Lost
  | Fetch
  | Fetched
  | Absent;

export type Record =
  /** The paper's `currentTerm` and `votedFor`, which are always written together. */
  | { readonly type: "state"; readonly term: Term; readonly votedFor: NodeId | undefined }
  /** The log begins after this entry; a snapshot covers everything before. */
  | { readonly type: "base"; readonly index: Index; readonly term: Term }
  /** Entries that replace everything from `index` on. */
  | { readonly type: "entries"; readonly index: Index; readonly entries: readonly Entry[] }
  /**
   * Stands in for entries from `index` on whose content was lost to disk damage, and holds only their terms. The driver
   * creates this record.
   */
  | { readonly type: "damaged"; readonly index: Index; readonly terms: readonly Term[] }
  /** Entries that the disk had lost, as received again from another node. */
  | { readonly type: "repaired"; readonly index: Index; readonly entries: readonly Entry[] }
  /**
   * A snapshot covers everything up to `meta.index`. If the log lacks that entry, it is dropped and restarts after the
   * snapshot.
   */
  | { readonly type: "snapshot"; readonly meta: SnapshotMeta };

export type Timer = LeaderTimer;

export type Note =
  | LeaderNote<"higherTerm" | "quorumLost" | "cannotCommit">
  | { readonly type: "campaigning"; readonly term: Term; readonly pre: boolean }
  | { readonly type: "truncated"; readonly from: Index; readonly to: Index };

export type RaftVocabulary = VocabularyOf<{
  Message: Message;
  Timer: Timer;
  Record: Record;
  Request: LogRequest;
  Response: LogResponse;
  Output: LogOutput;
  Note: Note;
}>;
