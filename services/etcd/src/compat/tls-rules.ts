/** What etcd requires of a TLS connection besides a trusted certificate: versions, cipher suites, and names. */

import { X509Certificate } from "node:crypto";
import { lookupService } from "node:dns/promises";
import type { PeerCertificate, SecureContextOptions, SecureVersion, TLSSocket } from "node:tls";

import {
  checkServerIdentity,
  isIssuedTo,
  NOT_ALLOWED,
  openSslCipher,
  type RenewableOptions,
  resolver,
  unmapped,
} from "@quorate/net";

import type { EtcdOptions } from "./options.ts";
import { usage } from "./usage.ts";

export interface TlsRules {
  /** The TLS options for listeners. */
  readonly accepting: RenewableOptions;
  /** The TLS options for outgoing connections to other members. */
  readonly dialling: SecureContextOptions & { readonly checkServerIdentity: typeof checkServerIdentity };
}

const VERSIONS: Readonly<Record<string, SecureVersion>> = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" };

const AUTHORITIES = { client: "trusted-ca-file", peer: "peer-trusted-ca-file" } as const;

/**
 * Derives the TLS rules for client or peer connections from etcd's flags.
 * @throws ServerError if the flags are invalid or contradict each other.
 */
export function tlsRules(options: EtcdOptions, side: "client" | "peer"): TlsRules {
  // As in Go, a trusted certificate need not be a root certificate.
  const allowPartialTrustChain = options.get(AUTHORITIES[side]) !== undefined;
  const protocol = { ...protocolOf(options), allowPartialTrustChain };
  const denialOf = allowedNames(options, side);
  const checksAddress = side === "peer" && !options.isOn("peer-skip-client-san-verification");
  const checkClient = async (socket: TLSSocket): Promise<string | undefined> => {
    const certificate = socket.getPeerX509Certificate()!;
    const address = checksAddress ? socket.remoteAddress : undefined;
    return denialOf?.(certificate) ?? (address && (await addressFault(certificate, address)));
  };
  const checkServer = (host: string, certificate: PeerCertificate): Error | undefined => {
    const denial = denialOf?.(new X509Certificate(certificate.raw));
    if (denial === undefined) return checkServerIdentity(host, certificate);
    return Object.assign(new Error(denial), { code: NOT_ALLOWED });
  };
  return {
    accepting: denialOf !== undefined || checksAddress ? { ...protocol, checkClient } : protocol,
    dialling: { ...protocol, checkServerIdentity: checkServer },
  };
}

function protocolOf(options: EtcdOptions): SecureContextOptions {
  const version = (flag: string, usual: string): SecureVersion => {
    const found = VERSIONS[options.get(flag) ?? usual];
    if (found === undefined) throw usage(`--${flag} must be TLS1.2 or TLS1.3`);
    return found;
  };
  const minVersion = version("tls-min-version", "TLS1.2");
  const maxVersion = version("tls-max-version", "TLS1.3");
  if (minVersion > maxVersion) throw usage("--tls-min-version is above --tls-max-version");
  const suites = options.list("cipher-suites");
  if (suites.length === 0) return { minVersion, maxVersion };
  if (minVersion === "TLSv1.3") throw usage("--cipher-suites cannot be given for TLS 1.3 alone");
  const names = suites.map((suite) => {
    const name = openSslCipher(suite);
    if (name !== undefined) return name;
    throw usage(`--cipher-suites: ${suite} is unknown, or too weak for OpenSSL: remove it`);
  });
  // As in Go, the list of cipher suites does not restrict TLS 1.3.
  const ciphers = names.filter((name) => !name.startsWith("TLS_")).join(":");
  return ciphers === "" ? { minVersion: "TLSv1.3", maxVersion } : { minVersion, maxVersion, ciphers };
}

/**
 * Returns a function that checks a certificate against the allowed common names or host names, and gives the reason for
 * a refusal. If all names are allowed, there is no such function and the result is undefined.
 */
function allowedNames(
  options: EtcdOptions,
  side: "client" | "peer",
): ((certificate: X509Certificate) => string | undefined) | undefined {
  const [byName, byHost] = [`${side}-cert-allowed-cn`, `${side}-cert-allowed-hostname`];
  const [names, hosts] = [options.list(byName), options.list(byHost)];
  if (names.length + hosts.length === 0) return undefined;
  if (names.length > 0 && hosts.length > 0) throw usage(`give --${byName} or --${byHost}, not both`);
  const flag = names.length > 0 ? byName : byHost;
  const authority = AUTHORITIES[side];
  if (options.get(authority) === undefined && !options.isOn(authority.replace("trusted-ca-file", "client-cert-auth"))) {
    throw usage(`--${flag} needs --${authority}: without it no certificate is checked`);
  }
  return (certificate) => {
    // Node gives no subject for a certificate that has only alternative names.
    const subject = (certificate.subject as string | undefined) ?? "";
    const name = /^CN=(.*)$/m.exec(subject)?.[1] ?? "";
    if (names.includes(name) || hosts.some((host) => isIssuedTo(certificate, host))) return undefined;
    return `client certificate authentication failed: --${flag} does not allow its certificate`;
  };
}

/**
 * Checks that a peer's certificate names the IP address from which the peer connects, or a host name of that address.
 * Returns the reason for a refusal, or undefined. A certificate without Subject Alternative Names always passes.
 */
async function addressFault(certificate: X509Certificate, remote: string): Promise<string | undefined> {
  const address = unmapped(remote);
  const all = certificate.subjectAltName ?? "";
  if (!/(^|, )(DNS|IP Address):/.test(all) || isIssuedTo(certificate, address)) return undefined;
  const names = Array.from(all.matchAll(/(?:^|, )DNS:([^,*]+)/g), ([, name]) => name!);
  const forward = names.map(async (name) => {
    const found = await resolver.addressesOf(name);
    if (!found.includes(address)) throw new Error("another address");
  });
  const reverse = async (): Promise<void> => {
    const { hostname } = await lookupService(address, 0);
    if (!isIssuedTo(certificate, hostname)) throw new Error("another name");
  };
  return Promise.any([...forward, reverse()]).then(
    () => undefined,
    () => `its certificate is for ${all}, not for ${address}: see --experimental-peer-skip-client-san-verification`,
  );
}
