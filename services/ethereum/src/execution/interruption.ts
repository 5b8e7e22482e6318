/**
 * A time limit inside precompiled contracts. They compute without a pause, for pairings some 10 ms for each 192 bytes of
 * input, so only the JavaScript engine can end them.
 */

import { createContext, Script } from "node:vm";

import type { VM } from "@ethereumjs/vm";

/** A shorter input takes little time, and a limit costs the start of a thread. */
const LONG_BYTES = 1024;

/** BLAKE2F (EIP-152) has a short input, which begins with the number of rounds. Each takes some 0.3 µs. */
const BLAKE2F = "9".padStart(40, "0");
const MANY_ROUNDS = 10_000;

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
      if (!isLong(address, input.data) || leftMs() === Infinity) return contract(input);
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

function isLong(address: string, data: Uint8Array): boolean {
  if (address !== BLAKE2F || data.length < 4) return data.length >= LONG_BYTES;
  return new DataView(data.buffer, data.byteOffset).getUint32(0) >= MANY_ROUNDS;
}
