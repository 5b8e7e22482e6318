/**
 * Converts a key store in PKCS #12 (RFC 7292) to PEM. node:tls reads this format, but then trusts the authorities in it,
 * and has no function that returns its content.
 *
 * Certificates must be unencrypted or encrypted with PBES2 and AES (RFC 8018), as current `keytool` and `openssl` do.
 */

import { createDecipheriv, createPrivateKey, pbkdf2Sync, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";

/** An element of DER. */
interface Element {
  /** With its tag and length. */
  readonly bytes: Buffer;
  readonly value: Buffer;
}

/** Object identifiers, as their values in DER. */
const Oid = {
  data: "2a864886f70d010701",
  pbes2: "2a864886f70d01050d",
  keyBag: "2a864886f70d010c0a0101",
  shroudedKeyBag: "2a864886f70d010c0a0102",
  certBag: "2a864886f70d010c0a0103",
} as const;
const DIGESTS: ReadonlyMap<string, string> = new Map([
  ["2a864886f70d0207", "sha1"],
  ["2a864886f70d0208", "sha224"],
  ["2a864886f70d0209", "sha256"],
  ["2a864886f70d020a", "sha384"],
  ["2a864886f70d020b", "sha512"],
]);
/** Of AES in the mode CBC. */
const KEY_BITS: ReadonlyMap<string, number> = new Map([
  ["608648016503040102", 128],
  ["608648016503040116", 192],
  ["60864801650304012a", 256],
]);

/**
 * Returns the first key, and its certificate followed by the other certificates.
 * @throws if the store is damaged, has another password, lacks a key with its certificate, or uses another cipher.
 */
export function pkcs12ToPem(pfx: Buffer, passphrase: string): { key: string; cert: string } {
  // Checks the structure, the password and the message authentication code.
  createSecureContext({ pfx, passphrase });
  const contents = partsOf(at(elementAt(pfx), 1, 1, 0, 0));
  const bags = contents.flatMap((content) => partsOf(bagsOf(content, passphrase)));
  const valuesOf = (...types: readonly string[]): readonly Element[] =>
    bags.filter((bag) => types.includes(oidOf(bag))).map((bag) => at(bag, 1, 0));
  const der = valuesOf(Oid.keyBag, Oid.shroudedKeyBag)[0]!.bytes;
  const key = createPrivateKey({ key: der, format: "der", type: "pkcs8", passphrase });
  const chain = valuesOf(Oid.certBag)
    .map((bag) => new X509Certificate(at(bag, 1, 0).value))
    .toSorted((a, b) => Number(b.checkPrivateKey(key)) - Number(a.checkPrivateKey(key)));
  return { key: key.export({ format: "pem", type: "pkcs8" }).toString(), cert: chain.join("") };
}

/** The SafeContents in a ContentInfo. */
function bagsOf(content: Element, passphrase: string): Element {
  if (oidOf(content) === Oid.data) return at(content, 1, 0, 0);
  const encrypted = at(content, 1, 0, 1);
  return elementAt(decrypt(at(encrypted, 1), at(encrypted, 2).value, passphrase));
}

function decrypt(algorithm: Element, bytes: Buffer, passphrase: string): Buffer {
  if (oidOf(algorithm) !== Oid.pbes2) throw new Error("its cipher is not supported");
  const [pbkdf2, cipher] = [at(algorithm, 1, 0, 1), at(algorithm, 1, 1)];
  const [salt, iterations] = [at(pbkdf2, 0).value, at(pbkdf2, 1).value];
  // The length of the key and the digest are optional. Only the digest is a sequence.
  const hmac = partsOf(pbkdf2).find((part) => part.bytes[0] === 0x30);
  const digest = hmac === undefined ? "sha1" : DIGESTS.get(oidOf(hmac));
  const bits = KEY_BITS.get(oidOf(cipher));
  if (digest === undefined || bits === undefined) throw new Error("its cipher is not supported");
  const count = iterations.readUIntBE(0, iterations.length);
  const key = pbkdf2Sync(passphrase, salt, count, bits / 8, digest);
  const decipher = createDecipheriv(`aes-${bits}-cbc`, key, at(cipher, 1).value);
  return Buffer.concat([decipher.update(bytes), decipher.final()]);
}

/** The object identifier at the start of a sequence. */
function oidOf(sequence: Element): string {
  return at(sequence, 0).value.toString("hex");
}

/** The nested element with this index at each level. */
function at(element: Element, ...indexes: readonly number[]): Element {
  const found = indexes.reduce<Element | undefined>((outer, index) => {
    return outer && partsOf(outer)[index];
  }, element);
  if (found === undefined) throw new Error("its structure is not supported");
  return found;
}

function partsOf({ value }: Element): readonly Element[] {
  const parts: Element[] = [];
  for (let offset = 0; offset < value.length; offset += parts.at(-1)!.bytes.length) {
    parts.push(elementAt(value.subarray(offset)));
  }
  return parts;
}

/** The element at the start of `bytes`. */
function elementAt(bytes: Buffer): Element {
  const first = bytes.readUInt8(1);
  if (first === 0x80) throw new Error("its encoding is not DER");
  const start = first < 0x80 ? 2 : 2 + first - 0x80;
  const end = start + (first < 0x80 ? first : bytes.readUIntBE(2, start - 2));
  return { bytes: bytes.subarray(0, end), value: bytes.subarray(start, end) };
}
