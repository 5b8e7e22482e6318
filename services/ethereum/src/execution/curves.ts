/**
 * Runs the precompiled contracts for the curves BN254 and BLS12-381 in WebAssembly, which is up to five times as fast
 * as the library's JavaScript.
 *
 * All machines of a thread share one instance of each module, so nothing may leave it damaged: a later block would get
 * a wrong result. A time limit that strikes inside a module would do so, and so does an input that overflows its stack.
 * Long inputs, which are the only ones that are interrupted, therefore stay with JavaScript.
 */

import type { VM } from "@ethereumjs/vm";

import type { BackEnds } from "./curve-modules.ts";

/** The longest input of a pairing or a sum of products that WebAssembly gets. It takes about 0.1 s. */
const WASM_BYTES = 4096;
/** BN254's addition and multiplication, which read only the beginning of their input. */
const FIXED_SIZE: ReadonlySet<number> = new Set([0x06, 0x07]);
const VARIABLE_SIZE: ReadonlySet<number> = new Set([0x08, 0x0b, 0x0c, 0x0d, 0x0e, 0x0f, 0x10, 0x11]);

let backEnds: Promise<BackEnds> | undefined;

/** Whether a call of the precompiled contract at this address, in hex without `0x`, runs in WebAssembly. */
export function isFast(address: string, data: Uint8Array): boolean {
  const number = Number.parseInt(address, 16);
  return FIXED_SIZE.has(number) || (VARIABLE_SIZE.has(number) && data.length <= WASM_BYTES);
}

/**
 * Wraps a VM's precompiled contracts. The library's own options cannot choose by input, and would have to load the
 * modules at every start, although most chains never call these contracts.
 */
export function speedUpCurves({ evm }: VM): void {
  for (const [address, contract] of evm.precompiles) {
    evm.precompiles.set(address, (input) => {
      if (!isFast(address, input.data)) return contract(input);
      backEnds ??= import("./curve-modules.ts").then(({ loadBackEnds }) => loadBackEnds());
      // The cast is safe because these contracts read nothing else from the EVM.
      return backEnds.then((fast) => contract({ ...input, _EVM: fast as unknown as typeof evm }));
    });
  }
}
