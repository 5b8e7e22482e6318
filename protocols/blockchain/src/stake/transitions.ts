/**
 * Changes that the operators of all nodes have agreed on outside the chain, and that apply from a given height. They
 * are the only way to replace validators once too many keys are lost for a vote.
 */

import { checkOptionNames, type OptionNames } from "@quorate/kernel";

import { checkNumbers } from "../config.ts";
import type { Address, Hash } from "../crypto.ts";
import { equalPower } from "../rules.ts";
import type { StakeState } from "../state.ts";
import { withUpdates } from "./validators.ts";

export interface Transition {
  /** The first block to which the change applies. */
  readonly height: number;
  /** The validators that decide on that block, in place of those before. Open votes on validators are discarded. */
  readonly validators?: readonly Address[];
  /**
   * Names a restart from a backup, which undoes the final blocks from this height on. No earlier restart may have had
   * this name. Signatures for those heights cover it, so the undone blocks and their votes are worthless afterwards.
   */
  readonly restart?: string;
  /** Replace the settings with these names. */
  readonly periodMs?: number;
  readonly emptyPeriodMs?: number;
  readonly proposeMs?: number;
}

const FIELDS: OptionNames<Transition> = {
  height: true,
  validators: true,
  restart: true,
  periodMs: true,
  emptyPeriodMs: true,
  proposeMs: true,
};

/** @throws TypeError or RangeError if no chain can have these transitions. */
export function checkTransitions(transitions: readonly Transition[], hasStakes: boolean): void {
  for (const [i, transition] of transitions.entries()) {
    checkOptionNames(transition, FIELDS);
    checkNumbers(transition);
    const { height, validators } = transition;
    if (!(height > (transitions[i - 1]?.height ?? 0))) {
      throw new RangeError("the heights of blockchain.transitions must increase");
    }
    if (validators !== undefined && (hasStakes || validators.length === 0)) {
      throw new RangeError("a transition can name validators only with hasStakes: false, and must name at least one");
    }
  }
}

/**
 * Returns the state that governs the block after `state` (stake-R8). A transition is applied here, and not to the
 * stored state after the block before, because a chain that has stopped has stored that state before anybody wrote the
 * transition.
 */
export function withTransition(transitions: readonly Transition[], state: StakeState): StakeState {
  const named = transitions.find(({ height }) => height === state.height + 1)?.validators;
  if (named === undefined) return state;
  const validators = withUpdates([], equalPower(named));
  return { ...state, validators, admitted: validators.map(({ address }) => address), ballots: [] };
}

/** Returns the latest value that a transition has given to a period or a timeout, for the block of this height. */
export function timingAt(
  transitions: readonly Transition[],
  height: number,
  name: "periodMs" | "emptyPeriodMs" | "proposeMs",
): number | undefined {
  return transitions.findLast((each) => each.height <= height && each[name] !== undefined)?.[name];
}

/**
 * Returns the name of the chain that the signatures for a height cover (stake-R9).
 * @param genesis - The genesis block's hash, which is that name until the first restart.
 */
export function chainNameAt(transitions: readonly Transition[], genesis: Hash, height: number): string {
  // All restarts count. Otherwise a later entry would bring its old name back after a restore from an earlier backup.
  const restarts = transitions.filter((each) => each.height <= height && each.restart !== undefined);
  return [genesis, ...restarts.flatMap((each) => [each.height, each.restart])].join("/");
}
