/** Validators with their voting power, and the order in which they propose. */

import type { Validator } from "../seals.ts";
import type { Address } from "../crypto.ts";

/** A validator, with the chain's bookkeeping for proposer rotation and downtime. */
export interface ActiveValidator extends Validator {
  /** The validator with the highest priority proposes next. */
  readonly priority: number;
  /** How many blocks in a row were committed without this validator's vote. */
  readonly missed: number;
}

/**
 * A new validator's proposer priority starts this many eighths of the total voting power below zero. Starting low means
 * that nobody gets to propose sooner by leaving and rejoining.
 */
const JOINING_PENALTY_EIGHTHS = 9;

type ValidatorSet = readonly ActiveValidator[];

/** Selects some of the validators. */
type ValidatorFilter = (validator: Validator) => boolean;

export function totalPower(validators: readonly Validator[]): number {
  return validators.reduce((sum, { power }) => sum + power, 0);
}

/**
 * Whether the selected validators have more than two thirds of the power. Any two such quorums have a correct validator
 * in common.
 */
export function isQuorum(validators: readonly Validator[], isIncluded: ValidatorFilter): boolean {
  return 3 * totalPower(validators.filter(isIncluded)) > 2 * totalPower(validators);
}

/** Whether at least one of these validators is correct, if faulty ones have less than a third of the power. */
export function hasCorrect(validators: readonly Validator[], isIncluded: ValidatorFilter): boolean {
  return 3 * totalPower(validators.filter(isIncluded)) >= totalPower(validators);
}

/**
 * Picks the next proposer by weighted round robin, as in CometBFT. Every validator's priority grows by its power. The
 * one with the highest priority proposes, and its priority drops by the total power. So each validator proposes in
 * proportion to its power.
 */
export function rotate(validators: ValidatorSet): { proposer: Address; validators: ValidatorSet } {
  const total = totalPower(validators);
  const centred = centre(rescale(validators, 2 * total));
  const raised = centred.map((each) => withPriority(each, each.priority + each.power));
  const { address: proposer } = highestPriority(raised);
  const paid = raised.map((each) => (each.address === proposer ? withPriority(each, each.priority - total) : each));
  return { proposer, validators: paid };
}

/**
 * The proposer order starts over after this many rounds. This bounds the work of finding the proposer of a very high
 * round.
 */
const ROUNDS = 1_000;

/** Returns the proposer of a round. Each further round of a height advances the rotation by one. */
export function proposerOf(validators: ValidatorSet, round: number): Address {
  let turn = rotate(validators);
  for (let i = 0; i < round % ROUNDS; i++) turn = rotate(turn.validators);
  return turn.proposer;
}

/** Returns the validator with the highest priority. On a tie, the lowest address wins. */
function highestPriority(validators: ValidatorSet): ActiveValidator {
  return validators.reduce((best, each) => (each.priority > best.priority ? each : best));
}

/** Scales all proposer priorities down if the highest and the lowest are more than `limit` apart. */
function rescale(validators: ValidatorSet, limit: number): ValidatorSet {
  const priorities = validators.map(({ priority }) => priority);
  const ratio = Math.ceil((Math.max(...priorities) - Math.min(...priorities)) / limit);
  if (ratio <= 1) return validators;
  return validators.map((each) => withPriority(each, Math.trunc(each.priority / ratio)));
}

/** Shifts all priorities so that their sum stays near 0. */
function centre(validators: ValidatorSet): ValidatorSet {
  const sum = validators.reduce((total, { priority }) => total + priority, 0);
  const mean = Math.floor(sum / validators.length);
  return validators.map((each) => withPriority(each, each.priority - mean));
}

function withPriority({ address, power, missed }: ActiveValidator, priority: number): ActiveValidator {
  return { address, power, priority, missed };
}

/** Applies changes of voting power; a power of 0 removes a validator. The result is sorted by address. */
export function withUpdates(validators: ValidatorSet, updates: readonly Validator[]): ValidatorSet {
  const changed = new Map(updates.map(({ address, power }) => [address, power]));
  const kept = validators.map(({ address, power, priority, missed }): ActiveValidator => {
    return { address, power: changed.get(address) ?? power, priority, missed };
  });
  for (const { address } of validators) changed.delete(address);
  const added = Array.from(changed, ([address, power]) => ({ address, power }));
  const total = totalPower(kept) + totalPower(added);
  const priority = -Math.trunc((JOINING_PENALTY_EIGHTHS * total) / 8);
  const joining = added.map(({ address, power }) => ({ address, power, priority, missed: 0 }));
  const all = [...kept, ...joining];
  return all.filter(({ power }) => power > 0).toSorted((a, b) => (a.address < b.address ? -1 : 1));
}
