/** Signatures and hashes for simulators: fast, deterministic, and forged by any node that wants to. */

import { fingerprint } from "@quorate/kernel";

import type { Address, Crypto, Signer } from "./crypto.ts";

export const fakeCrypto: Crypto = Object.freeze({
  hash: (bytes: Uint8Array) => fingerprint(bytes).toString(36),
  verify: (signer: Address, hash: string, signature: string) => signature === `${signer}:${hash}`,
});

/**
 * A signer for {@link fakeCrypto}. Any node can forge its signatures, so it is only for simulations.
 *
 * @example
 * fakeCrypto.verify("a", "hash", fakeSigner("a").sign("hash")); // true
 */
export function fakeSigner(address: Address): Signer {
  return Object.freeze({ address, sign: (hash: string) => `${address}:${hash}` });
}
