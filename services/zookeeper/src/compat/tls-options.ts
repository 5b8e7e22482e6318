/**
 * Converts TLS keys into options of node:tls: `ssl.*` for clients, and `ssl.quorum.*` for the other servers and the
 * AdminServer.
 */

import type { SecureContextOptions, SecureVersion } from "node:tls";

import { openSslCipher } from "@quorate/net";

import { ZooConfigError } from "./config-error.ts";
import { readKeyStore, readTrustStore, type TlsPrefix } from "./key-stores.ts";
import { rejectUnsupported } from "./other-keys.ts";
import type { Settings } from "./settings.ts";

/** The TLS versions that Java has not disabled. */
const VERSIONS: readonly SecureVersion[] = ["TLSv1.2", "TLSv1.3"];

/**
 * Reads the TLS options under one prefix.
 * @param user - The key that requires TLS, to be named in error messages.
 * @param checksPeers - Whether a trust store is required.
 * @throws ZooConfigError
 */
export function readTlsOptions(
  settings: Settings,
  prefix: TlsPrefix,
  user: string,
  checksPeers: boolean,
): SecureContextOptions {
  rejectUnsupported(settings, prefix === "ssl" ? "clientTls" : "quorumTls");
  const identity = readKeyStore(settings, prefix);
  if (identity === undefined) throw new ZooConfigError(`${user} needs ${prefix}.keyStore.location`);
  const ca = readTrustStore(settings, prefix);
  if (checksPeers && ca === undefined) {
    throw new ZooConfigError(`${user} needs ${prefix}.trustStore.location to check the certificates of the other ends`);
  }
  const suites = readCipherSuites(settings, prefix);
  const versions = readVersions(settings, prefix).filter((version) => {
    return suites?.some((suite) => suite.startsWith("TLS_") === (version === "TLSv1.3")) ?? true;
  });
  if (versions.length === 0) {
    throw new ZooConfigError(
      `${prefix}.protocol, ${prefix}.enabledProtocols and ${prefix}.ciphersuites leave no cipher suite of ${VERSIONS.join(" or ")}`,
    );
  }
  return {
    ...identity,
    ca,
    // As in Java, a trusted certificate need not be a root.
    allowPartialTrustChain: true,
    minVersion: versions[0],
    maxVersion: versions.at(-1),
    ...(suites && { ciphers: suites.join(":") }),
  };
}

function readVersions(settings: Settings, prefix: TlsPrefix): readonly SecureVersion[] {
  const protocol = settings.text(`${prefix}.protocol`, "TLS");
  const enabled = settings.list(`${prefix}.enabledProtocols`);
  return VERSIONS.filter((version) => {
    // As in ZooKeeper, the `protocol` setting is the only allowed TLS version for clients. Between servers, it is the
    // highest allowed version.
    const fits = prefix === "ssl" ? version === protocol : version <= protocol;
    return enabled?.includes(version) ?? (protocol === "TLS" || fits);
  });
}

/** Returns the configured cipher suites under their OpenSSL names, or undefined for the default. */
function readCipherSuites(settings: Settings, prefix: TlsPrefix): readonly string[] | undefined {
  const key = `${prefix}.ciphersuites`;
  const listed = settings.list(key);
  const unknown = listed?.filter((suite) => openSslCipher(suite) === undefined) ?? [];
  if (unknown.length > 0) settings.note(`${key}: OpenSSL does not offer ${unknown.join(", ")}`);
  return listed?.flatMap((suite) => openSslCipher(suite) ?? []);
}
