/**
 * The votes for one height, by round. A faulty validator may vote for several blocks in one step. Each of those votes
 * counts towards its block, because another node may have seen only that vote and acted on it.
 */

import type { Validator, Vote, VoteKind } from "../seals.ts";
import type { Address, Hash } from "../crypto.ts";
import { hasCorrect } from "./validators.ts";

/**
 * For each validator, at most this many votes are kept for rounds that this node has not reached yet. A few are enough
 * to show that it is ahead, and it retransmits those that matter.
 */
const VOTES_AHEAD = 8;

export class HeightVoteSet {
  private readonly rounds: Map<number, Vote[]> = new Map();

  add(vote: Vote): void {
    const votes = this.rounds.get(vote.round) ?? [];
    this.rounds.set(vote.round, votes);
    votes.push(vote);
  }

  /** The votes of one validator in one step. */
  of(round: number, kind: VoteKind, voter: Address): readonly Vote[] {
    return this.in(round).filter((vote) => vote.kind === kind && vote.voter === voter);
  }

  /** The votes of one kind in a round that are for `hash`, or all votes of that kind if `hash` is omitted. */
  for(round: number, kind: VoteKind, hash?: Hash): readonly Vote[] {
    return this.in(round).filter((vote) => {
      return vote.kind === kind && (hash === undefined || vote.hash === hash);
    });
  }

  by(voter: Address): readonly Vote[] {
    return this.where((vote) => vote.voter === voter);
  }

  /** The votes of this round, of the one before and of the one after. */
  around(round: number): readonly Vote[] {
    return this.where((vote) => Math.abs(vote.round - round) <= 1);
  }

  /** Whether a validator has reached the limit of votes kept for rounds after `round`. */
  hasManyAfter(round: number, voter: Address): boolean {
    return this.by(voter).filter((vote) => vote.round > round).length >= VOTES_AHEAD;
  }

  /** The blocks that have precommits, with their rounds. */
  precommitted(): readonly Pick<Vote, "hash" | "round">[] {
    const blocks = new Map<string, Pick<Vote, "hash" | "round">>();
    const precommits = this.where(({ kind, hash }) => kind === "precommit" && hash !== "");
    for (const { hash, round } of precommits) blocks.set(`${round} ${hash}`, { hash, round });
    return [...blocks.values()];
  }

  /** Returns the highest round that, judging by the votes received, at least one correct validator has reached. */
  reached(validators: readonly Validator[]): number {
    const ahead = new Set<Address>();
    for (const round of [...this.rounds.keys()].toSorted((a, b) => b - a)) {
      for (const { voter } of this.in(round)) ahead.add(voter);
      if (hasCorrect(validators, ({ address }) => ahead.has(address))) return round;
    }
    return 0;
  }

  /** Returns the matching votes of all rounds. It avoids intermediate arrays because it runs for every message. */
  private where(matches: (vote: Vote) => boolean): readonly Vote[] {
    const found: Vote[] = [];
    for (const votes of this.rounds.values()) {
      for (const vote of votes) if (matches(vote)) found.push(vote);
    }
    return found;
  }

  private in(round: number): readonly Vote[] {
    return this.rounds.get(round) ?? [];
  }
}
