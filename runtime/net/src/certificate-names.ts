/** Checks to whom a certificate was issued, and whether it is trusted. */

import { X509Certificate } from "node:crypto";
import { isIP, type Socket } from "node:net";
import { type PeerCertificate, TLSSocket } from "node:tls";

/**
 * Whether a certificate was issued to a DNS name or an IP address. Only subjectAltName counts: an
 * authority may not have checked the common name.
 */
export function isIssuedTo(certificate: X509Certificate | undefined, host: string): boolean {
  if (isIP(host) !== 0) return certificate?.checkIP(host) !== undefined;
  return certificate?.checkHost(host, { subject: "never" }) !== undefined;
}

/**
 * A stricter replacement for the `checkServerIdentity` of `node:tls`, whose default also accepts a matching common
 * name.
 */
export function checkServerIdentity(host: string, certificate: PeerCertificate): Error | undefined {
  if (isIssuedTo(new X509Certificate(certificate.raw), host)) return undefined;
  const code = "ERR_TLS_CERT_ALTNAME_INVALID";
  const error = new Error(`the certificate was not issued to ${host}`);
  return Object.assign(error, { code, host, cert: certificate });
}

/** Whether a client has a certificate that a trusted authority has signed. */
export function isTrusted(socket: Socket): socket is TLSSocket {
  return socket instanceof TLSSocket && socket.authorized;
}
