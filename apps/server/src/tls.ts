/** The certificate of a node, at its own ports and in requests to those of the others. */

import type { ClientTls } from "@quorate/calls";
import type { RenewableOptions, RevocationLists } from "@quorate/net";
import { type ServiceHost } from "@quorate/service";

/** Certificate and key for client ports, and whether clients need certificates, too. In PEM. */
export interface ClientPortTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly revoked?: RevocationLists | undefined;
  readonly requireClientCertificate: boolean;
}

/** Requests a certificate wherever one can be checked: operators need it, even if other clients do not. */
export function portTls(tls: ClientPortTls): RenewableOptions {
  const { cert, key, ca, revoked, requireClientCertificate: rejectUnauthorized } = tls;
  const trust = ca === undefined ? {} : { ca, requestCert: true };
  return { cert, key, revoked, ...trust, rejectUnauthorized };
}

export function clientCertificates(
  tls: ClientPortTls | undefined,
): ServiceHost["clientCertificates"] {
  if (tls?.ca === undefined) return "ignored";
  return tls.requireClientCertificate ? "required" : "optional";
}

/** Nodes trust each other's HTTP ports by the authorities that sign clients' certificates. */
export function requestTls(tls: ClientPortTls | undefined): ClientTls | undefined {
  if (tls === undefined) return undefined;
  const { cert, key, ca } = tls;
  return { ca: ca ?? cert, cert, key };
}
