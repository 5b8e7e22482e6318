/**
 * The votes for one height, by round. Faulty validators vote for several blocks in one step, and each of these votes counts
 * for its block: another node may have seen only that one.
 */

import type { Validator, Vote, VoteKind } from "../seals.ts";
import type { Address, Hash } from "../crypto.ts";
import { hasCorrect } from "./validators.ts";

/** Votes for later rounds that are kept of each validator, however far ahead of this node it is. */
const VOTES_AHEAD = 100;

export class VoteBook {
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

  /** The votes of a round for a block, or all of them. */
  for(round: number, kind: VoteKind, hash?: Hash): readonly Vote[] {
    return this.in(round).filter((vote) => {
      return vote.kind === kind && (hash === undefined || vote.hash === hash);
    });
  }

  by(voter: Address): readonly Vote[] {
    return this.where((vote) => vote.voter === voter);
  }

  /** The votes of this round and of later ones. */
  since(round: number): readonly Vote[] {
    return this.where((vote) => vote.round >= round);
  }

  /** Whether no more votes of a validator are kept for the rounds after this one. */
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

  /** The highest round that a correct validator has reached, as far as votes show. */
  reached(validators: readonly Validator[]): number {
    const ahead = new Set<Address>();
    for (const round of [...this.rounds.keys()].toSorted((a, b) => b - a)) {
      for (const { voter } of this.in(round)) ahead.add(voter);
      if (hasCorrect(validators, ({ address }) => ahead.has(address))) return round;
    }
    return 0;
  }

  /** Searches all rounds without a copy of their votes, since this runs for each message. */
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
