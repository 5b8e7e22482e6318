/** The state of each engine after a block. */

import type { SignerVote } from "./seals.ts";
import type { Address } from "./crypto.ts";
import type { Seat } from "./stake/validators.ts";

/** What an engine derives from the headers up to a block. Frozen, so that blocks can share it. */
export type ConsensusState = AuthorityState | StakeState | WorkState;

export interface AuthorityState {
  readonly type: "authority";
  readonly weight: number;
  /** Of the last block. */
  readonly timestamp: number;
  /** Sorted. */
  readonly signers: readonly Address[];
  /** Proposers of the last ⌊N/2⌋ blocks, the oldest first: they may not sign the next one. */
  readonly recent: readonly Address[];
  /** Votes of this epoch that have not led to a change. */
  readonly ballots: readonly Ballot[];
}

export interface Ballot extends SignerVote {
  readonly voter: Address;
}

export interface StakeState {
  readonly type: "stake";
  readonly height: number;
  /** Those that decide on the next block, sorted by address. */
  readonly validators: readonly Seat[];
  /** Validators that have voted twice. They never return. */
  readonly expelled: readonly Address[];
  /** Former validators that can still be punished for their last votes. */
  readonly departed: readonly Departure[];
}

export interface Departure {
  readonly address: Address;
  /** Of the last block on which it could vote. */
  readonly height: number;
}

export interface WorkState {
  readonly type: "work";
  /** Expected number of attempts for the whole chain. */
  readonly work: bigint;
  readonly height: number;
  /** Target of the block, in compact form. */
  readonly bits: number;
  /** When the first block of this period was found. */
  readonly periodFrom: number;
  /** Timestamps of the last 11 blocks, the oldest first. */
  readonly recent: readonly number[];
}
