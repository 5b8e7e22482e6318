/**
 * Estimates the lowest gas limit with which a transaction succeeds.
 *
 * A contract may need a higher limit than the gas that it uses, because a nested call gets at most 63/64 of the
 * remaining gas. So this does a binary search between the gas used and the maximum, to within 1.5 %.
 */

import type { RunTxResult } from "@ethereumjs/vm";

export type Attempt = (gas: bigint) => Promise<RunTxResult>;

export type Estimate =
  | { readonly type: "gas"; readonly gas: bigint }
  /** The transaction fails even with the maximum gas limit. */
  | { readonly type: "failed"; readonly result: RunTxResult };

const TOLERANCE = 66n;
/** The free gas that a call which transfers ether gives to its recipient. */
const STIPEND = 2300n;

/**
 * Searches for the gas limit between `minimum` and `maximum`.
 * @param attempt - Runs the transaction with a given gas limit. It must not throw for a limit of `minimum`.
 */
export async function estimateGas(
  attempt: Attempt,
  minimum: bigint,
  maximum: bigint,
): Promise<Estimate> {
  const result = await attempt(maximum);
  if (result.execResult.exceptionError !== undefined) return { type: "failed", result };
  const used = result.totalGasSpent;
  let low = used - 1n;
  let high = maximum;
  // Start with a guess that suffices for most transactions. The guess adds the gas refund to the gas used, because the
  // refund is only paid after execution and the limit must cover the gas before it.
  const guess = ((used + result.gasRefund + STIPEND) * 64n) / 63n;
  const isPlain = result.execResult.executionGasUsed === 0n;
  const first = isPlain && result.gasRefund === 0n ? used : guess;
  if (first < high) {
    if (await succeeds(attempt, first, minimum)) high = first;
    else low = first;
  }
  while (high - low > 1n && (high - low) * TOLERANCE > high) {
    // Bias the search towards the lower end, where most results lie: try at most twice the lower bound.
    const middle = (low + high) / 2n;
    const gas = middle > low * 2n ? low * 2n : middle;
    if (await succeeds(attempt, gas, minimum)) high = gas;
    else low = gas;
  }
  return { type: "gas", gas: high };
}

async function succeeds(attempt: Attempt, gas: bigint, minimum: bigint): Promise<boolean> {
  if (gas < minimum) return false;
  const { execResult } = await attempt(gas);
  return execResult.exceptionError === undefined;
}
