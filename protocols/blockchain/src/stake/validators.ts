/** Validators with their voting power, and the order in which they propose. */

import type { Validator } from "../seals.ts";
import type { Address } from "../crypto.ts";

/** A validator, with the chain's bookkeeping for proposer rotation and downtime. */
export interface Seat extends Validator {
  /** The validator with the highest priority proposes next. */
  readonly priority: number;
  /** How many blocks in a row were committed without this validator's vote. */
  readonly missed: number;
}

/**
 * A new validator's proposer priority starts this many eighths of the total voting power below zero. Starting low means
 * that nobody gets to propose sooner by leaving and rejoining.
 */
const NEWCOMER_EIGHTHS = 9;

/** Selects some of the validators. */
type Members = (validator: Validator) => boolean;

export function totalPower(validators: readonly Validator[]): number {
  return validators.reduce((sum, { power }) => sum + power, 0);
}

/**
 * Whether the selected validators have more than two thirds of the power. Any two such quorums have a correct validator
 * in common.
 */
export function isQuorum(validators: readonly Validator[], members: Members): boolean {
  return 3 * totalPower(validators.filter(members)) > 2 * totalPower(validators);
}

/** Whether at least one of these validators is correct, if faulty ones have less than a third of the power. */
export function hasCorrect(validators: readonly Validator[], members: Members): boolean {
  return 3 * totalPower(validators.filter(members)) >= totalPower(validators);
}

/**
 * Picks the next proposer by weighted round robin, as in CometBFT. Every validator's priority grows by its power. The
 * one with the highest priority proposes, and its priority drops by the total power. So each validator proposes in
 * proportion to its power.
 */
export function rotate(seats: readonly Seat[]): { proposer: Address; seats: readonly Seat[] } {
  const total = totalPower(seats);
  const centred = centre(rescale(seats, 2 * total));
  const raised = centred.map((seat) => withPriority(seat, seat.priority + seat.power));
  const { address: proposer } = first(raised);
  const paid = raised.map((seat) => {
    return seat.address === proposer ? withPriority(seat, seat.priority - total) : seat;
  });
  return { proposer, seats: paid };
}

/**
 * The proposer order starts over after this many rounds. This bounds the work of finding the proposer of a very high
 * round.
 */
const ROUNDS = 1_000;

/** Returns the proposer of a round. Each further round of a height advances the rotation by one. */
export function proposerOf(seats: readonly Seat[], round: number): Address {
  let turn = rotate(seats);
  for (let i = 0; i < round % ROUNDS; i++) turn = rotate(turn.seats);
  return turn.proposer;
}

/** Returns the validator with the highest priority. On a tie, the lowest address wins. */
function first(seats: readonly Seat[]): Seat {
  return seats.reduce((best, seat) => (seat.priority > best.priority ? seat : best));
}

/** Scales all proposer priorities down if the highest and the lowest are more than `limit` apart. */
function rescale(seats: readonly Seat[], limit: number): readonly Seat[] {
  const priorities = seats.map(({ priority }) => priority);
  const ratio = Math.ceil((Math.max(...priorities) - Math.min(...priorities)) / limit);
  if (ratio <= 1) return seats;
  return seats.map((seat) => withPriority(seat, Math.trunc(seat.priority / ratio)));
}

/** Shifts all priorities so that their sum stays near 0. */
function centre(seats: readonly Seat[]): readonly Seat[] {
  const sum = seats.reduce((total, { priority }) => total + priority, 0);
  const mean = Math.floor(sum / seats.length);
  return seats.map((seat) => withPriority(seat, seat.priority - mean));
}

function withPriority({ address, power, missed }: Seat, priority: number): Seat {
  return { address, power, priority, missed };
}

/** Applies changes of voting power; a power of 0 removes a validator. The result is sorted by address. */
export function updated(seats: readonly Seat[], updates: readonly Validator[]): readonly Seat[] {
  const changed = new Map(updates.map(({ address, power }) => [address, power]));
  const kept = seats.map(({ address, power, priority, missed }): Seat => {
    return { address, power: changed.get(address) ?? power, priority, missed };
  });
  for (const { address } of seats) changed.delete(address);
  const added = Array.from(changed, ([address, power]) => ({ address, power }));
  const total = totalPower(kept) + totalPower(added);
  const priority = -Math.trunc((NEWCOMER_EIGHTHS * total) / 8);
  const newcomers = added.map(({ address, power }) => ({ address, power, priority, missed: 0 }));
  const all = [...kept, ...newcomers];
  return all.filter(({ power }) => power > 0).toSorted((a, b) => (a.address < b.address ? -1 : 1));
}
