/** Real hashes and signatures (SHA-256 and Ed25519) that need no API of the browser or of Node.js. */

import type { Crypto, Signer } from "@quorate/blockchain";
import { utf8 } from "@quorate/kernel";
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, hexToBytes } from "@noble/hashes/utils.js";

export { sha256 };

export const crypto: Crypto = Object.freeze({
  hash: (bytes: Uint8Array) => bytesToHex(sha256(bytes)),
  verify(signer: string, hash: string, signature: string) {
    try {
      return ed25519.verify(hexToBytes(signature), hexToBytes(hash), hexToBytes(signer));
    } catch {
      return false;
    }
  },
});

/**
 * Returns a signer whose private key is derived from its name. Anyone can derive the same key, so it is only fit for an
 * example.
 */
export function signerNamed(name: string): Signer {
  const key = sha256(utf8(name));
  return Object.freeze({
    address: bytesToHex(ed25519.getPublicKey(key)),
    sign: (hash: string) => bytesToHex(ed25519.sign(hexToBytes(hash), key)),
  });
}
