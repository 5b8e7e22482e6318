/** Messages, records and notes of single-decree Paxos. */

import type { VocabularyOf } from "@quorate/kernel";

import type { Ballot } from "../ballot.ts";

/** A value proposed in a ballot. */
export interface Proposal {
  readonly ballot: Ballot;
  readonly value: Uint8Array;
}

export type Message =
  /** Phase 1a: requests a promise to accept nothing in a lower ballot, and the last accepted value. */
  | { readonly type: "prepare"; readonly ballot: Ballot }
  /** Phase 1b: promises the ballot, and reports the proposal that the acceptor accepted last, if any. */
  | { readonly type: "promise"; readonly ballot: Ballot; readonly accepted: Proposal | undefined }
  /** Phase 2a: asks the acceptors to accept a proposal. */
  | { readonly type: "accept"; readonly proposal: Proposal }
  /** Phase 2b: the acceptor has accepted the ballot's proposal. */
  | { readonly type: "accepted"; readonly ballot: Ballot }
  /**
   * The acceptor has promised a higher ballot. An optimisation (2001, §2.2): the proposer need not wait for its
   * timeout.
   */
  | { readonly type: "refused"; readonly ballot: Ballot; readonly promised: Ballot }
  /** A quorum has accepted this value. */
  | { readonly type: "chosen"; readonly value: Uint8Array };

export type Record =
  | { readonly type: "promised"; readonly ballot: Ballot }
  | { readonly type: "accepted"; readonly proposal: Proposal };

type Note =
  | { readonly type: "proposing"; readonly round: number }
  /** An acceptor had promised a higher ballot. */
  | { readonly type: "outbid"; readonly round: number }
  /** An acceptor reported a value, which this node proposes instead of its own. */
  | { readonly type: "adopted"; readonly round: number };

export type SynodVocabulary = VocabularyOf<{
  Message: Message;
  Timer: "retry";
  Record: Record;
  /** A value to propose. */
  Request: Uint8Array;
  /** The chosen value, which may differ from the proposed one. */
  Response: Uint8Array;
  /** The chosen value. A node outputs it when it learns it, at most once after each start. */
  Output: Uint8Array;
  Note: Note;
}>;
