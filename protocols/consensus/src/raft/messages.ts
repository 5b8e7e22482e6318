/**
 * The vocabulary of Raft. Names follow the paper (figure 2) and the dissertation: pre-vote (§9.6), ReadIndex (§6.4),
 * leadership transfer (§3.10).
 */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { Entry, Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { LeaderNote, LeaderTimer } from "../leader/context.ts";
import type { LogOutput, LogRequest, LogResponse } from "../log/ordered-log.ts";

export interface RequestVote {
  readonly type: "requestVote";
  /** The candidate's term. With `pre`, the term of the election that would follow. */
  readonly term: Term;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** A pre-vote asks whether the receiver would grant its vote, and changes no state (§9.6). */
  readonly pre: boolean;
  /** The leader has requested this election, so its recent heartbeats do not prevent it (§3.10). */
  readonly transfer: boolean;
  /** Number of the candidate's campaign, so that answers to an earlier one are recognized. */
  readonly round: number;
}

interface Vote {
  readonly type: "vote";
  /** The term of the request for a granted pre-vote, otherwise the sender's. */
  readonly term: Term;
  readonly pre: boolean;
  readonly granted: boolean;
  readonly round: number;
}

interface Append {
  readonly type: "append";
  readonly term: Term;
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly commit: Index;
  readonly entries: readonly Entry[];
}

/** The sender's log matches the leader's up to `index`, durably. */
interface Appended {
  readonly type: "appended";
  readonly term: Term;
  readonly index: Index;
}

/**
 * The sender's log has no entry of `prevTerm` at `prevIndex`. It can match the leader's up to
 * `hintIndex`, of term `hintTerm`, at most.
 */
interface Refused {
  readonly type: "refused";
  readonly term: Term;
  readonly prevIndex: Index;
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}

interface Heartbeat {
  readonly type: "heartbeat";
  readonly term: Term;
  readonly commit: Index;
  /** Number of the round of heartbeats. An answer confirms the leader at the time when the round was sent (§6.4). */
  readonly round: number;
}

interface HeartbeatAck {
  readonly type: "heartbeatAck";
  readonly term: Term;
  readonly round: number;
  /** The sender's disk or event loop is slow: it should not lead. */
  readonly slow: boolean;
}

/** The receiver has the leader's whole log and is to campaign at once. */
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

/** The sender has no leader, and its disk has lost the entry at `index`. */
interface Fetch {
  readonly type: "fetch";
  /**
   * Later than the entry's. A node that answers `absent` adopts it, and so will not accept the entry from an earlier
   * leader.
   */
  readonly term: Term;
  readonly round: number;
  readonly index: Index;
  readonly entryTerm: Term;
}

/** The requested entry, and some that follow it. */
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
  /** Term and vote. */
  | { readonly type: "state"; readonly term: Term; readonly votedFor: NodeId | undefined }
  /** The log begins after this entry; a snapshot covers everything before. */
  | { readonly type: "base"; readonly index: Index; readonly term: Term }
  /** Entries that replace everything from `index` on. */
  | { readonly type: "entries"; readonly index: Index; readonly entries: readonly Entry[] }
  /** The terms of entries from `index` on that the disk has lost. Written by the driver. */
  | { readonly type: "damaged"; readonly index: Index; readonly terms: readonly Term[] }
  /** The same entries, received from another node. */
  | { readonly type: "repaired"; readonly index: Index; readonly entries: readonly Entry[] }
  /** A snapshot covers everything up to `meta.index`. A log without that entry begins after it. */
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
