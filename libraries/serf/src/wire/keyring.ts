/**
 * The keyring of a cluster, and AES-GCM as memberlist uses it.
 *
 * Messages are encrypted with the primary key and decrypted with any key of the
 * ring. So a cluster can change its key member by member: install a key
 * everywhere, use it, remove the old one.
 *
 * Format: version (1 byte), nonce (12), ciphertext, tag (16). Version 0 pads the
 * plaintext as in PKCS #7; it is read, never written.
 */

import { createCipheriv, createDecipheriv, randomFillSync } from "node:crypto";

const VERSION_PADDED = 0;
const VERSION = 1;
const NONCE = 12;
const TAG = 16;
/** Bytes that encryption adds. */
export const ENCRYPTION_OVERHEAD: number = 1 + NONCE + TAG;

const CIPHERS = { 16: "aes-128-gcm", 24: "aes-192-gcm", 32: "aes-256-gcm" } as const;
type KeyLength = keyof typeof CIPHERS;

/** Nonces are generated in batches: a system call for each would cost more than the cipher. */
const POOL_NONCES = 256;

/**
 * Thrown when a key cannot be installed, used or removed. The messages have Serf's wording, because members report them
 * to the operator.
 */
export class KeyringError extends Error {
  override readonly name = "KeyringError";
}

export class Keyring {
  private keys: Uint8Array[];
  private readonly pool = new Uint8Array(NONCE * POOL_NONCES);
  private used = POOL_NONCES;

  /**
   * Creates a keyring.
   * @param keys - At least one key, the primary key first.
   * @throws KeyringError if there is no key, or a key does not have 16, 24 or 32 bytes.
   */
  constructor(keys: readonly Uint8Array[]) {
    if (keys.length === 0) throw new KeyringError("Keyring contains no keys");
    this.keys = [];
    for (const key of keys) this.install(key);
  }

  /** Returns all keys, the primary key first. */
  list(): readonly Uint8Array[] {
    return this.keys;
  }

  get primary(): Uint8Array {
    return this.keys[0]!;
  }

  /** Adds a key for decryption, unless it is in the ring. @throws KeyringError */
  install(key: Uint8Array): void {
    if (!isKeyLength(key.length)) throw new KeyringError("key size must be 16, 24 or 32 bytes");
    if (!this.keys.some((each) => equal(each, key))) this.keys = [...this.keys, key.slice()];
  }

  /** Makes a key the primary one. @throws KeyringError if it is not in the ring. */
  use(key: Uint8Array): void {
    const found = this.keys.find((each) => equal(each, key));
    if (found === undefined) throw new KeyringError("Requested key is not in the keyring");
    this.keys = [found, ...this.keys.filter((each) => each !== found)];
  }

  /** Removes a key if it is in the ring. @throws KeyringError for the primary key. */
  remove(key: Uint8Array): void {
    if (equal(this.primary, key)) throw new KeyringError("Removing the primary key is not allowed");
    this.keys = this.keys.filter((each) => !equal(each, key));
  }

  /** Encrypts with the primary key. @param associated - Data that is authenticated, but not encrypted. */
  encrypt(plain: Uint8Array, associated?: Uint8Array): Uint8Array {
    const { primary } = this;
    const nonce = this.nonce();
    const cipher = createCipheriv(CIPHERS[primary.length as KeyLength], primary, nonce);
    if (associated !== undefined) cipher.setAAD(associated);
    const encrypted = new Uint8Array(plain.length + ENCRYPTION_OVERHEAD);
    encrypted[0] = VERSION;
    encrypted.set(nonce, 1);
    encrypted.set(cipher.update(plain), 1 + NONCE);
    cipher.final();
    encrypted.set(cipher.getAuthTag(), encrypted.length - TAG);
    return encrypted;
  }

  /** Decrypts a message. Returns undefined if no key of the ring fits, or if the message was tampered with. */
  decrypt(encrypted: Uint8Array, associated?: Uint8Array): Uint8Array | undefined {
    const version = encrypted[0];
    if (encrypted.length < ENCRYPTION_OVERHEAD || version === undefined || version > VERSION) return undefined;
    for (const key of this.keys) {
      const plain = decryptWith(key, encrypted, associated);
      if (plain !== undefined) return version === VERSION_PADDED ? unpadded(plain) : plain;
    }
    return undefined;
  }

  private nonce(): Uint8Array {
    if (this.used === POOL_NONCES) {
      randomFillSync(this.pool);
      this.used = 0;
    }
    const at = NONCE * this.used++;
    return this.pool.subarray(at, at + NONCE);
  }
}

function decryptWith(
  key: Uint8Array,
  encrypted: Uint8Array,
  associated: Uint8Array | undefined,
): Uint8Array | undefined {
  const nonce = encrypted.subarray(1, 1 + NONCE);
  const decipher = createDecipheriv(CIPHERS[key.length as KeyLength], key, nonce);
  if (associated !== undefined) decipher.setAAD(associated);
  decipher.setAuthTag(encrypted.subarray(encrypted.length - TAG));
  const plain = decipher.update(encrypted.subarray(1 + NONCE, encrypted.length - TAG));
  try {
    decipher.final();
    return plain;
  } catch {
    return undefined;
  }
}

/** Removes PKCS #7 padding. Returns undefined if there is none. */
function unpadded(plain: Uint8Array): Uint8Array | undefined {
  const padding = plain.at(-1) ?? 0;
  if (padding === 0 || padding > 16 || padding > plain.length) return undefined;
  return plain.subarray(0, plain.length - padding);
}

function isKeyLength(length: number): length is KeyLength {
  return Object.hasOwn(CIPHERS, length);
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
