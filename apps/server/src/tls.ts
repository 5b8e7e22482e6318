/** The certificate of a node, at its own ports and in requests to those of the others. */

import type { ClientTls } from "@quorate/calls";
import type { HostTls, PeerTls } from "@quorate/host";
import type { RenewableOptions, RevocationLists } from "@quorate/net";
import { type ServiceHost } from "@quorate/service";

import type { Listeners } from "./listeners.ts";

/** Certificate and key for client ports, and whether clients need certificates, too. In PEM. */
export interface ClientPortTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly revoked?: RevocationLists | undefined;
  readonly requireClientCertificate: boolean;
  /** Further rules, from the settings of an original: versions, ciphers, allowed names. */
  readonly rules?: RenewableOptions | undefined;
}

/** The settings of a node that come from files with certificates. */
export interface Certificates {
  readonly clientTls: ClientPortTls | undefined;
  readonly peerTls: PeerTls | undefined;
  /** Mutual TLS at both the peer port and the HTTP port, in place of the two above. */
  readonly hostTls?: HostTls | undefined;
  readonly listeners?: Listeners | undefined;
}

/** Requests a certificate wherever one can be checked: operators need it, even if other clients do not. */
export function portTls(tls: ClientPortTls): RenewableOptions {
  const { cert, key, ca, revoked, requireClientCertificate: rejectUnauthorized } = tls;
  const trust = ca === undefined ? {} : { ca, requestCert: true };
  return { ...tls.rules, cert, key, revoked, ...trust, rejectUnauthorized };
}

export function clientCertificates(
  tls: ClientPortTls | undefined,
): ServiceHost["clientCertificates"] {
  if (tls?.ca === undefined) return "ignored";
  return tls.requireClientCertificate ? "required" : "optional";
}

/** For requests to other members. Nodes trust each other's HTTP ports by the authorities that sign clients' certificates. */
export function memberRequestTls(certificates: Certificates): ClientTls | HostTls | undefined {
  const { clientTls, hostTls, listeners } = certificates;
  if (hostTls !== undefined || listeners?.sharesPeerPort === true) return hostTls;
  if (clientTls === undefined) return undefined;
  const { cert, key, ca } = clientTls;
  return { ca: ca ?? cert, cert, key };
}
