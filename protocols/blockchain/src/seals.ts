/** Seals: the engine-specific part of a block header. */

import type { Address, Hash, Signature } from "./crypto.ts";

export type Seal = AuthoritySeal | StakeSeal | WorkSeal;

/** The header fields of proof of authority. */
export interface AuthoritySeal {
  readonly type: "authority";
  /** The proposer's vote to add or remove a signer, if it casts one. */
  readonly vote: SignerVote | undefined;
  /**
   * The full signer list in the genesis block and at the end of each epoch, so that a new node can start there. Empty
   * in all other blocks.
   */
  readonly signers: readonly Address[];
}

/** A vote to add or remove a signer. */
export interface SignerVote {
  readonly candidate: Address;
  readonly authorize: boolean;
}

/** The header fields of proof of stake. */
export interface StakeSeal {
  readonly type: "stake";
  /** The changes in voting power that the parent's payload made. The genesis block lists all validators here. */
  readonly updates: readonly Validator[];
  /** Proofs that validators have voted twice. */
  readonly evidence: readonly Equivocation[];
  /** The validators that did not sign the parent block, as far as this block's proposer knows. */
  readonly absent: readonly Address[];
  /** The proposer's vote to admit or remove a validator, if it casts one. */
  readonly vote: SignerVote | undefined;
}

/** The header fields of proof of work. */
export interface WorkSeal {
  readonly type: "work";
  /** The target in compact form. */
  readonly bits: number;
  readonly nonce: number;
}

/** A validator, and its voting power. */
export interface Validator {
  readonly address: Address;
  readonly power: number;
}

export type VoteKind = "prevote" | "precommit";

export interface Vote {
  readonly kind: VoteKind;
  readonly height: number;
  readonly round: number;
  /** Hash of the block voted for. "" is a nil vote, which supports no block. */
  readonly hash: Hash;
  readonly voter: Address;
  readonly signature: Signature;
}

/** Two votes of one validator that contradict each other. */
export interface Equivocation {
  readonly first: Vote;
  readonly second: Vote;
}
