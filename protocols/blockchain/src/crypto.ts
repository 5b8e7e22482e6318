/** Hashes and signatures, which the host provides. */

/** The hash of a block header, in the format that {@link Crypto.hash} returns. */
export type Hash = string;

/** The public identity of a signer, in the format that {@link Crypto.verify} expects. */
export type Address = string;

export type Signature = string;

/**
 * The most characters in a hash, an address or a signature. Nodes keep these for others, so they refuse longer ones.
 */
export const LONGEST_TEXT = 256;

/**
 * Hashing and signature verification, as pure functions. Production uses real cryptography, and simulators use a fast
 * fake. The object must be frozen. Hashes, addresses and signatures are ASCII texts of at most 256 characters.
 */
export interface Crypto {
  hash(bytes: Uint8Array): Hash;
  /** Returns false for a malformed address or signature, and never throws. */
  verify(signer: Address, hash: Hash, signature: Signature): boolean;
}

/** A private key. `sign` is deterministic (RFC 6979, Ed25519). The object must be frozen. */
export interface Signer {
  readonly address: Address;
  sign(hash: Hash): Signature;
}
