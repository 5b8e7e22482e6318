/** A certificate authority for tests. It signs X.509 certificates over P-256, with only the fields that TLS checks. */

import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes, sign, X509Certificate } from "node:crypto";
import net from "node:net";

import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";

/** A certificate and its private key in PEM. The fields are named like the options of `node:tls`. */
export interface Identity {
  readonly cert: string;
  readonly key: string;
}

export interface Issue {
  /** DNS names and IP addresses for subjectAltName. */
  readonly names: readonly string[];
  /** The certificate's common name. Defaults to the first of `names`. */
  readonly commonName?: string;
  /** Start of the validity period. By default, a certificate is valid from a day ago until a day from now. */
  readonly from?: Date;
  readonly until?: Date;
}

const DAY_MS = 86_400_000;
const COMMON_NAME = "2.5.4.3";
const ECDSA_WITH_SHA256 = new x509.AlgorithmIdentifier({ algorithm: "1.2.840.10045.4.3.2" });

export class Authority {
  /** The authority's own certificate. */
  readonly pem: string;
  private readonly name: x509.Name;
  private readonly key: KeyObject = newKey();

  /** @param parent - Makes this an intermediate authority. */
  constructor(name: string, parent?: Authority) {
    this.name = distinguished(name);
    const isAuthority = extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true }));
    this.pem = (parent ?? this).certify(this.name, this.key, isAuthority, {});
  }

  issue({ names, commonName = names[0] ?? "", ...validity }: Issue): Identity {
    const key = newKey();
    const alternatives = names.map((name) => {
      return new x509.GeneralName(net.isIP(name) === 0 ? { dNSName: name } : { iPAddress: name });
    });
    const named =
      names.length === 0
        ? undefined
        : extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(alternatives));
    const cert = this.certify(distinguished(commonName), key, named, validity);
    return { cert, key: key.export({ type: "pkcs8", format: "pem" }) };
  }

  /** Issues a certificate and key, and adds this authority's certificate as the trusted `ca`. */
  credentials(...names: readonly string[]): Identity & { readonly ca: string } {
    return { ca: this.pem, ...this.issue({ names }) };
  }

  /** A list of revoked certificates (RFC 5280 §5), in PEM. */
  revocationList(...certificates: readonly string[]): string {
    const now = new x509.Time(new Date());
    const revoked = certificates.map((cert) => {
      const userCertificate = copy(Buffer.from(new X509Certificate(cert).serialNumber, "hex"));
      return new x509.RevokedCertificate({ userCertificate, revocationDate: now });
    });
    const tbsCertList = new x509.TBSCertList({
      signature: ECDSA_WITH_SHA256,
      issuer: this.name,
      thisUpdate: now,
      ...(revoked.length > 0 && { revokedCertificates: revoked }),
    });
    const signed = { signatureAlgorithm: ECDSA_WITH_SHA256, signature: this.sign(tbsCertList) };
    return pem("X509 CRL", new x509.CertificateList({ tbsCertList, ...signed }));
  }

  private certify(
    subject: x509.Name,
    key: KeyObject,
    only: x509.Extension | undefined,
    { from, until }: Pick<Issue, "from" | "until">,
  ): string {
    const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
    const tbsCertificate = new x509.TBSCertificate({
      version: x509.Version.v3,
      // The leading 1 keeps the serial number positive, and the random bytes make it unique.
      serialNumber: copy([1, ...randomBytes(12)]),
      signature: ECDSA_WITH_SHA256,
      issuer: this.name,
      validity: new x509.Validity({
        notBefore: from ?? new Date(Date.now() - DAY_MS),
        notAfter: until ?? new Date(Date.now() + DAY_MS),
      }),
      subject,
      subjectPublicKeyInfo: AsnConvert.parse(publicKey, x509.SubjectPublicKeyInfo),
      ...(only && { extensions: new x509.Extensions([only]) }),
    });
    const signed = { signatureAlgorithm: ECDSA_WITH_SHA256, signatureValue: this.sign(tbsCertificate) };
    return pem("CERTIFICATE", new x509.Certificate({ tbsCertificate, ...signed }));
  }

  private sign(body: object): ArrayBuffer {
    return copy(sign("sha256", Buffer.from(AsnConvert.serialize(body)), this.key));
  }
}

/** Credentials for a server or client on this machine, from an authority of their own. */
export function localCredentials(): Identity & { readonly ca: string } {
  return new Authority("local authority").credentials("localhost", "127.0.0.1");
}

function newKey(): KeyObject {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
}

function distinguished(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function extension(extnID: string, value: object): x509.Extension {
  const extnValue = new OctetString(AsnConvert.serialize(value));
  return new x509.Extension({ extnID, critical: true, extnValue });
}

function pem(label: string, value: object): string {
  const lines = Buffer.from(AsnConvert.serialize(value))
    .toString("base64")
    .match(/.{1,64}/g);
  return `-----BEGIN ${label}-----\n${lines!.join("\n")}\n-----END ${label}-----\n`;
}

function copy(bytes: Iterable<number>): ArrayBuffer {
  return Uint8Array.from(bytes).buffer;
}
