/**
 * Parses the serial numbers in revocation lists of authorities (X.509 CRLs, RFC 5280 §5). Like etcd, neither their
 * signature nor their age is checked. They come from the operator, and an outdated list is better than none.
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
   * @param pem - One or more lists.
   * @throws MalformedInput if there is none, or one cannot be read.
   */
  constructor(pem: string) {
    const blocks = [...pem.matchAll(BLOCK)];
    if (blocks.length === 0) throw new MalformedInput("no revocation list in PEM");
    this.pem = pem;
    this.serials = new Set(
      blocks.flatMap(([, base64 = ""]) => read(Buffer.from(base64, "base64"))),
    );
  }

  includes(certificate: X509Certificate | undefined): boolean {
    return certificate !== undefined && this.serials.has(normal(certificate.serialNumber));
  }
}

/** The serial numbers in a `CertificateList`. Its first part is `TBSCertList`. */
function read(der: Buffer): readonly string[] {
  const parts = partsOf(at(decode(der), 0));
  // GeneralizedTime is a subclass.
  const lastTime = parts.findLastIndex((part) => part instanceof UTCTime);
  if (lastTime < 0) throw new MalformedInput("a revocation list without a date");
  const revoked = parts[lastTime + 1];
  // Without revoked certificates this part is omitted.
  if (!(revoked instanceof Sequence)) return [];
  return partsOf(revoked).map((entry) => normal(contentOf(at(entry, 0)).toString("hex")));
}

/** Hexadecimal, without leading zeros. */
function normal(serial: string): string {
  return serial.toLowerCase().replace(/^0+(?=.)/, "");
}
