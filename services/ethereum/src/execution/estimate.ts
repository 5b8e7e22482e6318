/**
 * Estimates the lowest gas limit with which a transaction succeeds.
 *
 * One execution is enough unless the transaction calls other contracts (see gas-need.ts). Then it may need a higher
 * limit than the gas that it uses, because a nested call gets at most 63/64 of the remaining gas. In that case this does
 * a binary search between the gas used and the maximum, to within 1.5 %.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { bigIntMax } from "@ethereumjs/util";
import type { RunTxResult } from "@ethereumjs/vm";

import { exactGas } from "./gas-need.ts";

export type Attempt = (gas: bigint) => Promise<RunTxResult>;

export type Estimate =
  | { readonly type: "gas"; readonly gas: bigint }
  /** The transaction fails even with the maximum gas limit. */
  | { readonly type: "failed"; readonly result: RunTxResult };

const TOLERANCE = 66n;
/** The free gas that a call which transfers ether gives to its recipient. */
const STIPEND = 2300n;

/**
 * Searches for the gas limit between the transaction's minimum and `maximum`.
 * @param attempt - Runs the transaction with a given gas limit. It must not throw for any limit in that range.
 */
export async function estimateGas(attempt: Attempt, tx: TypedTransaction, maximum: bigint): Promise<Estimate> {
  const result = await attempt(maximum);
  if (result.execResult.exceptionError !== undefined) return { type: "failed", result };
  const minimum = tx.getMinimumGasLimit();
  const exact = exactGas(result, maximum, tx.getIntrinsicGas());
  if (exact !== undefined) return { type: "gas", gas: bigIntMax(exact, minimum) };
  const used = result.totalGasSpent;
  let low = used - 1n;
  let high = maximum;
  // Start with a guess that suffices for most transactions. The guess adds the gas refund to the gas used, because the
  // refund is only paid after execution and the limit must cover the gas before it.
  const guess = ((used + result.gasRefund + STIPEND) * 64n) / 63n;
  if (guess < high) {
    if (await succeeds(attempt, guess, minimum)) high = guess;
    else low = guess;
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
