/**
 * Converts stores in PKCS #12 (RFC 7292) to PEM. node:tls reads this format, but then trusts the authorities in it,
 * and has no function that returns its content.
 *
 * Certificates must be unencrypted or encrypted with PBES2 and AES (RFC 8018), as current `keytool` and `openssl` do.
 */

import { createDecipheriv, createPrivateKey, pbkdf2Sync, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";

import { type AsnType, Sequence } from "asn1js";

import { at, contentOf, decode, partsOf } from "./asn1.ts";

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
export function keyStoreToPem(pfx: Buffer, passphrase: string): { key: string; cert: string } {
  const bags = readBags(pfx, passphrase);
  const [bag] = valuesOf(bags, Oid.keyBag, Oid.shroudedKeyBag);
  if (bag === undefined) throw new Error("it has no key");
  const der = Buffer.from(bag.valueBeforeDecodeView);
  const key = createPrivateKey({ key: der, format: "der", type: "pkcs8", passphrase });
  const chain = certificatesOf(bags).toSorted(
    (a, b) => Number(b.checkPrivateKey(key)) - Number(a.checkPrivateKey(key)),
  );
  if (!chain[0]!.checkPrivateKey(key)) throw new Error("its key has no certificate");
  return { key: key.export({ format: "pem", type: "pkcs8" }).toString(), cert: chain.join("") };
}

/**
 * Returns the certificates. As in Java, the authorities in the chain of a key are not trusted, so a store with a key is rejected.
 * @throws if the store is damaged, has another password, has a key or no certificate, or uses another cipher.
 */
export function trustStoreToPem(pfx: Buffer, passphrase: string): string {
  const bags = readBags(pfx, passphrase);
  if (valuesOf(bags, Oid.keyBag, Oid.shroudedKeyBag).length > 0) throw new Error("it has a key");
  return certificatesOf(bags).join("");
}

function readBags(pfx: Buffer, passphrase: string): readonly AsnType[] {
  try {
    // Checks the structure, the password and the message authentication code.
    createSecureContext({ pfx, passphrase });
  } catch (error) {
    // Node then demands a key, which a trust store lacks.
    if (!/Unable to load/.test(String(error))) throw error;
  }
  return partsOf(decode(contentOf(at(decode(pfx), 1, 1, 0)))).flatMap((info) => {
    if (oidOf(info) === Oid.data) return partsOf(decode(contentOf(at(info, 1, 0))));
    const encrypted = at(info, 1, 0, 1);
    return partsOf(decode(decrypt(at(encrypted, 1), contentOf(at(encrypted, 2)), passphrase)));
  });
}

function valuesOf(bags: readonly AsnType[], ...types: readonly string[]): readonly AsnType[] {
  return bags.filter((bag) => types.includes(oidOf(bag))).map((bag) => at(bag, 1, 0));
}

function certificatesOf(bags: readonly AsnType[]): readonly X509Certificate[] {
  const values = valuesOf(bags, Oid.certBag);
  if (values.length === 0) throw new Error("it has no certificate");
  return values.map((value) => new X509Certificate(contentOf(at(value, 1, 0))));
}

function decrypt(algorithm: AsnType, bytes: Buffer, passphrase: string): Buffer {
  if (oidOf(algorithm) !== Oid.pbes2) throw new Error("its cipher is not supported");
  const [pbkdf2, cipher] = [at(algorithm, 1, 0, 1), at(algorithm, 1, 1)];
  const [salt, iterations] = [contentOf(at(pbkdf2, 0)), contentOf(at(pbkdf2, 1))];
  // The length of the key and the digest are optional. Only the digest is a sequence.
  const hmac = partsOf(pbkdf2).find((part) => part instanceof Sequence);
  const digest = hmac === undefined ? "sha1" : DIGESTS.get(oidOf(hmac));
  const bits = KEY_BITS.get(oidOf(cipher));
  if (digest === undefined || bits === undefined) throw new Error("its cipher is not supported");
  const count = iterations.readUIntBE(0, iterations.length);
  const key = pbkdf2Sync(passphrase, salt, count, bits / 8, digest);
  const decipher = createDecipheriv(`aes-${bits}-cbc`, key, contentOf(at(cipher, 1)));
  return Buffer.concat([decipher.update(bytes), decipher.final()]);
}

/** The object identifier at the start of a sequence. */
function oidOf(sequence: AsnType): string {
  return contentOf(at(sequence, 0)).toString("hex");
}
