/**
 * The votes by which validators add and remove each other, as in Clique (EIP-225). A proposer puts at most one vote
 * into its block. The vote stays on record as a _ballot_ until a majority agrees or the epoch ends. Both proof of
 * authority and the Byzantine consensus use these functions.
 */

import type { Address } from "./crypto.ts";
import type { SignerVote } from "./seals.ts";

export interface Ballot extends SignerVote {
  readonly voter: Address;
}

/** Whether the block of this height ends an epoch, and so discards all ballots. */
export function endsEpoch(height: number, epochBlocks: number): boolean {
  return height % epochBlocks === 0;
}

/**
 * Whether a vote would change the signer set; only such votes are counted. A vote to remove the last signer never
 * counts, because the chain could not continue.
 */
export function isUseful(signers: readonly Address[], { candidate, authorize }: SignerVote): boolean {
  const isLast = signers.length === 1 && signers[0] === candidate;
  return signers.includes(candidate) !== authorize && !isLast;
}

/**
 * Records a ballot in place of the voter's earlier one on the same candidate. A ballot that does not count only
 * withdraws the earlier one.
 */
export function withBallot(ballots: readonly Ballot[], ballot: Ballot, counts: boolean): readonly Ballot[] {
  const others = ballots.filter((each) => !isOn(each, ballot.voter, ballot.candidate));
  return counts ? [...others, ballot] : others;
}

/** Adds an operator's vote to those that a node wants to cast, in place of an earlier one on the same candidate. */
export function withOwnVote(votes: readonly SignerVote[], { candidate, authorize }: SignerVote): readonly SignerVote[] {
  return [...votes.filter((vote) => vote.candidate !== candidate), { candidate, authorize }];
}

/**
 * Picks the operator's vote that a validator puts into its next block. That is either a vote that counts and is not on
 * record yet, or one that withdraws a ballot because the operator has since voted the other way.
 */
export function nextVote(
  votes: readonly SignerVote[],
  ballots: readonly Ballot[],
  voter: Address,
  counts: (vote: SignerVote) => boolean,
): SignerVote | undefined {
  return votes.find((vote) => {
    const cast = ballots.find((each) => isOn(each, voter, vote.candidate));
    return cast === undefined ? counts(vote) : cast.authorize !== vote.authorize;
  });
}

function isOn(ballot: Ballot, voter: Address, candidate: Address): boolean {
  return ballot.voter === voter && ballot.candidate === candidate;
}
