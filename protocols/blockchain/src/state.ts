/** The state of each engine after a block. */

import type { Ballot } from "./ballots.ts";
import type { Address } from "./crypto.ts";
import type { ActiveValidator } from "./stake/validators.ts";

/** What an engine derives from the headers up to a block. Frozen, so that blocks can share it. */
export type ConsensusState = AuthorityState | StakeState | WorkState;

export interface AuthorityState {
  readonly type: "authority";
  readonly weight: number;
  /** Timestamp of the last block, in Unix seconds. */
  readonly timestamp: number;
  /** The current signers, sorted by address. */
  readonly signers: readonly Address[];
  /** Proposers of the last ⌊N/2⌋ blocks, the oldest first: they may not sign the next one. */
  readonly recent: readonly Address[];
  /** This epoch's votes to add or remove a signer that have not yet reached a majority. */
  readonly ballots: readonly Ballot[];
}

export interface StakeState {
  readonly type: "stake";
  readonly height: number;
  /** The validators that decide on the next block, sorted by address. */
  readonly validators: readonly ActiveValidator[];
  /**
   * The accounts that may validate: the founders and the accounts that were voted in, unless they have been removed
   * since. With stakes, some of them may have no power, because they are jailed or have deposited nothing.
   */
  readonly admitted: readonly Address[];
  /** This epoch's votes to admit or remove an account that have not yet reached a majority. */
  readonly ballots: readonly Ballot[];
  /** Validators that were removed for voting twice. They can never rejoin. */
  readonly expelled: readonly Address[];
  /** Former validators that can still be punished for their last votes. */
  readonly departed: readonly Departure[];
}

export interface Departure {
  readonly address: Address;
  /** Height of the last block on which the validator could vote. */
  readonly height: number;
}

export interface WorkState {
  readonly type: "work";
  /** Total work of the chain: the expected number of hash attempts needed to mine all its blocks. */
  readonly work: bigint;
  readonly height: number;
  /** Target of the block, in compact form. */
  readonly bits: number;
  /** Timestamp of the first block in the current difficulty period. */
  readonly periodFrom: number;
  /** Timestamps of the last 11 blocks, the oldest first. */
  readonly recent: readonly number[];
}
