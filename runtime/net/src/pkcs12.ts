/**
 * Converts PKCS #12 key stores and trust stores (RFC 7292) to PEM. `node:tls` can read this format, but it then trusts
 * every CA in the store, and has no function that returns the store's content.
 */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";

import type { AsnType } from "asn1js";

import { at, contentOf, decode, oidOf, partsOf } from "./asn1.ts";
import { decrypt } from "./password-ciphers.ts";

/** Object identifiers, as their values in DER. */
const Oid = {
  data: "2a864886f70d010701",
  keyBag: "2a864886f70d010c0a0101",
  shroudedKeyBag: "2a864886f70d010c0a0102",
  certBag: "2a864886f70d010c0a0103",
  /** The attribute with which Java marks a certificate as trusted. */
  trusted: "6086480186f966adca7b0101",
} as const;

/**
 * Converts a key store. Returns its first key, and that key's certificate followed by the other certificates.
 * @throws if the store is damaged, the password is wrong, the cipher is not supported, or there is no key with a
 *   certificate.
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
  return { key: key.export({ format: "pem", type: "pkcs8" }), cert: chain.join("") };
}

/**
 * Converts a trust store, and returns its trusted certificates. As in Java, certificates in a key's chain are not
 * trusted.
 * @throws if the store is damaged, the password is wrong, the cipher is not supported, or there is no trusted
 *   certificate.
 */
export function trustStoreToPem(pfx: Buffer, passphrase: string): string {
  const bags = readBags(pfx, passphrase);
  const hasKey = valuesOf(bags, Oid.keyBag, Oid.shroudedKeyBag).length > 0;
  const isMarked = (bag: AsnType): boolean => {
    const [, , attributes] = partsOf(bag);
    return attributes !== undefined && partsOf(attributes).map(oidOf).includes(Oid.trusted);
  };
  return certificatesOf(hasKey ? bags.filter(isMarked) : bags).join("");
}

function readBags(pfx: Buffer, passphrase: string): readonly AsnType[] {
  try {
    // Checks the structure, the password and the message authentication code.
    createSecureContext({ pfx, passphrase });
  } catch (error) {
    // Ignore two errors that Node raises only after it has verified the file: a missing key, which is normal for a
    // trust store, and the unsupported RC2 cipher.
    if (!/Unable to load|unsupported/i.test(String(error))) throw error;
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
