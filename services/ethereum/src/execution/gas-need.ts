/**
 * Finds a transaction's exact gas limit from a single execution, where that is possible.
 *
 * Most transactions run the same way under any limit that suffices. A limit changes the course of an execution only if
 * the code reads the remaining gas, passes gas to another contract, or reads a balance (from which the sender has
 * prepaid its gas). Without these instructions, a transaction needs the gas that it uses before refunds, and
 * enough to satisfy SSTORE, which refuses to run on 2,300 gas or less (EIP-2200).
 */

import type { Common } from "@ethereumjs/common";
import { getOpcodesForHF } from "@ethereumjs/evm";
import type { RunTxResult } from "@ethereumjs/vm";

type Instructions = ReturnType<typeof getOpcodesForHF>["opcodeMap"];
type Instruction = Instructions[number];
type Frame = Parameters<Instruction["opHandler"]>[0];

const DEPENDS_ON_LIMIT = new Set([
  "GAS",
  "BALANCE",
  "SELFBALANCE",
  "CALL",
  "CALLCODE",
  "DELEGATECALL",
  "STATICCALL",
  "CREATE",
  "CREATE2",
  "SELFDESTRUCT",
]);

/** The least gas with which SSTORE runs. */
const LEAST_FOR_STORE = 2301n;

/** The call frames that have executed an instruction from `DEPENDS_ON_LIMIT`. */
const dependent = new WeakSet<Frame["interpreter"]>();
/** The gas that each call frame had left before its last SSTORE. */
const leftAtStore = new WeakMap<Frame["interpreter"], bigint>();

/**
 * Returns EthereumJS's instructions by opcode. SSTORE and those in `DEPENDS_ON_LIMIT` are wrapped, so that they record
 * what {@link exactGas} needs to know.
 */
export function watchedInstructions(rules: Common): Instructions {
  return getOpcodesForHF(rules).opcodeMap.map((entry) => {
    const { opcodeInfo, opHandler, gasHandler } = entry;
    if (opcodeInfo.name === "SSTORE") {
      const watched: Instruction["gasHandler"] = async (frame, gas, common) => {
        leftAtStore.set(frame.interpreter, frame.gasLeft);
        return gasHandler(frame, gas, common);
      };
      return { opcodeInfo, opHandler, gasHandler: watched };
    }
    if (!DEPENDS_ON_LIMIT.has(opcodeInfo.name)) return entry;
    const watched: Instruction["opHandler"] = (frame, common) => {
      dependent.add(frame.interpreter);
      return opHandler(frame, common);
    };
    return { opcodeInfo, opHandler: watched, gasHandler };
  });
}

/**
 * Returns the lowest gas limit with which a transaction succeeds, or undefined if only a search can find it.
 * @param result - A successful execution with the gas limit `limit`.
 * @param intrinsic - The gas that the transaction pays before its execution begins.
 */
export function exactGas({ execResult }: RunTxResult, limit: bigint, intrinsic: bigint): bigint | undefined {
  const used = intrinsic + execResult.executionGasUsed;
  // There is no call frame if the recipient has no code, or is a precompiled contract.
  const frame = execResult.runState?.interpreter;
  if (frame === undefined) return used;
  if (dependent.has(frame)) return undefined;
  const left = leftAtStore.get(frame);
  if (left === undefined) return used;
  const forStore = limit - left + LEAST_FOR_STORE;
  return forStore > used ? forStore : used;
}
