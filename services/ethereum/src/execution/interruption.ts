/**
 * Enforces the time limit inside precompiled contracts. They compute without yielding (a pairing takes about 10 ms per
 * 192 bytes of input), so only the JavaScript engine's script timeout can stop them.
 */

import { createContext, Script } from "node:vm";

import type { VM } from "@ethereumjs/vm";

import { isFast } from "./curves.ts";
import type { Stopwatch } from "./stopwatch.ts";

/**
 * The time limit for precompiled contracts is enforced only on inputs of at least this size. Shorter inputs finish
 * quickly, and enforcing the limit means starting a thread.
 */
const LONG_BYTES = 1024;

/**
 * The address of BLAKE2F (EIP-152), which can be slow despite its short input. The input begins with the number of
 * rounds, and each round takes about 0.3 µs.
 */
const BLAKE2F = "9".padStart(40, "0");
const MANY_ROUNDS = 10_000;

const CALL = new Script("run()");
let context: { run?: () => unknown } | undefined;

/** Wraps a VM's precompiled contracts so that they throw `ExecutionTimeout` when the stopwatch reaches its limit. */
export function interruptPrecompiles({ evm }: VM, stopwatch: Stopwatch): void {
  for (const [address, contract] of evm.precompiles) {
    evm.precompiles.set(address, (input) => {
      const isLimited = stopwatch.limitMs < Infinity && isLong(address, input.data);
      return isLimited ? interruptible(() => contract(input), stopwatch) : contract(input);
    });
  }
}

/**
 * The script timeout goes by the wall clock, so it also strikes if the process was paused or had to share its core. In
 * that case the stopwatch has time left. The attempt then does not count, and `run` starts again with twice the
 * timeout.
 */
function interruptible<T>(run: () => T, stopwatch: Stopwatch): T {
  const spentMs = stopwatch.read();
  // Add a quarter, because even on an idle machine the processor time stays a little behind the wall clock.
  for (let timeout = Math.max(1, Math.ceil(1.25 * (stopwatch.limitMs - spentMs))); ; timeout *= 2) {
    context ??= createContext({});
    context.run = run;
    try {
      // The cast is safe because the script returns the result of `run`.
      return CALL.runInContext(context, { timeout }) as T;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
    } finally {
      delete context.run;
      stopwatch.throwIfLate();
    }
    stopwatch.set(spentMs);
  }
}

function isLong(address: string, data: Uint8Array): boolean {
  if (isFast(address, data)) return false;
  if (address !== BLAKE2F || data.length < 4) return data.length >= LONG_BYTES;
  return new DataView(data.buffer, data.byteOffset).getUint32(0) >= MANY_ROUNDS;
}
