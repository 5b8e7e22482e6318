/** Real hashes and signatures for the blockchains. They are in JavaScript, so that they also work in browsers. */

import type { Crypto, Signer } from "./crypto.ts";
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, hexToBytes, utf8ToBytes } from "@noble/hashes/utils.js";

const KEY_BYTES = 32;
// Only lower case is valid, so that a key and a signature each have one spelling.
const ADDRESS = /^[\da-f]{64}$/;
const SIGNATURE = /^[\da-f]{128}$/;

/** SHA-256 hashes and Ed25519 signatures (RFC 8032), all in hexadecimal. An address is a public key. */
export const ed25519Crypto: Crypto = /* @__PURE__ */ Object.freeze({
  hash: (bytes: Uint8Array) => bytesToHex(sha256(bytes)),
  verify(signer: string, hash: string, signature: string) {
    if (!ADDRESS.test(signer) || !SIGNATURE.test(signature)) return false;
    // The library's default rules would also accept the few public keys for which anybody can sign.
    return ed25519.verify(hexToBytes(signature), utf8ToBytes(hash), hexToBytes(signer), { zip215: false });
  },
});

/**
 * Returns a signer for {@link ed25519Crypto}. Its `address` is the public key, which you list in the genesis block.
 * @param secretKey - 32 random bytes. Keep them secret, and use them for only one member of one chain.
 * @throws TypeError if the key is not 32 bytes.
 * @example
 * const signer = ed25519Signer(crypto.getRandomValues(new Uint8Array(32)));
 */
export function ed25519Signer(secretKey: Uint8Array): Signer {
  if (!ArrayBuffer.isView(secretKey) || secretKey.byteLength !== KEY_BYTES) {
    throw new TypeError(`the secret key must be a Uint8Array of ${KEY_BYTES} bytes`);
  }
  // Copy the key, because the caller may wipe its own.
  const key = Uint8Array.from(secretKey);
  return Object.freeze({
    address: bytesToHex(ed25519.getPublicKey(key)),
    sign: (hash: string) => bytesToHex(ed25519.sign(utf8ToBytes(hash), key)),
  });
}
