/** What each engine adds to a header. */

import type { Address, Hash, Signature } from "./crypto.ts";

export type Seal = AuthoritySeal | StakeSeal | WorkSeal;

/** Proof of authority. */
export interface AuthoritySeal {
  readonly type: "authority";
  /** The proposer's vote, if it has one. */
  readonly vote: SignerVote | undefined;
  /** All signers, in the first block and at the end of each epoch: there a new node may begin. Otherwise empty. */
  readonly signers: readonly Address[];
}

/** A vote to add or remove a signer. */
export interface SignerVote {
  readonly candidate: Address;
  readonly authorize: boolean;
}

/** Proof of stake. */
export interface StakeSeal {
  readonly type: "stake";
  /** Changes of power by the parent's payload. In the first block, all validators. */
  readonly updates: readonly Validator[];
  /** Proofs that validators have voted twice. */
  readonly evidence: readonly Equivocation[];
  /** Validators without a vote for the parent, as far as the proposer has received them. */
  readonly absent: readonly Address[];
}

/** Proof of work. */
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
  /** Of the block; "" is a vote for none (nil). */
  readonly hash: Hash;
  readonly voter: Address;
  readonly signature: Signature;
}

/** Two votes of one validator that contradict each other. */
export interface Equivocation {
  readonly first: Vote;
  readonly second: Vote;
}
