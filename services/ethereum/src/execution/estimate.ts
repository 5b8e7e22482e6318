/**
 * Estimates the lowest gas limit with which a transaction succeeds.
 *
 * A transaction may need a higher limit than the gas that it uses, because some gas must be there without being spent.
 * The first execution shows how large that _reserve_ can be at most, and a second one confirms the result. Only a
 * contract that demands more, by looking at its remaining gas, needs a binary search, which ends within 1.5 % of the
 * lowest limit.
 */

import type { EVMResult } from "@ethereumjs/evm";
import type { TypedTransaction } from "@ethereumjs/tx";
import { bigIntMax, bigIntMin } from "@ethereumjs/util";
import type { RunTxResult, VM } from "@ethereumjs/vm";

/** An execution with the most gas that the transaction may have. */
export interface Measured {
  readonly result: RunTxResult;
  readonly reserve: bigint;
}

/** The search ends when its range is below 1/66 of the upper bound, which is 1.5 %. */
const TOLERANCE_DIVISOR = 66n;
/**
 * The least reserve. SSTORE refuses to run on this much gas or less (EIP-2200). A call that transfers ether pays the
 * same amount in advance for its recipient, and gets back what that does not use.
 */
const STIPEND = 2300n;

/**
 * Executes a transaction with `run`, and computes its reserve. A call gets at most 63/64 of its caller's remaining gas
 * (EIP-150), so the caller needs the call's own reserve, and 1/63 of all the gas that the call needs.
 */
export async function measure({ evm }: VM, run: () => Promise<RunTxResult>): Promise<Measured> {
  /** The reserves of the calls that have not returned yet, beginning with the transaction's own. */
  const reserves: bigint[] = [];
  const onCall = (): void => void reserves.push(STIPEND);
  const onReturn = ({ execResult }: EVMResult): void => {
    if (reserves.length === 1) return;
    const [ofCall, ofCaller] = [reserves.pop()!, reserves.pop()!];
    const withheld = (execResult.executionGasUsed + ofCall) / 63n + 1n;
    reserves.push(bigIntMax(ofCaller, ofCall + withheld));
  };
  evm.events!.on("beforeMessage", onCall).on("afterMessage", onReturn);
  const result = await run().finally(() => evm.events!.off("beforeMessage", onCall).off("afterMessage", onReturn));
  return { result, reserve: reserves[0]! };
}

/**
 * Returns the gas limit for a transaction that has succeeded with `tx.gasLimit`.
 * @param succeeds - Executes the transaction with a lower limit.
 */
export async function estimateGas(
  tx: TypedTransaction,
  { result: { execResult }, reserve }: Measured,
  succeeds: (gas: bigint) => Promise<boolean>,
): Promise<bigint> {
  // Refunds are not subtracted, because they are paid only after the execution.
  const used = bigIntMax(tx.getIntrinsicGas() + execResult.executionGasUsed, tx.getMinimumGasLimit());
  if (execResult.executionGasUsed === 0n) return used;
  // A transaction that calls no other contract seldom needs its reserve, so its exact limit is worth a try.
  const guesses = reserve === STIPEND ? [used, used + reserve] : [used + reserve];
  let [low, high] = [used, tx.gasLimit];
  for (const guess of guesses.filter((gas) => gas < high)) {
    if (await succeeds(guess)) return guess;
    low = guess;
  }
  while ((high - low) * TOLERANCE_DIVISOR > high) {
    // Bias the search towards the lower end, where most results lie: try at most twice the lower bound.
    const gas = bigIntMin((low + high) / 2n, low * 2n);
    if (await succeeds(gas)) high = gas;
    else low = gas;
  }
  return high;
}
