/** What all tracers share. Their output formats match go-ethereum's, because that is what tools expect. */

import type { InterpreterStep } from "@ethereumjs/evm";
import type { RunTxResult } from "@ethereumjs/vm";

/** A tracer records one transaction. It starts recording as soon as it is created. */
export interface Tracer {
  /** Ends the recording. */
  readonly stop: () => void;
  /**
   * Returns the trace. Call it after `stop`, and before the state changes again.
   * @param gas - The transaction's gas limit.
   */
  readonly result: (run: RunTxResult, gas: bigint) => unknown;
}

/** Matches the names of the instructions that call or create a contract. */
export const SENDING: RegExp = /^(\w*CALL|CALLCODE|CREATE2?)$/;

/** Returns the gas that a call or create instruction forwards (EIP-150), not counting the stipend. */
export function forwardedGas({ opcode, stack, gasLeft }: InterpreterStep): bigint {
  const left = gasLeft - (opcode.dynamicFee ?? 0n);
  const most = left < 0n ? 0n : left - left / 64n;
  const wanted = opcode.name.startsWith("CREATE") ? most : (stack.at(-1) ?? 0n);
  return wanted < most ? wanted : most;
}
