/**
 * Recovers public keys from signatures, which is the bottleneck for simple transfers. It uses the native code in the
 * optional `secp256k1` package, or else the slower JavaScript of `@noble/curves`.
 */

import { createRequire } from "node:module";

import { bytesToBigInt, calculateSigRecovery, ecrecover, setLengthLeft } from "@ethereumjs/util";
import { packageFault } from "@quorate/net/optional-packages";

export type Recover = typeof ecrecover;

interface Native {
  ecdsaRecover(signature: Uint8Array, recovery: number, hash: Uint8Array, compressed: boolean): Uint8Array;
}

/** Returns the native implementation, or EthereumJS's own if there is no native build for this platform. */
export function fastestRecovery(): Recover {
  const native = loadNative();
  return native === undefined ? ecrecover : nativeRecovery(native);
}

/** Whether the optional `secp256k1` package is installed in a version that works, and has a build for this platform. */
export function hasNativeRecovery(): boolean {
  return loadNative() !== undefined;
}

function loadNative(): Native | undefined {
  // The bindings of other major versions have other functions.
  if (packageFault(["secp256k1"]) !== undefined) return undefined;
  try {
    // Load the bindings directly, because the package's main module would fall back to a slow JavaScript
    // implementation.
    return createRequire(import.meta.url)("secp256k1/bindings.js") as Native;
  } catch {
    return undefined;
  }
}

/**
 * Wraps the native code so that it accepts and rejects exactly the same signatures as EthereumJS, because all nodes
 * must agree on every signature.
 */
function nativeRecovery(native: Native): Recover {
  return (hash, v, r, s, chainId) => {
    const recovery = calculateSigRecovery(v, chainId);
    if (recovery !== 0n && recovery !== 1n) throw new Error("Invalid signature v value");
    const signature = new Uint8Array(64);
    signature.set(setLengthLeft(r, 32), 0);
    signature.set(setLengthLeft(s, 32), 32);
    if (bytesToBigInt(r) === 0n || bytesToBigInt(s) === 0n) throw new Error("Invalid signature");
    return native.ecdsaRecover(signature, Number(recovery), hash, false).slice(1);
  };
}
