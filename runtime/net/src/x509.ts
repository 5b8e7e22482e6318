/**
 * Creates X.509 certificates (RFC 5280) with ECDSA keys on the curve P-256, which every TLS client supports. The
 * library encodes the fields, and Node's `crypto` makes the keys and signatures.
 *
 * The library is slow to load, so code that runs at the start of a node must get this file with `import()`, and only
 * when it has a certificate to write.
 */

import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";

import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";

import { parseIp } from "./ip.ts";

/** A certificate authority (CA): its own certificate, and the private key with which it signs others. */
export interface Authority {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

/** Who a certificate is for. */
export interface Holder {
  /** The common name, which etcd's authentication takes as the user's name. */
  readonly name: string;
  /** DNS names and IP addresses for subjectAltName. Nodes and operators are recognized by these alone. */
  readonly hosts: readonly string[];
  /** Whether the holder also accepts connections. Every holder may open them. */
  readonly isServer: boolean;
}

/** The fields in which certificates differ, apart from their validity. */
type Contents = Pick<x509.TBSCertificate, "subject" | "subjectPublicKeyInfo" | "extensions">;

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** A certificate is valid from this long before its creation, so that a host whose clock is slow accepts it at once. */
const BACKDATE_MS = 3_600_000;
const COMMON_NAME = "2.5.4.3";
const ORGANIZATION = "2.5.4.10";
const ECDSA_WITH_SHA256 = new x509.AlgorithmIdentifier({ algorithm: "1.2.840.10045.4.3.2" });

export function newKey(): KeyObject {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
}

export function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" });
}

/** Creates an authority that is valid for ten years. */
export function newAuthority(): Authority {
  const key = newKey();
  // The name has a random suffix, so that an old and a new authority differ while nodes trust both during a rotation.
  const subject = nameOf(`Quorate authority ${randomBytes(4).toString("hex")}`);
  const subjectPublicKeyInfo = publicPartOf(key);
  const usage = x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign;
  const extensions = new x509.Extensions([
    critical(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true })),
    critical(x509.id_ce_keyUsage, new x509.KeyUsage(usage)),
    extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyIdOf(key))),
  ]);
  const contents = { subject, subjectPublicKeyInfo, extensions };
  return { certificate: signed(contents, subject, key, Date.now() + AUTHORITY_DAYS * DAY_MS), key };
}

/** Issues a certificate for the holder of `key`. It is valid for `days`, but not for longer than the authority. */
export function issue(
  authority: Authority,
  { name, hosts, isServer }: Holder,
  key: KeyObject,
  days: number,
): X509Certificate {
  const purposes = [...(isServer ? [x509.id_kp_serverAuth] : []), x509.id_kp_clientAuth];
  // Strict clients, such as Python 3.13, reject a certificate that does not identify its authority's key.
  const keyIdentifier = new x509.KeyIdentifier(keyIdOf(authority.key));
  const extensions = new x509.Extensions([
    critical(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: false })),
    critical(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature)),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(purposes)),
    extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
    ...alternativeNames(hosts),
  ]);
  const contents = { subject: nameOf(name), subjectPublicKeyInfo: publicPartOf(key), extensions };
  return signedBy(authority, contents, days);
}

/** Issues a certificate with the same names, rights and public key as `former`, valid for `days` from now. */
export function reissue(authority: Authority, former: X509Certificate, days: number): X509Certificate {
  return signedBy(authority, fieldsOf(former), days);
}

/**
 * Returns a self-signed certificate and its new key, in PEM. It allows encryption, but proves no identity. It has no
 * common name, so that nobody takes it for a user's.
 * @param hosts - DNS names and IP addresses.
 */
export function selfSigned(
  organization: string,
  hosts: readonly string[],
  until: Date,
): { readonly cert: string; readonly key: string } {
  const key = newKey();
  const subject = nameOf(organization, ORGANIZATION);
  const extensions = new x509.Extensions(alternativeNames(hosts));
  const contents = { subject, subjectPublicKeyInfo: publicPartOf(key), extensions };
  return { cert: signed(contents, subject, key, until.getTime()).toString(), key: pemOf(key) };
}

function signedBy({ certificate, key }: Authority, contents: Contents, days: number): X509Certificate {
  const untilMs = Math.min(Date.now() + days * DAY_MS, Date.parse(certificate.validTo));
  return signed(contents, fieldsOf(certificate).subject, key, untilMs);
}

function signed(
  { subject, subjectPublicKeyInfo, extensions }: Contents,
  issuer: x509.Name,
  issuerKey: KeyObject,
  untilMs: number,
): X509Certificate {
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The leading 1 keeps the serial number positive, and the random bytes make it unique.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: ECDSA_WITH_SHA256,
    issuer,
    validity: new x509.Validity({
      notBefore: inWholeSeconds(Date.now() - BACKDATE_MS),
      notAfter: inWholeSeconds(untilMs),
    }),
    subject,
    subjectPublicKeyInfo,
    // RFC 5280 §4.1 does not allow an empty list of extensions.
    ...(extensions !== undefined && extensions.length > 0 && { extensions }),
  });
  const signature = sign("sha256", Buffer.from(AsnConvert.serialize(tbsCertificate)), issuerKey);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: ECDSA_WITH_SHA256,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate)));
}

function fieldsOf(certificate: X509Certificate): x509.TBSCertificate {
  return AsnConvert.parse(certificate.raw, x509.Certificate).tbsCertificate;
}

/** RFC 5280 §4.1.2.5 forbids fractions of a second. */
function inWholeSeconds(timeMs: number): Date {
  return new Date(timeMs - (timeMs % 1000));
}

function nameOf(text: string, type: string = COMMON_NAME): x509.Name {
  const value = new x509.AttributeValue({ utf8String: text });
  const attribute = new x509.AttributeTypeAndValue({ type, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

/** Returns the subjectAltName extension for these hosts, or no extension if there are none. */
function alternativeNames(hosts: readonly string[]): x509.Extension[] {
  const names = hosts.map((host) => {
    // The library needs an IPv6 address in hexadecimal groups, without a zone or an embedded IPv4 address.
    const iPAddress = parseIp(host)?.toString();
    return new x509.GeneralName(iPAddress === undefined ? { dNSName: host } : { iPAddress });
  });
  return names.length === 0 ? [] : [extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names))];
}

function publicPartOf(key: KeyObject): x509.SubjectPublicKeyInfo {
  const encoded = createPublicKey(key).export({ type: "spki", format: "der" });
  return AsnConvert.parse(encoded, x509.SubjectPublicKeyInfo);
}

/** Returns the usual identifier of a key: the SHA-1 hash of its public part (RFC 5280 §4.2.1.2). */
function keyIdOf(key: KeyObject): Buffer {
  return createHash("sha1")
    .update(Buffer.from(publicPartOf(key).subjectPublicKey))
    .digest();
}

function extension(extnID: string, value: object): x509.Extension {
  return new x509.Extension({ extnID, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

/** Returns an extension that a client must reject if it does not understand it. */
function critical(extnID: string, value: object): x509.Extension {
  return Object.assign(extension(extnID, value), { critical: true });
}
