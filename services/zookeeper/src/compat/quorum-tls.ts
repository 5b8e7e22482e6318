/**
 * `sslQuorum`: mutual TLS at the ports between servers. If hosts are checked, a server compares a certificate with the
 * host in the line `server.N`. ZooKeeper compares it with the address of the connection and its reverse DNS name.
 */

import { X509Certificate } from "node:crypto";
import { createSecureContext, type PeerCertificate } from "node:tls";

import type { HostTls } from "@quorate/host";
import { checkServerIdentity } from "@quorate/net";

import type { Settings } from "./settings.ts";
import { readTlsOptions } from "./tls-options.ts";

const VERIFICATION = "ssl.quorum.hostnameVerification";

/** Undefined without `sslQuorum=true`. @throws ZooConfigError */
export function readQuorumTls(settings: Settings): HostTls | undefined {
  if (!settings.isTrue("sslQuorum")) return undefined;
  const options = readTlsOptions(settings, "ssl.quorum", "sslQuorum=true", true);
  // In its FIPS mode ZooKeeper checks no hosts, so the certificates of a working ensemble may not name them.
  const checksHosts = settings.isTrue(VERIFICATION, !settings.isTrue("fips-mode", true));
  if (!checksHosts && !settings.has(VERIFICATION)) {
    settings.note(
      `as in ZooKeeper 3.9, every trusted certificate can act as any server: set ${VERIFICATION}=true to check hosts`,
    );
  }
  return {
    ...options,
    checkServerIdentity: checksHosts ? checkHost : () => undefined,
    // Connections share the context, since the decryption of a key blocks the event loop.
    secureContext: createSecureContext(options),
  };
}

/** As in ZooKeeper, the common name counts if a certificate has no subjectAltName. Its manual makes such ones. */
function checkHost(host: string, certificate: PeerCertificate): Error | undefined {
  if (certificate.subjectaltname !== undefined) return checkServerIdentity(host, certificate);
  const parsed = new X509Certificate(certificate.raw);
  if (parsed.checkHost(host, { subject: "always" }) !== undefined) return undefined;
  // The error lists these names.
  return checkServerIdentity(host, { ...certificate, subjectaltname: parsed.subject });
}
