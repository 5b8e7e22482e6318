/**
 * A time limit inside precompiled contracts. They compute without a pause, for pairings some 10 ms for each 192 bytes of
 * input, so only the JavaScript engine can end them.
 */

import { createContext, Script } from "node:vm";

import type { VM } from "@ethereumjs/vm";

/** A shorter input takes little time, and a limit costs the start of a thread. */
const LONG_BYTES = 1024;

const CALL = new Script("run()");
let context: { run?: () => unknown } | undefined;

/**
 * @param leftMs - Returns the time that the current execution may still take.
 * @param timeout - Creates the error that ends it.
 */
export function interruptPrecompiles(
  { evm }: VM,
  leftMs: () => number,
  timeout: () => Error,
): void {
  for (const [address, contract] of evm.precompiles) {
    evm.precompiles.set(address, (input) => {
      if (input.data.length < LONG_BYTES || leftMs() === Infinity) return contract(input);
      context ??= createContext({});
      context.run = () => contract(input);
      try {
        const options = { timeout: Math.max(1, Math.ceil(leftMs())) };
        return CALL.runInContext(context, options) as ReturnType<typeof contract>;
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        throw code === "ERR_SCRIPT_EXECUTION_TIMEOUT" ? timeout() : error;
      } finally {
        delete context.run;
      }
    });
  }
}
