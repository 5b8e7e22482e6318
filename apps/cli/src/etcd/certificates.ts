/**
 * Derives a member's TLS certificates from etcd's flags. As in etcd, the schemes of the URLs decide whether TLS is
 * used.
 */

import { sign, verify, X509Certificate } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { type EtcdOptions, tlsRules, type Translation, usage } from "@quorate/etcd/compat";
import type { HostTls } from "@quorate/host";
import { type RenewableOptions, type ServerUrl, socketPath } from "@quorate/net";
import { readAuthorities, readIdentity, readRevocationLists } from "@quorate/server/settings";

export interface MemberCertificates {
  /** The `quorate serve` settings that configure TLS for clients. */
  readonly flags: Translation["flags"];
  readonly clientRules: RenewableOptions;
  readonly peerFiles: readonly string[];
  /**
   * Reads the files in `peerFiles`, and returns the TLS options for outgoing and incoming peer connections.
   * @throws ServerError if a file is unusable.
   */
  readonly readPeers: () => {
    readonly dialling: HostTls | undefined;
    readonly accepting: RenewableOptions | undefined;
  };
}

type Side = "client" | "peer";

const PREFIXES = { client: "", peer: "peer-" } as const;
const FILES = {
  client: ["cert-file", "key-file", "trusted-ca-file", "client-crl-file"],
  peer: ["cert", "key", "trusted-ca", "crl", "client-cert", "client-key"].map((name) => `peer-${name}-file`),
} as const;
const YEAR_MS = 365 * 86_400_000;

/**
 * Works out the member's certificates, and generates self-signed ones if the flags ask for them.
 * @throws ServerError if the flags are invalid.
 */
export async function certificatesOf(options: EtcdOptions, { root, urls }: Translation): Promise<MemberCertificates> {
  const { clients, http, metrics, peers, advertised } = urls;
  const forClients = [...clients, ...http, ...metrics];
  await choose(options, "client", forClients, root);
  const isGenerated = await choose(options, "peer", [...peers, advertised], root);
  if (peers.some(isSecure)) needIdentity(options, "peer");
  if (forClients.some(isSecure)) needIdentity(options, "client");
  if (![...forClients, ...peers, advertised].some(isSecure)) {
    options.drop(["cipher-suites", "tls-min-version", "tls-max-version"], "no URL has https or unixs");
  }
  const [certFile, keyFile, trustedCaFile, clientCrlFile] = FILES.client.map((flag) => options.get(flag) ?? "");
  // etcd requires client certificates as soon as a trusted CA is configured, even with --client-cert-auth=false.
  const clientCertAuth = trustedCaFile !== "" || options.isOn("client-cert-auth");
  const given = Object.entries({ certFile, keyFile, trustedCaFile, clientCrlFile, clientCertAuth });
  return {
    flags: Object.fromEntries(given.filter((entry): entry is [string, string | boolean] => Boolean(entry[1]))),
    clientRules: tlsRules(options, "client").accepting,
    peerFiles: FILES.peer.flatMap((flag) => options.get(flag) ?? []),
    readPeers: () => readPeers(options, urls, isGenerated),
  };
}

function isSecure(url: ServerUrl): boolean {
  return url.isSecure;
}

/**
 * Drops the client or peer TLS flags that have no effect. With auto-TLS, it points the flags at a self-signed
 * certificate, which it generates if needed. Returns whether auto-TLS is in use.
 */
