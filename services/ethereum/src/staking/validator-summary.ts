/** Summarizes a chain's validators for operators. */

import type { StakeState, Validator } from "@quorate/blockchain";

import type { StateView } from "../execution/state-view.ts";
import type { Hex } from "../execution/transactions.ts";
import { type Stake, stakeIn, stakesIn } from "./contract.ts";

type Status = "candidate" | "admitted" | "active" | "jailed" | "exited" | "expelled";

export interface ValidatorSummary extends Validator {
  /** The validator's stake in wei. Only proof of stake has stakes. */
  readonly stake?: string;
  /**
   * - `candidate`: it has a stake, but the validators have not admitted it or have voted it out.
   * - `admitted`: the validators have admitted it, but it has no stake yet.
   * - `jailed`: it has no voting power, usually after a long absence. It regains the power when its node runs.
   * - `exited`: it left by its own decision.
   * - `expelled`: it voted twice, and lost its stake.
   */
  readonly status?: Status;
  /**
   * For a validator that has exited, the Unix time in seconds from which it can withdraw its stake. It is 0 for other
   * validators.
   */
  readonly releasedAt?: number;
}

/** Lists all validators of a proof-of-stake chain, including those without voting power. */
export async function summariesOf(
  { validators, admitted, expelled }: StakeState,
  state: StateView,
): Promise<readonly ValidatorSummary[]> {
  const powers = new Map(validators.map(({ address, power }) => [address, power]));
  const stakes = new Map((await stakesIn(state)).map((stake) => [stake.address as string, stake]));
  for (const address of admitted) {
    // A faulty majority could admit any text, but only an address can have a stake.
    if (isAddress(address) && !stakes.has(address)) stakes.set(address, await stakeIn(state, address));
  }
  const holders = Array.from(stakes.values(), (stake): ValidatorSummary => {
    const { address, amount, releasedAt } = stake;
    const power = powers.get(address) ?? 0;
    const status = statusOf(stake, power, admitted.includes(address));
    return { address, power, stake: amount.toString(), status, releasedAt: Number(releasedAt) };
  });
  const gone = expelled.map((address) => {
    return { address, power: 0, stake: "0", status: "expelled", releasedAt: 0 } as const;
  });
  return [...holders, ...gone];
}

function statusOf({ amount, releasedAt }: Stake, power: number, isAdmitted: boolean): Status {
  if (releasedAt > 0n) return "exited";
  if (!isAdmitted) return "candidate";
  if (amount === 0n) return "admitted";
  return power > 0 ? "active" : "jailed";
}

function isAddress(text: string): text is Hex {
  return /^0x[0-9a-f]{40}$/.test(text);
}
