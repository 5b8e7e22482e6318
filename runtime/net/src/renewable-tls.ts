/** Holds certificates, keys and revocation lists that can be replaced while ports and connections are using them. */

import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { type TlsOptions, TLSSocket } from "node:tls";

import type { RevocationLists } from "./revocation-lists.ts";

/**
 * An additional check for a client with a trusted certificate. Resolves to the reason for refusing it, or to undefined.
 */
export type CheckClient = (socket: TLSSocket) => Promise<string | undefined>;

export interface RenewableOptions extends TlsOptions {
  /** Certificates that are refused although an authority has signed them. */
  readonly revoked?: RevocationLists | undefined;
  readonly checkClient?: CheckClient | undefined;
}

export class RenewableTls {
  readonly beforeHandshake: () => void;
  private current: RenewableOptions;
  private readonly listeners = new Set<() => void>();

  /** @param beforeHandshake - Called by ports for each connection. It may call {@link renew}. */
  constructor(options: RenewableOptions, beforeHandshake: () => void = () => {}) {
    this.beforeHandshake = beforeHandshake;
    this.current = options;
  }

  /** The current options, in the form that `node:tls` takes. */
  get options(): RenewableOptions {
    return this.current;
  }

  /**
   * Replaces the certificates for new connections. An open connection is closed if its certificate is now revoked, or
   * its CA was removed. Options other than certificates keep their initial values.
   */
  renew(options: RenewableOptions): void {
    this.current = options;
    for (const listener of this.listeners) listener();
  }

  /** Calls `listener` after each renewal. Returns a function that removes the listener. */
  onRenewed(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  isRevoked(certificate: X509Certificate | undefined): boolean {
    return this.current.revoked?.includes(certificate) ?? false;
  }

  /** Whether the other end of a connection has shown a certificate that is revoked. */
  refuses(socket: Socket): boolean {
    return socket instanceof TLSSocket && this.isRevoked(socket.getPeerX509Certificate());
  }
}