async function choose(options: EtcdOptions, side: Side, urls: readonly ServerUrl[], root: string): Promise<boolean> {
  const prefix = PREFIXES[side];
  const [auto, certFlag, keyFlag] = [`${prefix}auto-tls`, `${prefix}cert-file`, `${prefix}key-file`];
  const allowed = [`${side}-cert-allowed-cn`, `${side}-cert-allowed-hostname`];
  const flags = [...FILES[side], `${prefix}client-cert-auth`, ...allowed];
  if (!urls.some(isSecure)) options.drop([auto, ...flags], `no ${side} URL has https or unixs`);
  if (options.get(certFlag) !== undefined) options.drop([auto], `--${certFlag} is given`);
  if (!options.isOn(auto)) return false;
  options.drop(flags, `--${auto} checks no certificates`);
  const directory = path.join(root, "fixtures", side);
  const [certFile, keyFile] = [path.join(directory, "cert.pem"), path.join(directory, "key.pem")];
  options.values.set(certFlag, certFile).set(keyFlag, keyFile);
  if (isValid(certFile, keyFile)) return true;
  const years = options.number("self-signed-cert-validity") ?? 1;
  if (years < 1 || years > 1000) throw usage("--self-signed-cert-validity must be 1 to 1000 years");
  const hosts = urls.map((url) => (socketPath(url) === undefined ? url.host : "localhost"));
  const { selfSigned } = await import("@quorate/net/x509");
  const { cert, key } = selfSigned("etcd", [...new Set(hosts)], new Date(Date.now() + years * YEAR_MS));
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  // Remove the old certificate first and write the new one last, so that a crash cannot leave a certificate next to the
  // wrong key.
  fs.rmSync(certFile, { force: true });
  fs.writeFileSync(keyFile, key, { mode: 0o600, flush: true });
  fs.writeFileSync(certFile, cert, { flush: true });
  return true;
}

/** Whether a self-signed certificate and its key are intact, and the certificate has not expired. */
function isValid(certFile: string, keyFile: string): boolean {
  try {
    const certificate = new X509Certificate(fs.readFileSync(certFile));
    const { publicKey, validTo, raw } = certificate;
    // Try the key out, because its file also holds the public half, which matches even if the private half is damaged.
    const signature = sign("sha256", raw, fs.readFileSync(keyFile));
    const isIntact = certificate.verify(publicKey) && verify("sha256", raw, publicKey, signature);
    return isIntact && Date.parse(validTo) > Date.now();
  } catch {
    return false;
  }
}

function needIdentity(options: EtcdOptions, side: Side): void {
  const prefix = PREFIXES[side];
  if (options.get(`${prefix}cert-file`) !== undefined) return;
  throw usage(`a ${side} URL with TLS needs --${prefix}cert-file and --${prefix}key-file, or --${prefix}auto-tls`);
}

function readPeers(
  options: EtcdOptions,
  { peers, advertised }: Translation["urls"],
  isGenerated: boolean,
): ReturnType<MemberCertificates["readPeers"]> {
  const file = (name: string) => {
    const given = options.get(`peer-${name}-file`);
    return given === undefined ? undefined : { path: given, source: `--peer-${name}-file` };
  };
  const identity = (prefix: string) => {
    const [cert, key] = [file(`${prefix}cert`), file(`${prefix}key`)];
    if (cert !== undefined && key !== undefined) return readIdentity(cert, key);
    if ((cert ?? key) === undefined) return undefined;
    throw usage(`--peer-${prefix}cert-file and --peer-${prefix}key-file must be given together`);
  };
  const [own, authorities, lists] = [identity(""), file("trusted-ca"), file("crl")];
  // Without a CA file, Node's default certificate authorities are trusted. Auto-TLS verifies no certificates, so we
  // pass an empty list and save the time of loading the defaults.
  const trust = isGenerated ? { ca: [] } : authorities && { ca: readAuthorities(authorities) };
  const isMutual = authorities !== undefined || options.isOn("peer-client-cert-auth");
  const { accepting, dialling } = tlsRules(options, "peer");
  const revoked = lists && readRevocationLists(lists);
  return {
    dialling: advertised.isSecure
      ? { ...dialling, ...trust, ...(identity("client-") ?? own), rejectUnauthorized: !isGenerated }
      : undefined,
    accepting: peers.some(isSecure)
      ? { ...accepting, ...trust, ...own, revoked, requestCert: isMutual, rejectUnauthorized: isMutual }
      : undefined,
  };
}
