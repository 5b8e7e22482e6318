/** Votes of validators, and the proof that one of them has voted twice. */

import { utf8 } from "@quorate/kernel";

import type { Address, Crypto, Hash, Signer } from "../crypto.ts";
import { hashOf } from "../hashing.ts";
import type { Proposal } from "../messages.ts";
import type { Vote, Equivocation } from "../seals.ts";

/** What a validator signs. `chain`: the hash of the first block, so that a vote counts on one chain only. */
export function votedHash(
  crypto: Crypto,
  chain: Hash,
  { kind, height, round, hash }: Omit<Vote, "voter" | "signature">,
): Hash {
  return crypto.hash(utf8([chain, kind, height, round, hash].join(" ")));
}

export function signVote(
  crypto: Crypto,
  chain: Hash,
  signer: Signer,
  { kind, height, round, hash }: Omit<Vote, "voter" | "signature">,
): Vote {
  const signature = signer.sign(votedHash(crypto, chain, { kind, height, round, hash }));
  return { kind, height, round, hash, voter: signer.address, signature };
}

/** What the proposer of a round signs. */
function proposedHash(
  crypto: Crypto,
  chain: Hash,
  { height, round, validRound, block }: Omit<Proposal, "signature">,
): Hash {
  const hash = hashOf(crypto, block);
  return crypto.hash(utf8([chain, "proposal", height, round, validRound, hash].join(" ")));
}

export function signProposal(
  crypto: Crypto,
  chain: Hash,
  signer: Signer,
  proposal: Omit<Proposal, "signature">,
): Proposal {
  return { ...proposal, signature: signer.sign(proposedHash(crypto, chain, proposal)) };
}

/** Whether a proposal is signed by the proposer of its round. */
export function isProposal(
  crypto: Crypto,
  chain: Hash,
  proposal: Proposal,
  proposer: Address,
): boolean {
  return crypto.verify(proposer, proposedHash(crypto, chain, proposal), proposal.signature);
}

export function isSigned(crypto: Crypto, chain: Hash, vote: Vote): boolean {
  return crypto.verify(vote.voter, votedHash(crypto, chain, vote), vote.signature);
}

/** Whether a validator must be punished: it voted twice in one round. */
export function isEquivocation(
  crypto: Crypto,
  chain: Hash,
  { first, second }: Equivocation,
): boolean {
  return (
    first.voter === second.voter &&
    first.kind === second.kind &&
    first.height === second.height &&
    first.round === second.round &&
    first.hash !== second.hash &&
    isSigned(crypto, chain, first) &&
    isSigned(crypto, chain, second)
  );
}
