/** Java's own format of key stores (JKS): a list of keys with their chains and of trusted certificates, and a checksum. */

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
/** Part of the checksum in every file. */
const WHITENER = "Mighty Aphrodite";

/** @throws if the store is damaged or has another password. As in Java, one without a password is not checked. */
export function readJks(bytes: Buffer, password: string): JavaKeyStore {
  const secret = Buffer.from(password, "utf16le").swap16();
  const checksum = sha1(secret, Buffer.from(WHITENER), bytes.subarray(0, -SHA1_BYTES));
  if (password !== "" && !checksum.equals(bytes.subarray(-SHA1_BYTES))) {
    throw new Error("the password is wrong");
  }
  // Numbers and byte strings have the encoding of ZooKeeper's records.
  const input = new JuteReader(bytes, 8);
  const skipText = (): void => void (input.offset += 2 + bytes.readUInt16BE(input.offset));
  const block = (): Buffer => Buffer.from(input.binary() ?? "", "latin1");
  const certificate = (): string => {
    skipText();
    return new X509Certificate(block()).toString();
  };
  const entries = input.vector(() => {
    const isKey = input.int() === KEY_ENTRY;
    // The alias and the time.
    skipText();
    input.offset += 8;
    return isKey
      ? { sealed: block(), cert: input.vector(certificate).join("") }
      : { cert: certificate() };
  });
  const identity = () => {
    const { sealed, cert = "" } = entries.find((entry) => "sealed" in entry) ?? {};
    if (sealed === undefined) throw new Error("it has no key");
    return { key: unseal(sealed, secret), cert };
  };
  const trusted = entries.filter((entry) => !("sealed" in entry)).map(({ cert }) => cert);
  return { identity, trusted: trusted.join("") };
}

/** A key is combined with a chain of hashes that begins with a salt, and is followed by a checksum. */
function unseal(sealed: Buffer, secret: Buffer): string {
  // In DER: a sequence of the algorithm and an octet string, which is the rest.
  const content = (at: number): number =>
    at + 2 + (sealed[at + 1]! > 127 ? sealed[at + 1]! - 128 : 0);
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
  return parsed.export({ format: "pem", type: "pkcs8" }).toString();
}

function sha1(...parts: readonly Buffer[]): Buffer {
  return createHash("sha1").update(Buffer.concat(parts)).digest();
}
