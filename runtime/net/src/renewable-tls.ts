/** Certificates, keys and revocation lists that are replaced while ports and connections use them. */

import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { type TlsOptions, TLSSocket } from "node:tls";

import type { RevocationLists } from "./revocation-lists.ts";

export interface RenewableOptions extends TlsOptions {
  /** Certificates that are refused although an authority has signed them. */
  readonly revoked?: RevocationLists | undefined;
}

export class RenewableTls {
  private current: RenewableOptions;
  private readonly listeners = new Set<() => void>();

  constructor(options: RenewableOptions) {
    this.current = options;
  }

  /** Options of node:tls. */
  get options(): RenewableOptions {
    return this.current;
  }

  /**
   * Applies to new connections. Open ones are closed if their certificate is now revoked, or its authority
   * removed. Options other than certificates keep their initial values.
   */
  renew(options: RenewableOptions): void {
    this.current = options;
    for (const listener of this.listeners) listener();
  }

  /** Calls back after each renewal. Returns how to stop. */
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
