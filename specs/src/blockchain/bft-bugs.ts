/** Planted bugs for a chain whose validators vote on who validates. Each changes one method of a production class. */

import {
  type Ballot,
  hashOf,
  type Hash,
  type Header,
  ProofOfStake,
  type SignerVote,
  StakeRules,
  type StakeState,
  type VoteKind,
} from "@quorate/blockchain";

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

class CountsRepeatedBallots extends ProofOfStake {
  override readonly rules: StakeRules = new RepeatedBallotRules({
    ...this.config,
    chain: hashOf(this.config.crypto, this.config.genesis),
  });
}

/** Planted bug: keeps the size of a quorum as it was among the founders, although the validator set has grown. */
class KeepsFoundersQuorum extends ProofOfStake {
  protected override hasQuorum(round: number, kind: VoteKind, hash?: Hash): boolean {
    const founders = this.rules.initial(this.config.genesis).validators;
    const voters = new Set(this.votes.for(round, kind, hash).map(({ voter }) => voter));
    return 3 * voters.size > 2 * Math.min(founders.length, this.validators.length);
  }
}

export const bftBugs: readonly Planted<StakeSettings, ProofOfStake>[] = [
  planted(
    "counts-repeated-ballots",
    "each validator has one ballot on a candidate, however often it votes (stake-R5)",
    ["stake-R5"],
    ["calm", "swarm"],
    (config) => new CountsRepeatedBallots(config),
    { faulty: 1, attack: 3 },
  ),
  planted(
    "keeps-founders-quorum",
    "a quorum is more than two thirds of the current validators, so it grows when a validator is admitted",
    ["blockchain-F1"],
    ["calm", "swarm"],
    (config) => new KeepsFoundersQuorum(config),
    { faulty: 1, attack: 0, emptyPeriodS: 1 },
  ),
];
