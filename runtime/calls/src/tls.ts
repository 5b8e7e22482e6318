/** A client's TLS settings: the trusted CA, and its own certificate and key, all in PEM. */
export interface ClientTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}
