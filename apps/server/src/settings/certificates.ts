/**
 * Reads certificates and keys from files, and validates them at once. Otherwise an invalid certificate would only show
 * when the other end closes connections without saying why.
 */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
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
 * Reads one or more CA certificates from a PEM file.
 * @throws ServerError that names the file and the problem.
 */
export function readAuthorities(file: NamedFile): string {
  const text = readPem(file);
  parse(file, text);
  return text;
}

/**
 * Reads certificate revocation lists: several in PEM, or a single one in DER.
 * @throws ServerError that names the file and the problem.
 */
export function readRevocationLists(file: NamedFile): RevocationLists {
  const content = readText(file.path, file.source, (path) => readFileSync(path, "latin1"));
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
 * Reads a certificate, any intermediate certificates that follow it, and its private key.
 * @param name - For a peer certificate, the name of the node to which it must be issued.
 * @throws ServerError that names the file and the problem: the file is not PEM, the key belongs to another certificate,
 *   or the certificate is expired, not yet valid, or issued to another node.
 */
export function readIdentity(
  certFile: NamedFile,
  keyFile: NamedFile,
  name?: string,
): { readonly cert: string; readonly key: string } {
  const cert = readPem(certFile);
  const key = readPem(keyFile);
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
    // Let OpenSSL reject weak keys and signatures now. The CA list is empty because loading the default one is slow.
    createSecureContext({ cert, key, ca: [] });
  } catch (error) {
    throw wrong(certFile, `cannot be used: ${reasonOf(error)}`);
  }
  // The other nodes will reject a certificate that is not issued to this node's name, so check the name now and fail
  // early.
  if (name !== undefined && !isIssuedTo(own, name)) {
    const names = own.subjectAltName ?? "no name";
    throw wrong(certFile, `is for ${names}, but must be for DNS:${name} (subjectAltName)`);
  }
  return { cert, key };
}

/**
 * Parses all certificates in a PEM text.
 * @throws Error if a certificate cannot be read.
 */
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
    throw wrong(file, "is protected by a passphrase, which is not supported: use a key without one");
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

/** Reads a PEM file. As in OpenSSL, the text around its blocks does not count, and may have any encoding. */
function readPem(file: NamedFile): string {
  return readText(file.path, file.source, (path) => readFileSync(path, "utf8"));
}
