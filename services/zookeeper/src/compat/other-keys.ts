/**
 * The configuration keys of ZooKeeper 3.9 that have no counterpart here. A key that would change what clients can do is
 * rejected. A key that only tunes a part this server lacks is reported as having no effect. In the lists, `*` stands
 * for any text.
 */

import { ZooConfigError } from "./config-error.ts";
import type { Settings } from "./settings.ts";

const OFF = /^(false|0|)$/i;
const NEVER = /(?!)/;

/**
 * The configuration keys for unsupported features. Each row has the keys, a pattern of harmless values, and the reason
 * why other values are rejected.
 */
const REJECTED: readonly (readonly [keys: string, accepted: RegExp, reason: string])[] = [
  ["audit.enable", OFF, "there is no audit log"],
  [
    "connection_throttle_tokens",
    OFF,
    "the rate of connections has no limit; maxCnxns limits their number",
  ],
  ["extendedTypesEnabled", /^true$/i, "nodes with a time to live can always be created"],
  ["emulate353TTLNodes", OFF, "the TTL nodes of ZooKeeper 3.5.3 cannot be read"],
  [
    "znode.container.maxNeverUsedIntervalMs",
    OFF,
    "a container that has never had a child is not deleted",
  ],
  ["leaderServes", /^(?!no$)/, "the leader always serves clients"],
  ["oraclePath", NEVER, "quorums have no oracle: add a third server"],
  ["electionAlg", /^3$/, "ZooKeeper 3.9 has only algorithm 3"],
  ["allowSaslFailedClients", OFF, "a failed login ends the connection"],
  ["sasl.serverconfig", /^Server$/, "users are read from the JAAS section Server"],
  [
    "SASLAuthenticationProvider.superPassword",
    NEVER,
    "add user_super to the JAAS file, and set superUser=super",
  ],
  [
    "authProvider*",
    /^org\.apache\.zookeeper\.server\.auth\.(SASL|X509|Digest|IP|Ensemble)AuthenticationProvider$/,
    "Java classes cannot be loaded",
  ],
  ["ssl.authProvider", /^x509$/, "Java classes cannot be loaded"],
  ["ssl*.context.supplier.class", NEVER, "Java classes cannot be loaded"],
  ["ssl*.crl ssl*.ocsp", OFF, "servers do not check whether a certificate is revoked"],
  [
    "ssl.clientHostnameVerification",
    OFF,
    "the hosts in the certificates of clients are not checked",
  ],
  ["ssl.quorum.clientAuth", /^(need|)$/i, "servers always need each other's certificates"],
];

/** The keys that have no effect, grouped by the reason. */
const WITHOUT_EFFECT: Readonly<Record<string, string>> = {
  "the log and its checkpoints manage their own files": `preAllocSize snapCount commitLogCount snapSizeLimitInKb
    txnLogSizeLimitInKb autopurge.* snapshot.compression.method snapshot.trust.empty snapshotSizeFactor
    serializeLastProcessedZxid.enabled jute.maxbuffer.extrasize fsync.warningthresholdms`,
  "every write is synced, in batches that follow the load":
    "forceSync syncEnabled observer.syncEnabled flushDelay maxWriteQueuePollTime maxBatchSize",
  "servers time their elections and transfers themselves (QUORATE_ELECTION_MS)": `initLimit syncLimit cnxTimeout quorumCnxnTimeoutMs
    connectToLearnerMasterLimit fastleader.* leader.* learner.* follower.* observer.* quorum.cnxn.threads.size
    forward_learner_requests_to_commit_processor_disabled`,
  "observers connect to the leader": "observerMasterPort",
  "the role is taken from the server.N line": "peerType",
  "a server can have only one address": "multiAddress.*",
  "servers accept only TLS with sslQuorum=true, and no TLS without it; stop all to change that":
    "portUnification",
  "always on": "digest.enabled tcpKeepAlive clientTcpKeepAlive",
  "requests pass no such queue, cache or thread; globalOutstandingLimit applies": `request_* largeRequest* throttled_op_wait_time
    connection_throttle_* maxResponseCacheSize maxGetChildrenResponseCacheSize enableEagerACLCheck commitProcessor.*
    watchManagerName watcherClean* maxInProcessingDeadWatchers bitHashCacheSize znode.container.maxPerMinute`,
  "ports use neither NIO, Netty nor Jetty": `serverCnxnFactory clientCnxnSocket nio.* netty.* clientPortListenBacklog admin.idleTimeout
    admin.httpVersion ssl*.sslProvider ssl*.handshakeDetectionTimeoutMillis`,
  "only the administrator downloads and restores snapshots, at any rate":
    "admin.rateLimiterIntervalInMS IPAuthenticationProvider.usexforwardedfor",
  "hosts are checked only between servers, in both directions, against the server.N lines": `ssl.hostnameVerification
    ssl*.allowReverseDnsLookup ssl.quorum.clientHostnameVerification`,
  "it belongs to a feature that is disabled": `ssl.* sslQuorumReloadCertFiles client.certReload fips-mode quorum.auth.*Context
    enforce.auth.schemes audit.impl.class admin.needClientAuth`,
  "there is no Kerberos": "kerberos.* quorum.auth.kerberos.* java.security.krb5.*",
  "the log goes to standard error":
    "log.dir log.file log.threshold console.threshold messageTracker.* -Dlog*",
  "metrics are computed when they are requested": `metricsProvider.numWorkerThreads metricsProvider.maxQueueSize
    metricsProvider.workerShutdownTimeoutMs`,
  "there is no JVM (NODE_OPTIONS=--max-old-space-size=MB sets the heap, metricsProvider.className exports metrics)": `metricsProvider.exportJvmInfo
    jvm.pause.* jmx.* java.* -Dcom.sun.* -Dsun.* -Djdk.* -Djavax.* -X* -javaagent* -agent* -server -verbose* --*`,
};
const UNKNOWN = "ZooKeeper 3.9 has no such key or option";

/**
 * Rejects settings that ask for a feature this server lacks.
 * @throws ZooConfigError
 */
export function rejectUnsupported(settings: Settings): void {
  for (const [keys, accepted, reason] of REJECTED) {
    for (const [key, value] of settings.matching(patternOf(keys))) {
      if (!accepted.test(value)) {
        throw new ZooConfigError(
          `${accepted === NEVER ? key : `${key}=${value}`} is not supported: ${reason}`,
        );
      }
    }
  }
}

/** Explains why these keys have no effect, with one sentence for each distinct reason. */
export function explainUnused(keys: readonly string[]): readonly string[] {
  const byReason = new Map<string, readonly string[]>();
  for (const key of keys) {
    const [reason = UNKNOWN] =
      Object.entries(WITHOUT_EFFECT).find(([, all]) => patternOf(all).test(key)) ?? [];
    byReason.set(reason, [...(byReason.get(reason) ?? []), key]);
  }
  return Array.from(byReason, ([reason, all]) => `${all.join(", ")}: no effect: ${reason}`);
}

function patternOf(keys: string): RegExp {
  return new RegExp(
    `^(${keys.replaceAll(".", "\\.").replaceAll("*", ".*").replaceAll(/\s+/g, "|")})$`,
  );
}
