/** What the tracers have in common. Their formats are those of go-ethereum, which tools read. */

import type { InterpreterStep } from "@ethereumjs/evm";
import type { RunTxResult } from "@ethereumjs/vm";

/** Records one transaction, from its creation on. */
export interface Tracer {
  /** Ends the recording. */
  readonly stop: () => void;
  /** The trace, after `stop` and before the state changes again. @param gas - The limit of the transaction. */
  readonly result: (run: RunTxResult, gas: bigint) => unknown;
}

/** The names of the instructions that send a message. */
export const SENDING: RegExp = /^(\w*CALL|CALLCODE|CREATE2?)$/;

/** The gas that such an instruction passes on (EIP-150), without the stipend. */
export function forwardedGas({ opcode, stack, gasLeft }: InterpreterStep): bigint {
  const left = gasLeft - (opcode.dynamicFee ?? 0n);
  const most = left < 0n ? 0n : left - left / 64n;
  const wanted = opcode.name.startsWith("CREATE") ? most : (stack.at(-1) ?? 0n);
  return wanted < most ? wanted : most;
}
