/** The messages, log records, timers and trace notes of two-phase commit, three-phase commit and Paxos Commit. */

import type { NodeId } from "@quorate/kernel";

import type { Outcome, TxId, Vote } from "./outcome.ts";
import type { Ballot } from "./ballot.ts";

export type Message =
  /**
   * Phase 1: asks a participant to prepare. `floor` tells the participant which old transactions it may forget. Those
   * that this coordinator began since its last restart, with a sequence number below `floor`, have all ended.
   */
  | { readonly type: "prepare"; readonly tx: TxId; readonly participants: readonly NodeId[]; readonly floor: number }
  | { readonly type: "vote"; readonly tx: TxId; readonly vote: Vote }
  /** The outcome of a transaction. */
  | { readonly type: "decide"; readonly tx: TxId; readonly outcome: Outcome }
  /** The sender has applied the outcome durably. */
  | { readonly type: "ack"; readonly tx: TxId }
  /** Asks for the outcome. */
  | { readonly type: "inquire"; readonly tx: TxId }
  /** Three-phase commit: the leader asks participants that are `prepared` to enter the next state. */
  | { readonly type: "preCommit"; readonly tx: TxId }
  | { readonly type: "preAbort"; readonly tx: TxId }
  | { readonly type: "state"; readonly tx: TxId; readonly state: PendingState }
  /**
   * Paxos Commit: the four Paxos messages. Each can cover all instances of a transaction at once. `floor` means the
   * same as in `prepare`.
   */
  | { readonly type: "phase1a"; readonly tx: TxId; readonly participants: readonly NodeId[]; readonly ballot: Ballot }
  | { readonly type: "phase1b"; readonly tx: TxId; readonly ballot: Ballot; readonly accepted: Accepted }
  | ({
      readonly type: "phase2a";
      readonly tx: TxId;
      readonly participants: readonly NodeId[];
      readonly floor: number;
    } & Accepted)
  | ({ readonly type: "phase2b"; readonly tx: TxId } & Accepted)
  /**
   * Paxos Commit: an acceptor asks whether a participant has finished the transaction, and gets an `ack` if so.
   * `incarnation` is the coordinator's current restart count. It proves that the coordinator has restarted since it
   * began the transaction, and so will send no more `prepare` messages for it.
   */
  | { readonly type: "probe"; readonly tx: TxId; readonly incarnation: number };

/**
 * What an acceptor of Paxos Commit has accepted: a ballot, and the participants for which the accepted value is
 * `prepared`.
 */
export interface Accepted {
  readonly ballot: Ballot;
  readonly prepared: readonly NodeId[];
}

/** States of a participant that has voted yes and has not received the outcome. */
export type PendingState = "prepared" | "preCommitted" | "preAborted";

export type Record =
  /** The number of starts of this node as a coordinator. */
  | { readonly type: "incarnation"; readonly incarnation: number }
  /** Presumed commit: the coordinator is about to ask for votes. */
  | { readonly type: "collecting"; readonly tx: TxId; readonly participants: readonly NodeId[] }
  /** This node has decided; `participants` have to acknowledge the outcome. */
  | { readonly type: "decided"; readonly tx: TxId; readonly outcome: Outcome; readonly participants: readonly NodeId[] }
  /** Every participant has acknowledged. */
  | { readonly type: "acknowledged"; readonly tx: TxId }
  /** This participant voted yes. */
  | { readonly type: "prepared"; readonly tx: TxId; readonly participants: readonly NodeId[] }
  /** Three-phase commit: the coordinator has all votes, and is about to ask for pre-commits. */
  | { readonly type: "phaseTwo"; readonly tx: TxId; readonly participants: readonly NodeId[] }
  /** Three-phase commit: this participant has become pre-committed or pre-aborted. */
  | { readonly type: "pending"; readonly tx: TxId; readonly state: PendingState }
  /** This participant will not vote yes. */
  | { readonly type: "refused"; readonly tx: TxId }
  /** This participant has applied an outcome, or has left the transaction with a read-only vote. */
  | { readonly type: "ended"; readonly tx: TxId; readonly fate: Fate }
  /**
   * Only in checkpoints: what a participant knows about one coordinator. `incarnation` is the coordinator's restart
   * count, and its transactions with a sequence number below `floor` have ended.
   */
  | { readonly type: "memory"; readonly coordinator: NodeId; readonly incarnation: number; readonly floor: number }
  /** Paxos Commit: this acceptor has promised to ignore all ballots lower than this one. */
  | { readonly type: "promised"; readonly tx: TxId; readonly participants: readonly NodeId[]; readonly ballot: Ballot }
  /**
   * Paxos Commit: this acceptor has accepted these values. Transactions of the same incarnation with sequence numbers
   * below `floor` have ended.
   */
  | ({
      readonly type: "accepted";
      readonly tx: TxId;
      readonly participants: readonly NodeId[];
      readonly floor: number;
    } & Accepted);

/** How a transaction ended for one participant. After a read-only vote it does not receive the outcome. */
export type Fate = Outcome | "readOnly";

export type Timer =
  /** The coordinator stops waiting for votes. */
  | `votes:${TxId}`
  /** Retransmits unanswered `prepare` and `decide` messages. */
  | `resend:${TxId}`
  /** A participant has waited too long for the outcome. */
  | `doubt:${TxId}`
  /** Three-phase commit: the leader stops waiting for the states of participants. */
  | `lead:${TxId}`
  /** Paxos Commit: an acceptor asks whether a transaction has ended. */
  | `probe:${TxId}`;

export type Note =
  | { readonly type: "decided"; readonly tx: TxId; readonly outcome: Outcome }
  /** A participant has waited too long for the outcome. */
  | { readonly type: "inDoubt"; readonly tx: TxId }
  /** Every participant has acknowledged the outcome. */
  | { readonly type: "acknowledged"; readonly tx: TxId };
