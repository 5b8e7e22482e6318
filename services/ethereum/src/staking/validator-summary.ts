/** Summarizes a chain's validators for operators. */

import type { Validator } from "@quorate/blockchain";

import type { StateView } from "../execution/state-view.ts";
import { stakesIn } from "./contract.ts";

export interface ValidatorSummary extends Validator {
  /** The validator's stake in wei. Only proof of stake has stakes. */
  readonly stake?: string;
  /**
   * A `jailed` validator lost its voting power after a long absence. An `exited` one left by its own decision. An
   * `expelled` one voted twice, and lost its stake.
   */
  readonly status?: "active" | "jailed" | "exited" | "expelled";
  /**
   * For a validator that has exited, the block height from which it can withdraw its stake. It is 0 for other
   * validators.
   */
  readonly releasedAt?: number;
}

/** Lists all validators of a proof-of-stake chain, including those without voting power. */
export async function summariesOf(
  validators: readonly Validator[],
  expelled: readonly string[],
  state: StateView,
): Promise<readonly ValidatorSummary[]> {
  const powers = new Map(validators.map(({ address, power }) => [address, power]));
  const holders = (await stakesIn(state)).map(
    ({ address, amount, releasedAt }): ValidatorSummary => {
      const power = powers.get(address) ?? 0;
      return {
        address,
        power,
        stake: amount.toString(),
        status: statusOf(power, releasedAt),
        releasedAt: Number(releasedAt),
      };
    },
  );
  const gone = expelled.map((address) => {
    return { address, power: 0, stake: "0", status: "expelled", releasedAt: 0 } as const;
  });
  return [...holders, ...gone];
}

function statusOf(power: number, releasedAt: bigint): "active" | "jailed" | "exited" {
  if (releasedAt > 0n) return "exited";
  return power > 0 ? "active" : "jailed";
}
