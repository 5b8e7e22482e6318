/**
 * Reads certificates and keys from files and validates them. With an invalid certificate, the other end would
 * otherwise close connections without a reason.
 */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";

import { isIssuedTo } from "@quorate/net";
import { RevocationLists } from "@quorate/net/revocation-lists";
import { reasonOf, ServerError } from "@quorate/service/settings";

import { readText } from "./resolve.ts";

/** A file, and the name of the setting that contains its path. */
export interface NamedFile {
  readonly path: string;
  readonly source: string;
}

const BLOCK = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Reads the certificates of authorities: one or more, in PEM.
 * @throws ServerError that names the file and the error.
 */
export function readAuthorities(file: NamedFile): string {
  const text = readText(file.path, file.source);
  parse(file, text);
  return text;
}

/** Reads lists in PEM, or one in DER. @throws ServerError with the file and its error. */
export function readRevocationLists(file: NamedFile): RevocationLists {
  const content = readText(file.path, file.source, "latin1");
  const base64 = Buffer.from(content, "latin1").toString("base64");
  // DER begins with the tag of a sequence.
  const isDer = content.startsWith("\u0030") && !content.includes("-----BEGIN");
  const text = isDer ? `-----BEGIN X509 CRL-----${base64}-----END X509 CRL-----` : content;
  try {
    return new RevocationLists(text);
  } catch (error) {
    throw wrong(file, `contains ${reasonOf(error)}`);
  }
}

/**
 * Reads a certificate, followed by intermediate ones if there are any, and its private key.
 *
 * @param name - The node for which the certificate must be issued, if it is a peer certificate.
 * @throws ServerError that names the file and the error: no PEM, a key of another certificate, or a certificate that
 * is expired, not valid yet, or of another node.
 */
export function readIdentity(
  certFile: NamedFile,
  keyFile: NamedFile,
  name?: string,
): { readonly cert: string; readonly key: string } {
  const cert = readText(certFile.path, certFile.source);
  const key = readText(keyFile.path, keyFile.source);
  const own = parse(certFile, cert)[0]!;
  if (!own.checkPrivateKey(privateKey(keyFile, key))) {
    throw wrong(keyFile, `is not the key of ${certFile.path}`);
  }
  const now = Date.now();
  if (Date.parse(own.validTo) < now) throw wrong(certFile, `expired on ${own.validTo}`);
  if (Date.parse(own.validFrom) > now) {
    throw wrong(certFile, `is valid only from ${own.validFrom} (or this machine's clock is wrong)`);
  }
  try {
    // OpenSSL refuses weak keys and signatures. Without authorities, since loading the usual ones takes time.
    createSecureContext({ cert, key, ca: [] });
  } catch (error) {
    throw wrong(certFile, `cannot be used: ${reasonOf(error)}`);
  }
  // The check that the other nodes make.
  if (name !== undefined && !isIssuedTo(own, name)) {
    const names = own.subjectAltName ?? "no name";
    throw wrong(certFile, `is for ${names}, but must be for DNS:${name} (subjectAltName)`);
  }
  return { cert, key };
}

/** The certificates in a text. @throws Error if one cannot be read. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  return (pem.match(BLOCK) ?? []).map((block) => new X509Certificate(block));
}

function parse(file: NamedFile, text: string): readonly X509Certificate[] {
  if (text.search(BLOCK) < 0) throw wrong(file, "contains no certificate in PEM");
  try {
    return certificatesIn(text);
  } catch (error) {
    throw wrong(file, `contains a certificate that cannot be read: ${reasonOf(error)}`);
  }
}

function privateKey(file: NamedFile, text: string): ReturnType<typeof createPrivateKey> {
  if (/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw wrong(
      file,
      "is protected by a passphrase, which is not supported: use a key without one",
    );
  }
  try {
    return createPrivateKey(text);
  } catch {
    throw wrong(file, "contains no private key in PEM");
  }
}

function wrong({ path, source }: NamedFile, what: string): ServerError {
  return new ServerError({ code: "settings", reason: `${source}: ${path} ${what}` });
}
