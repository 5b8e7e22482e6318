/**
 * The interface of atomic commitment: either all nodes that a transaction touches commit, or none does. A transaction
 * manager uses the same interface for two-phase commit, three-phase commit and Paxos Commit. The guarantees are
 * numbered in protocols/commit/PROTOCOL.md.
 */

import type { NodeId, Process, VocabularyOf } from "@quorate/kernel";

import type { Message, Note, Record, Timer } from "./messages.ts";
import type { Outcome, TxId, Vote } from "./outcome.ts";

export type CommitRequest =
  /** Starts a transaction with this node as the coordinator. */
  | { readonly type: "begin" }
  /**
   * Commits at all participants or at none. The response carries the outcome. If this node crashes first, no response
   * is sent.
   */
  | { readonly type: "commit"; readonly tx: TxId; readonly participants: readonly NodeId[] }
  /** Aborts a transaction that no participant was asked to prepare. */
  | { readonly type: "abort"; readonly tx: TxId }
  /**
   * The local resource's answer to `prepare`. By voting yes, the resource guarantees that it can commit, even after a
   * crash.
   */
  | { readonly type: "vote"; readonly tx: TxId; readonly vote: Vote }
  /**
   * The resource holds this transaction prepared, and needs its outcome, which follows as a `settle` output. After each
   * start, send this for every transaction that the resource lists as prepared. The node knows nothing of one that was
   * prepared just before a crash, if the vote had not reached its disk (commit-P7).
   */
  | { readonly type: "recover"; readonly tx: TxId }
  /** The resource has applied the outcome durably. */
  | { readonly type: "applied"; readonly tx: TxId };

export type CommitResponse =
  | { readonly type: "begun"; readonly tx: TxId }
  | { readonly type: "outcome"; readonly tx: TxId; readonly outcome: Outcome }
  | { readonly type: "noted" }
  /**
   * Nothing was committed. `overloaded` means that this node has too many undecided transactions, or, for `commit`,
   * that a participant has left too many outcomes unacknowledged.
   */
  | { readonly type: "rejected"; readonly reason: "unknown" | "notPrepared" | "noParticipants" | "overloaded" };

/**
 * Instructions for the node's local resource, such as its database. They may be repeated, especially after a crash. But
 * a `settle` is not repeated just because it has failed, so retry it until the resource has applied it.
 */
export type CommitOutput =
  | { readonly type: "prepare"; readonly tx: TxId }
  | { readonly type: "settle"; readonly tx: TxId; readonly outcome: Outcome };

/** The requests, responses and outputs of the nodes of all protocols in this package. */
export type CommitVocabulary = VocabularyOf<{
  Message: Message;
  Timer: Timer;
  Record: Record;
  Request: CommitRequest;
  Response: CommitResponse;
  Output: CommitOutput;
  Note: Note;
}>;

export interface AtomicCommit extends Process<CommitVocabulary> {
  /** Prepared transactions without a known outcome, each with its coordinator. */
  readonly inDoubt: ReadonlyMap<TxId, NodeId>;
}
