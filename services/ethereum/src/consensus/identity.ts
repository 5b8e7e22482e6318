/** A validator's identity is an Ethereum account, so it receives its fees at the same address that signs its blocks. */

import { createHash } from "node:crypto";

import type { Crypto, Signer } from "@quorate/blockchain";
import { bytesToHex, hexToBytes, privateToAddress, publicToAddress } from "@ethereumjs/util";
import { secp256k1 } from "@noble/curves/secp256k1.js";

import { fastestRecovery } from "../execution/signatures.ts";
import type { Hex } from "../execution/transactions.ts";

const recover = fastestRecovery();
/** The numbers r and s, and the recovery bit. */
const SIGNATURE = /^0x[0-9a-f]{128}0[01]$/;
/** Anybody can turn a signature into a second one with the negated s. As in EIP-2, only the lower s is valid. */
const HIGHEST_S = secp256k1.Point.Fn.ORDER / 2n;

export const crypto: Crypto = Object.freeze({
  hash: (bytes: Uint8Array) => `0x${createHash("sha256").update(bytes).digest("hex")}`,
  verify: (signer: string, hash: string, signature: string) => {
    if (!SIGNATURE.test(signature) || BigInt(`0x${signature.slice(66, 130)}`) > HIGHEST_S) return false;
    const bytes = hexToBytes(signature as Hex);
    try {
      const v = BigInt(bytes[64]!);
      const key = recover(hexToBytes(hash as Hex), v, bytes.subarray(0, 32), bytes.subarray(32, 64));
      return bytesToHex(publicToAddress(key)) === signer;
    } catch {
      return false;
    }
  },
});

export function signerOf(key: Uint8Array): Signer {
  return Object.freeze({
    address: addressOf(key),
    sign: (hash: string) => {
      const options = { format: "recovered", prehash: false } as const;
      // The library puts the recovery bit first, but our signatures have it last.
      const signature = secp256k1.sign(hexToBytes(hash as Hex), key, options);
      return bytesToHex(Uint8Array.of(...signature.subarray(1), signature[0]!));
    },
  });
}

export function addressOf(key: Uint8Array): Hex {
  return bytesToHex(privateToAddress(key));
}

export function newKey(): Uint8Array {
  return secp256k1.utils.randomSecretKey();
}

/**
 * Derives a default signing key for an initial validator from a passphrase and the node's name. Each node can
 * thus compute the others' addresses. It also means that anyone with the passphrase can sign blocks.
 */
export function derivedKey(passphrase: string, node: string): Uint8Array {
  return createHash("sha256")
    .update(JSON.stringify(["validator", passphrase, node]))
    .digest();
}
