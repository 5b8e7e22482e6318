import { checkOptionNames, type OptionNames } from "@quorate/kernel";

/** A client's TLS settings: the trusted CA, and its own certificate and key, all in PEM. */
export interface ClientTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

const TLS_OPTIONS: OptionNames<ClientTls> = { ca: true, cert: true, key: true };

/** @throws TypeError unless the value of a client's `tls` option is missing or has only known properties. */
export function checkClientTls(tls: ClientTls | undefined): void {
  if (tls !== undefined) checkOptionNames(tls, TLS_OPTIONS, "tls");
}
