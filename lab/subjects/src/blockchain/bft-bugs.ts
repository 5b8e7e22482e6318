/** Planted bugs for a chain whose validators vote on who validates. */

import {
  type Ballot,
  type Block,
  type EngineVocabulary,
  hashOf,
  type Hash,
  type Header,
  ProofOfStake,
  type SignerVote,
  STAKE_DEFAULTS,
  StakeRules,
  type StakeState,
  type VoteKind,
} from "@quorate/blockchain";
import type { Context, NodeId } from "@quorate/kernel";

import { type Planted, planted } from "../log/planted.ts";
import type { StakeSettings } from "./settings.ts";

/** Planted bug: a validator's new ballot does not replace its earlier one, so that repeating a vote adds weight. */
class RepeatedBallotRules extends StakeRules {
  protected override ballotsAfter(
    { ballots }: StakeState,
    { proposer }: Header,
    vote: SignerVote | undefined,
  ): readonly Ballot[] {
    return vote === undefined ? ballots : [...ballots, { voter: proposer, ...vote }];
  }
}

/**
 * Accepts every block's proof, so that nodes do not reject the blocks that `KeepsFoundersQuorum` decides with too few
 * votes.
 */
class AcceptsAnyProof extends StakeRules {
  override isProven(): boolean {
    return true;
  }
}

/** Planted bug: keeps the size of a quorum as it was among the founders, although the validator set has grown. */
class KeepsFoundersQuorum extends ProofOfStake {
  protected override hasQuorum(round: number, kind: VoteKind, hash?: Hash): boolean {
    const founders = this.rules.initial(this.config.genesis).validators;
    const voters = new Set(this.votes.for(round, kind, hash).map(({ voter }) => voter));
    return 3 * voters.size > 2 * Math.min(founders.length, this.validators.length);
  }
}

/** Planted bug: keeps whatever a validator has signed, however large. */
class KeepsOversizedVotes extends ProofOfStake {
  protected override isWithinLimits(): boolean {
    return true;
  }
}

/** Planted bug: answers every request for blocks at once. */
class ServesWithoutLimit extends ProofOfStake {
  protected override mayFetch(): boolean {
    return true;
  }
}

/** Planted bug: trusts the height that a peer claims in its answer, without verifying the blocks. */
class BelievesHeights extends ProofOfStake {
  protected override onBlocks(
    ctx: Context<EngineVocabulary>,
    from: NodeId,
    blocks: readonly Block[],
    to: number,
  ): void {
    super.onBlocks(ctx, from, blocks, to);
    if (to > this.head.height + this.config.batchBlocks) this.catchUp = { from: this.head.height, to };
  }
}

const RULES: Readonly<Record<string, typeof StakeRules>> = {
  "counts-repeated-ballots": RepeatedBallotRules,
  "keeps-founders-quorum": AcceptsAnyProof,
};

/**
 * Gives an engine the consensus rules of a planted bug. Every node needs them, even a Byzantine one, because the nodes
 * would otherwise reject each other's blocks.
 */
export function withRulesOf(bug: string | undefined, engine: ProofOfStake, config: StakeSettings): ProofOfStake {
  const Rules = RULES[bug ?? ""];
  if (Rules === undefined) return engine;
  const chain = hashOf(config.crypto, config.genesis);
  return Object.assign(engine, { rules: new Rules({ ...STAKE_DEFAULTS, ...config, chain }) });
}

export const bftBugs: readonly Planted<StakeSettings, ProofOfStake>[] = [
  planted(
    "counts-repeated-ballots",
    "each validator has one ballot on a candidate, however often it votes (stake-R5)",
    ["stake-R5"],
    ["calm", "swarm"],
    (config) => new ProofOfStake(config),
    { faulty: 1, attack: 6 },
  ),
  planted(
    "keeps-founders-quorum",
    "a quorum is more than two thirds of the current validators, so it grows when a validator is admitted",
    ["blockchain-F1"],
    ["calm", "swarm"],
    (config) => new KeepsFoundersQuorum(config),
    { nodes: 6, faulty: 1, attack: 0, emptyPeriodS: 1 },
  ),
  planted(
    "keeps-oversized-votes",
    "a vote or a proposal that is too large is refused before it is verified or kept (blockchain-B1)",
    ["blockchain-B1"],
    ["calm", "swarm"],
    (config) => new KeepsOversizedVotes(config),
    { faulty: 1, attack: 4 },
  ),
  planted(
    "serves-without-limit",
    "a node sends another one only so many blocks in a second, however often that asks (blockchain-B2)",
    ["blockchain-B2"],
    ["calm", "swarm"],
    (config) => new ServesWithoutLimit(config),
    { faulty: 1, attack: 5, emptyPeriodS: 1 },
  ),
  planted(
    "believes-heights",
    "a height that a follower claims counts only once its blocks are verified (blockchain-B3)",
    ["blockchain-B3"],
    ["calm", "swarm"],
    (config) => new BelievesHeights(config),
    { faulty: 0, followers: 2, lying: 1 },
  ),
];
