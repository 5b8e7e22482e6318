/**
 * Reads the serial numbers from certificate revocation lists (X.509 CRLs, RFC 5280 §5). As in etcd, neither a list's
 * signature nor its age is checked. The lists come from the operator, and an outdated list is better than none.
 */

import type { X509Certificate } from "node:crypto";

import { MalformedInput } from "@quorate/kernel";
import { Sequence, UTCTime } from "asn1js";

import { at, contentOf, decode, partsOf } from "./asn1.ts";

const BLOCK = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

/** Revoked certificates by their serial numbers. */
export class RevocationLists {
  /** The text of the lists. */
  readonly pem: string;
  private readonly serials: ReadonlySet<string>;

  /**
   * @param pem - One or more revocation lists in PEM.
   * @throws MalformedInput if the text has no list, or a list cannot be read.
   */
  constructor(pem: string) {
    const blocks = [...pem.matchAll(BLOCK)];
    if (blocks.length === 0) throw new MalformedInput("no revocation list in PEM");
    this.pem = pem;
    this.serials = new Set(blocks.flatMap(([, base64 = ""]) => read(Buffer.from(base64, "base64"))));
  }

  includes(certificate: X509Certificate | undefined): boolean {
    return certificate !== undefined && this.serials.has(normal(certificate.serialNumber));
  }
}

/** The serial numbers in a `CertificateList`. Its first part is `TBSCertList`. */
function read(der: Buffer): readonly string[] {
  const parts = partsOf(at(decode(der), 0));
  // The revoked certificates follow the last date. `UTCTime` also matches `GeneralizedTime`, which is its subclass.
  const lastTime = parts.findLastIndex((part) => part instanceof UTCTime);
  if (lastTime < 0) throw new MalformedInput("a revocation list without a date");
  const revoked = parts[lastTime + 1];
  // A list without revoked certificates omits this part.
  if (!(revoked instanceof Sequence)) return [];
  return partsOf(revoked).map((entry) => normal(contentOf(at(entry, 0)).toString("hex")));
}

/** Normalizes a hexadecimal serial number to lower case, without leading zeros. */
function normal(serial: string): string {
  return serial.toLowerCase().replace(/^0+(?=.)/, "");
}
