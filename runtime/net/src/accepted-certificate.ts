/**
 * TLS checks a certificate only during the handshake. These functions repeat the checks for connections that stay open.
 */

import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { type TlsOptions, TLSSocket } from "node:tls";

/** While waiting for a certificate to expire, re-read the system clock at least this often, because it may jump. */
const CHECK_MS = 3_600_000;
/** A certificate is still valid during the second given by `validTo`, so one second is added. */
const SECOND_MS = 1000;
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Calls `onExpired` if the certificate of the other end expires while the connection is open. */
export function watchExpiry(socket: Socket, onExpired: () => void): void {
  const certificate = acceptedCertificate(socket);
  if (certificate === undefined) return;
  const endMs = Date.parse(certificate.validTo) + SECOND_MS;
  let timer: NodeJS.Timeout | undefined;
  const check = (): void => {
    const leftMs = endMs - Date.now();
    if (leftMs > 0) timer = setTimeout(check, Math.min(leftMs, CHECK_MS)).unref();
    else onExpired();
  };
  socket.once("close", () => clearTimeout(timer));
  check();
}

/**
 * Used when the trusted CAs change from `before` to `after`. Returns a function that tells whether a connection may
 * rely on a CA that is no longer trusted. A connection's certificate chain is not kept, so every certificate from an
 * intermediate CA is suspect. If such a certificate is still valid, its client can simply reconnect.
 */
export function lostAuthority(before: TlsOptions, after: TlsOptions): (socket: Socket) => boolean {
  const trusted = authoritiesOf(after);
  const isKept = ({ raw }: X509Certificate): boolean => trusted.some((each) => each.raw.equals(raw));
  if (authoritiesOf(before).every(isKept)) return () => false;
  return (socket) => {
    const certificate = acceptedCertificate(socket);
    return certificate !== undefined && !trusted.some(({ publicKey }) => certificate.verify(publicKey));
  };
}

function acceptedCertificate(socket: Socket): X509Certificate | undefined {
  return socket instanceof TLSSocket && socket.authorized ? socket.getPeerX509Certificate() : undefined;
}

function authoritiesOf({ ca = [] }: TlsOptions): readonly X509Certificate[] {
  return ([ca].flat().join("\n").match(PEM_CERTIFICATE) ?? []).map((pem) => new X509Certificate(pem));
}
