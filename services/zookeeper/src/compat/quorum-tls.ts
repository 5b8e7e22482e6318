/**
 * `sslQuorum`: mutual TLS between servers. With hostname verification, we compare a certificate with the host in the
 * `server.N` line, whereas ZooKeeper compares it with the connection's address and its reverse DNS name.
 */

import { X509Certificate } from "node:crypto";
import { createSecureContext, type PeerCertificate } from "node:tls";

import type { HostTls } from "@quorate/host";
import { checkServerIdentity } from "@quorate/net";

import type { Settings } from "./settings.ts";
import { readTlsOptions } from "./tls-options.ts";

const VERIFICATION = "ssl.quorum.hostnameVerification";

/**
 * Builds the TLS options for connections between servers. Returns undefined unless `sslQuorum=true`.
 * @throws ZooConfigError
 */
export function readQuorumTls(settings: Settings): HostTls | undefined {
  if (!settings.isTrue("sslQuorum")) return undefined;
  const options = readTlsOptions(settings, "ssl.quorum", "sslQuorum=true", true);
  // In FIPS mode, ZooKeeper 3.9.4 does not check host names by default, so an existing ensemble's certificates may not
  // contain them. Use the same default, and warn, because 3.9.6 does check them.
  const checksHosts = settings.isTrue(VERIFICATION, !settings.isTrue("fips-mode", true));
  if (!checksHosts && !settings.has(VERIFICATION)) {
    settings.note(
      `every trusted certificate can act as any server: set ${VERIFICATION}=true to check hosts, as ZooKeeper 3.9.6 does`,
    );
  }
  const clientAuth = settings.text("ssl.quorum.clientAuth") || "need";
  if (clientAuth.toLowerCase() !== "need") {
    settings.note(
      `ssl.quorum.clientAuth=${clientAuth}: servers still check each other's certificates in both directions, so a certificate with an extended key usage must also allow clientAuth`,
    );
  }
  return {
    ...options,
    checkServerIdentity: checksHosts ? checkHost : () => undefined,
    // All connections share one context, because decrypting the key blocks the event loop.
    secureContext: createSecureContext(options),
  };
}

/**
 * Verifies a certificate's host name. As in ZooKeeper, the common name is used if there is no subjectAltName, because
 * ZooKeeper's manual produces such certificates.
 */
function checkHost(host: string, certificate: PeerCertificate): Error | undefined {
  if (certificate.subjectaltname !== undefined) return checkServerIdentity(host, certificate);
  const parsed = new X509Certificate(certificate.raw);
  if (parsed.checkHost(host, { subject: "always" }) !== undefined) return undefined;
  // Pass the subject as `subjectaltname`, so that the error message lists it.
  return checkServerIdentity(host, { ...certificate, subjectaltname: parsed.subject });
}
