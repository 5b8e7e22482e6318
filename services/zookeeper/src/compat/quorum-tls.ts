/**
 * `sslQuorum`: mutual TLS at the ports between servers. Certificates name the hosts of the lines `server.N`. Unlike
 * ZooKeeper, a server compares them with that line, not with the address of the connection and its reverse DNS name.
 */

import { X509Certificate } from "node:crypto";
import { createSecureContext, type PeerCertificate } from "node:tls";

import type { HostTls } from "@quorate/host";
import { checkServerIdentity } from "@quorate/net";

import { ZooConfigError } from "./config-error.ts";
import { readStores } from "./key-stores.ts";
import type { Settings } from "./settings.ts";

/** Undefined without `sslQuorum=true`. @throws ZooConfigError */
export function readQuorumTls(settings: Settings): HostTls | undefined {
  if (!settings.isTrue("sslQuorum")) return undefined;
  checkSupport(settings);
  const { key, ca } = readStores(settings, "ssl.quorum");
  if (key === undefined || ca === undefined) {
    throw new ZooConfigError(
      "sslQuorum=true needs ssl.quorum.keyStore.location and ssl.quorum.trustStore.location",
    );
  }
  const checksHosts = settings.text("ssl.quorum.hostnameVerification").toLowerCase() !== "false";
  const options = { ...key, ca, checkServerIdentity: checksHosts ? checkHost : () => undefined };
  try {
    // Connections share the context, since the decryption of a key store blocks the event loop.
    return { ...options, secureContext: createSecureContext(options) };
  } catch (error) {
    const file = settings.text("ssl.quorum.keyStore.location");
    throw new ZooConfigError(
      `cannot use ${file} (${(error as Error).message}): it needs a key with its certificate, and the right ssl.quorum.keyStore.password`,
    );
  }
}

function checkSupport(settings: Settings): void {
  const clientAuth = settings.text("ssl.quorum.clientAuth") || "need";
  if (clientAuth.toLowerCase() !== "need") {
    throw new ZooConfigError(
      `ssl.quorum.clientAuth=${clientAuth}: servers always need each other's certificates; remove the key`,
    );
  }
  for (const key of ["ssl.quorum.crl", "ssl.quorum.ocsp"]) {
    if (!settings.isTrue(key)) continue;
    throw new ZooConfigError(
      `${key}=true: servers do not check whether a certificate is revoked; remove the key`,
    );
  }
}

/** As in ZooKeeper, the common name counts if a certificate has no subjectAltName. Its manual makes such ones. */
function checkHost(host: string, certificate: PeerCertificate): Error | undefined {
  if (certificate.subjectaltname !== undefined) return checkServerIdentity(host, certificate);
  const parsed = new X509Certificate(certificate.raw);
  if (parsed.checkHost(host, { subject: "always" }) !== undefined) return undefined;
  // The error lists these names.
  return checkServerIdentity(host, { ...certificate, subjectaltname: parsed.subject });
}
