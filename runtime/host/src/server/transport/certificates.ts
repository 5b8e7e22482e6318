/** TLS settings and certificate checks for the connections between nodes. */

import { constants } from "node:crypto";
import type {
  CommonConnectionOptions,
  ConnectionOptions,
  PeerCertificate,
  SecureContextOptions,
  TLSSocket,
} from "node:tls";

import { givenName } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";
import { isIssuedTo, type RenewableOptions, type RevocationLists, tlsFault } from "@quorate/net";

import type { PeerLogin } from "./login.ts";

/**
 * Certificates for connections between nodes. Each side presents a certificate that is signed by `ca`, and that has the
 * node's name as a DNS name in its subjectAltName.
 */
export interface PeerTls {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  readonly revoked?: RevocationLists | undefined;
}

/**
 * An alternative to {@link PeerTls}: certificates that are issued to the members' hosts instead of their names, or
 * pre-shared keys.
 */
export interface HostTls extends SecureContextOptions, CommonConnectionOptions {
  /** Returns an error if the certificate is not valid for a member at `host`. Called at both ends of a connection. */
  readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
  /** The identity and pre-shared key with which this node connects. `ciphers` must then exclude certificates. */
  readonly pskCallback?: ConnectionOptions["pskCallback"];
  /** Returns the pre-shared key for an identity, or undefined if that identity may not connect to this node. */
  readonly keyOf?: (identity: string) => Uint8Array | undefined;
  /** If set, each end of a connection must also log in, after it has shown its certificate. */
  readonly login?: PeerLogin | undefined;
}

/**
 * The TLS settings for members that share a key instead of having certificates.
 *
 * They force TLS 1.2 with a cipher suite that uses no certificates, because in TLS 1.3 a server may ignore the key and
 * present a certificate. Session tickets are off, because they would undo the forward secrecy of the key exchange.
 */
export const PRE_SHARED_KEYS: SecureContextOptions = {
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.2",
  ciphers: "ECDHE-PSK-CHACHA20-POLY1305",
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
};

export function isHostTls(certificates: PeerTls | HostTls | undefined): certificates is HostTls {
  return certificates !== undefined && "checkServerIdentity" in certificates;
}

/**
 * Returns the options for a listening port at which both ends present a certificate, or have the same pre-shared key.
 */
export function mutualTls(certificates: PeerTls | HostTls): RenewableOptions {
  const keyOf = isHostTls(certificates) ? certificates.keyOf : undefined;
  // On the server side, `node:tls` calls `pskCallback` with different parameters.
  const pskCallback = keyOf && ((_socket: unknown, identity: string) => keyOf(identity) ?? null);
  // With a pre-shared key, the handshake itself proves that the client has the key. We must not ask for a certificate
  // then, because Node 26 would close the connection for lack of one.
  return { ...certificates, pskCallback, requestCert: keyOf === undefined, rejectUnauthorized: true };
}

/**
 * Checks the certificate of a node that has connected to this one. The certificate must be issued to the name that the
 * node gave in its handshake. With {@link HostTls}, it must be valid for the node's host instead.
 * @returns The reason to reject the node, or undefined.
 */
export function checkIdentity(
  socket: TLSSocket,
  node: NodeId,
  host: string | undefined,
  certificates: PeerTls | HostTls | undefined,
): string | undefined {
  if (isHostTls(certificates)) {
    if (host === undefined) return undefined;
    const error = certificates.checkServerIdentity(host, socket.getPeerCertificate());
    return error && `${node} is rejected: ${tlsFault(error) ?? error.message}`;
  }
  const name = givenName(node);
  if (isIssuedTo(socket.getPeerX509Certificate(), name)) return undefined;
  return `the certificate was not issued to ${name} (a DNS name in its subjectAltName)`;
}
