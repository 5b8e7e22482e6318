/**
 * Reads Java's key store format (JKS): a list of private keys with their certificate chains and of trusted
 * certificates, followed by a checksum.
 */

import { createHash, createPrivateKey, X509Certificate } from "node:crypto";

import { JuteReader } from "../wire/reader.ts";

interface JavaKeyStore {
  /** The first key and its chain, in PEM. */
  readonly identity: () => { readonly key: string; readonly cert: string };
  /** The certificates that belong to no key, in PEM. */
  readonly trusted: string;
}

export const JKS_MAGIC = 0xfeedfeed;
const KEY_ENTRY = 1;
const SHA1_BYTES = 20;
/** A fixed string that Java mixes into every key store's checksum. */
const WHITENER = "Mighty Aphrodite";

/**
 * Parses a key store. As in Java, its checksum is not verified if `password` is empty.
 * @throws if the store is damaged or has another password
 */
export function readJks(bytes: Buffer, password: string): JavaKeyStore {
  const secret = Buffer.from(password, "utf16le").swap16();
  const checksum = sha1(secret, Buffer.from(WHITENER), bytes.subarray(0, -SHA1_BYTES));
  if (password !== "" && !checksum.equals(bytes.subarray(-SHA1_BYTES))) {
    throw new Error("the password is wrong");
  }
  // JKS encodes numbers and byte strings as ZooKeeper's Jute format does, so that reader is reused.
  const input = new JuteReader(bytes, 8);
  const skipText = (): void => void (input.offset += 2 + bytes.readUInt16BE(input.offset));
  const block = (): Buffer => Buffer.from(input.binary() ?? "", "latin1");
  const certificate = (): string => {
    skipText();
    return new X509Certificate(block()).toString();
  };
  const entries = input.vector(() => {
    const isKey = input.int() === KEY_ENTRY;
    // Skip the entry's alias and timestamp.
    skipText();
    input.offset += 8;
    return isKey ? { sealed: block(), cert: input.vector(certificate).join("") } : { cert: certificate() };
  });
  const identity = () => {
    const { sealed, cert = "" } = entries.find((entry) => "sealed" in entry) ?? {};
    if (sealed === undefined) throw new Error("it has no key");
    return { key: unseal(sealed, secret), cert };
  };
  const trusted = entries.filter((entry) => !("sealed" in entry)).map(({ cert }) => cert);
  return { identity, trusted: trusted.join("") };
}

/**
 * Decrypts a private key from a JKS file. The data has three parts: a salt, the encrypted key, and a checksum. The key
 * is XORed with a chain of SHA-1 hashes that starts from the salt.
 */
function unseal(sealed: Buffer, secret: Buffer): string {
  // The outer DER structure is a sequence of the algorithm and an octet string with the encrypted data. `content` skips
  // one DER header.
  const content = (at: number): number => at + 2 + (sealed[at + 1]! > 127 ? sealed[at + 1]! - 128 : 0);
  const algorithm = content(0);
  const data = sealed.subarray(content(content(algorithm) + sealed[algorithm + 1]!));
  const key = Buffer.from(data.subarray(SHA1_BYTES, -SHA1_BYTES));
  let stream = data.subarray(0, SHA1_BYTES);
  for (let i = 0; i < key.length; i++) {
    if (i % SHA1_BYTES === 0) stream = sha1(secret, stream);
    key[i]! ^= stream[i % SHA1_BYTES]!;
  }
  if (!sha1(secret, key).equals(data.subarray(-SHA1_BYTES))) {
    throw new Error("its key has another password");
  }
  const parsed = createPrivateKey({ key, format: "der", type: "pkcs8" });
  return parsed.export({ format: "pem", type: "pkcs8" });
}

function sha1(...parts: readonly Buffer[]): Buffer {
  return createHash("sha1").update(Buffer.concat(parts)).digest();
}
