/** Builds the TLS options for a node's own client ports, and for its requests to the other members' ports. */

import type { ClientTls } from "@quorate/calls";
import type { HostTls, PeerTls } from "@quorate/host";
import type { Address, RenewableOptions, RevocationLists } from "@quorate/net";
import type { ServiceHost } from "@quorate/service";

import { type Listeners, sharesPeerPort } from "./listeners.ts";

/** The certificate and key for the client ports in PEM, and whether clients need certificates too. */
export interface ClientPortTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly revoked?: RevocationLists | undefined;
  readonly requireClientCertificate: boolean;
  /** Further TLS rules from etcd's or ZooKeeper's settings, such as protocol versions, ciphers and allowed names. */
  readonly rules?: RenewableOptions | undefined;
}

/** The node settings that are loaded from certificate files. */
export interface Certificates {
  readonly clientTls: ClientPortTls | undefined;
  readonly peerTls: PeerTls | undefined;
  /** Mutual TLS for both the peer port and the HTTP port. If set, it replaces `clientTls` and `peerTls` there. */
  readonly hostTls?: HostTls | undefined;
  readonly listeners?: Listeners | undefined;
  readonly peerListener?: Address | undefined;
}

/**
 * Builds the TLS options for a client port. If a CA is configured, the port asks every client for a certificate, even
 * if certificates are optional. That is how it recognizes operators.
 */
export function portTls(tls: ClientPortTls): RenewableOptions {
  const { cert, key, ca, revoked, requireClientCertificate: rejectUnauthorized } = tls;
  const trust = ca === undefined ? {} : { ca, requestCert: true };
  return { ...tls.rules, cert, key, revoked, ...trust, rejectUnauthorized };
}

export function clientCertificates(tls: ClientPortTls | undefined): ServiceHost["clientCertificates"] {
  if (tls?.ca === undefined) return "ignored";
  return tls.requireClientCertificate ? "required" : "optional";
}

/**
 * Returns the TLS options for requests to other members. A node verifies the others' HTTP ports with the same CAs that
 * sign client certificates.
 */
export function memberRequestTls(certificates: Certificates): ClientTls | HostTls | undefined {
  const { clientTls, hostTls, peerTls, peerListener } = certificates;
  if (peerListener !== undefined && peerTls !== undefined) return anyMember(peerTls);
  if (hostTls !== undefined || sharesPeerPort(certificates)) return hostTls;
  if (clientTls === undefined) return undefined;
  const { cert, key, ca } = clientTls;
  return { ca: ca ?? cert, cert, key };
}

/**
 * Returns the options for requests to peer ports. Their certificates name members instead of hosts, and a node that
 * joins does not know those names yet. So any certificate from the members' CA is accepted.
 */
function anyMember({ cert, key, ca }: PeerTls): HostTls {
  return { cert, key, ca, checkServerIdentity: () => undefined };
}
