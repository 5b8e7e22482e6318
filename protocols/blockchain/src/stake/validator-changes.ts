/**
 * Decides who may validate. The validators admit and remove accounts by the ballots of `ballots.ts`, and a change needs
 * more than half of the voting power. An account that they have not admitted gets no power, whatever it deposits. So an
 * outsider can neither stop the chain by staying away, nor slow it down by missing its turns.
 */

import { type Ballot, isUseful, withBallot } from "../ballots.ts";
import type { Address } from "../crypto.ts";
import type { SignerVote, Validator } from "../seals.ts";
import type { StakeState } from "../state.ts";
import { totalPower } from "./validators.ts";

/**
 * A validator has at most this many open ballots; a further one replaces its oldest. Every node hashes the ballots for
 * each block, so a faulty validator must not be able to pile them up.
 */
export const BALLOTS_PER_VOTER = 16;

/** Whether a vote asks for a change that is possible in this state. Only such votes are counted. */
export function isPossible({ admitted, expelled, validators }: StakeState, vote: SignerVote): boolean {
  const { candidate } = vote;
  const hasAllPower = validators.every(({ address }) => address === candidate);
  return isUseful(admitted, vote) && !expelled.includes(candidate) && !hasAllPower;
}

/** Returns the ballots after a block in which `voter` has cast this vote. */
export function withVote(state: StakeState, voter: Address, vote: SignerVote): readonly Ballot[] {
  const { candidate, authorize } = vote;
  const ballots = withBallot(state.ballots, { voter, candidate, authorize }, isPossible(state, vote));
  const own = ballots.filter((each) => each.voter === voter);
  return own.length > BALLOTS_PER_VOTER ? ballots.filter((each) => each !== own[0]) : ballots;
}

/**
 * Returns the first change for which validators with more than half of the power have voted. It looks at all ballots,
 * not only at the newest, because the departure of a validator can turn the remaining ballots into a majority.
 */
export function decidedChange(state: StakeState, ballots: readonly Ballot[]): SignerVote | undefined {
  const powers = new Map(state.validators.map(({ address, power }) => [address, power]));
  const total = totalPower(state.validators);
  const support = new Map<Address, number>();
  return ballots.find((ballot) => {
    const sum = (support.get(ballot.candidate) ?? 0) + (powers.get(ballot.voter) ?? 0);
    support.set(ballot.candidate, sum);
    return 2 * sum > total && isPossible(state, ballot);
  });
}

/**
 * Turns the stakes that a payload has changed into voting power. Accounts that are not admitted get none. A validator's
 * power stops growing at the point where the others would no longer form a quorum without it. So one deposit cannot
 * make the chain depend on one node (stake-R6).
 */
export function grantedPowers(
  validators: readonly Validator[],
  admitted: readonly Address[],
  stakes: readonly Validator[],
): readonly Validator[] {
  const powers = new Map(validators.map(({ address, power }) => [address, power]));
  const changes: Validator[] = [];
  for (const { address, power: stake } of stakes) {
    if (!admitted.includes(address)) continue;
    const before = powers.get(address) ?? 0;
    const others = [...powers.values()].reduce((sum, each) => sum + each, 0) - before;
    const power = Math.min(stake, Math.max(before, Math.ceil(others / 2) - 1));
    powers.set(address, power);
    changes.push({ address, power });
  }
  return changes;
}
