/**
 * The keys in the source of ZooKeeper 3.4 to 3.9 that have no counterpart here. A key is rejected only if ignoring it
 * would give a client a different answer or less protection. Every other key is reported as having no effect, and the
 * server starts. In the lists, `*` stands for any text.
 */

import { ZooConfigError } from "./config-error.ts";
import type { Settings } from "./settings.ts";

const OFF = /^(false|0|)$/i;
const NEVER = /(?!)/;

/** The keys, a pattern of their harmless values, and the reason why other values are rejected. */
type Rejection = readonly [keys: string, accepted: RegExp, reason: string];

const NO_JAVA = "Java classes cannot be loaded";
const NO_REVOCATION = "servers do not check whether a certificate is revoked";

/**
 * The keys for unsupported features. The keys under `clientTls` and `quorumTls` are rejected only if that kind of TLS
 * is on, because they are harmless otherwise.
 */
const REJECTED: Readonly<Record<"always" | "clientTls" | "quorumTls", readonly Rejection[]>> = {
  always: [
    // ZooKeeper lets every SASL user act as the user that this key names.
    ["letAnySaslUserDoX", NEVER, "an ACL entry for a SASL user admits only that user"],
    // Without its oracle, an ensemble of two would no longer survive the loss of a server.
    ["oraclePath", /^$/, "quorums have no oracle: add a third server"],
    [
      "authProvider*",
      /^org\.apache\.zookeeper\.server\.auth\.(SASL|X509|Digest|IP|Ensemble)AuthenticationProvider$/,
      NO_JAVA,
    ],
  ],
  clientTls: [
    ["ssl.authProvider", /^x509$/, NO_JAVA],
    ["ssl.context.supplier.class", NEVER, NO_JAVA],
    ["ssl.crl ssl.ocsp", OFF, NO_REVOCATION],
    ["ssl.clientHostnameVerification", OFF, "the hosts in clients' certificates are not checked"],
  ],
  quorumTls: [
    ["ssl.quorum.context.supplier.class", NEVER, NO_JAVA],
    ["ssl.quorum.crl ssl.quorum.ocsp", OFF, NO_REVOCATION],
  ],
};

/** The keys that have no effect, grouped by the reason. */
const WITHOUT_EFFECT: Readonly<Record<string, string>> = {
  "the log and its checkpoints manage their own files": `preAllocSize snapCount commitLogCount snapSizeLimitInKb
    txnLogSizeLimitInKb autopurge.* snapshot.compression.method snapshot.trust.empty snapshotSizeFactor
    serializeLastProcessedZxid.enabled closeSessionTxn.enabled jute.maxbuffer.extrasize fsync.warningthresholdms
    -Dfsync.warningthresholdms`,
  "every write is synced, in batches that follow the load":
    "forceSync syncEnabled observer.syncEnabled flushDelay maxWriteQueuePollTime maxBatchSize",
  "servers time their elections and transfers themselves (QUORATE_ELECTION_MS)": `electionAlg initLimit cnxTimeout quorumCnxnTimeoutMs
    connectToLearnerMasterLimit fastleader.* leader.* learner.* follower.* observer.* quorum.cnxn.threads.size
    forward_learner_requests_to_commit_processor_disabled leaderConnectDelayDuringRetryMs ipReachableTimeout`,
  "a server gets a snapshot only if the leader no longer has the entries that it lacks": "forceSnapshotSync",
  "the leader always serves clients": "leaderServes",
  "observers connect to the leader": "observerMasterPort observerMaster.*",
  "the role is taken from the server.N line": "peerType",
  "the version of /zookeeper/config is the zxid of its last change": "version",
  "a server can have only one address": "multiAddress.*",
  "servers accept only TLS with sslQuorum=true, and no TLS without it; stop all to change that": "portUnification",
  "always on": "tcpKeepAlive clientTcpKeepAlive -Dleader.nodelay -Dfollower.nodelay",
  "requests pass no such queue, cache or thread; globalOutstandingLimit applies": `request_* largeRequest* throttled_op_wait_time
    maxResponseCacheSize maxGetChildrenResponseCacheSize enableEagerACLCheck commitProcessor.*
    watchManagerName watcherClean* maxInProcessingDeadWatchers bitHashCacheSize znode.container.maxPerMinute
    intBufferStartingSizeBytes`,
  "every new connection takes one of the connection_throttle_tokens, and is closed only if there is none":
    "connection_throttle_*",
  "ports use neither NIO, Netty nor Jetty": `serverCnxnFactory clientCnxnSocket nio.* netty.* clientPortListenBacklog admin.idleTimeout
    admin.httpVersion ssl*.sslProvider ssl*.handshakeDetectionTimeoutMillis`,
  "only the administrator downloads and restores snapshots, at any rate":
    "admin.rateLimiterIntervalInMS IPAuthenticationProvider.usexforwardedfor",
  "hosts are checked only between servers, in both directions, against the server.N lines": `ssl.hostnameVerification
    ssl*.allowReverseDnsLookup ssl.quorum.clientHostnameVerification`,
  "it belongs to a feature that is disabled": `ssl.* sslQuorumReloadCertFiles client.certReload fips-mode quorum.auth.*Context
    enforce.auth.schemes admin.needClientAuth`,
  "there is no Kerberos": `kerberos.* quorum.auth.kerberos.* java.security.krb5.* kinit requireKerberosConfig
    security.auth_to_local`,
  "it configures ZooKeeper's Java client, and not a server": `client.secure sasl.client* disableAutoWatchReset request.timeout
    -Dzookeeper.server.principal -Dzookeeper.server.realm`,
  "only ZooKeeper's own tests use it": "test.* testingonly.* controllerPort",
  "requests are not counted by path": "pathStats.*",
  "the log goes to standard error":
    "log.dir log.file log.threshold console.threshold messageTracker.* -Dlog* audit.impl.class",
  "metrics are computed when they are requested": `metricsProvider.numWorkerThreads metricsProvider.maxQueueSize
    metricsProvider.workerShutdownTimeoutMs`,
  "there is no JVM (NODE_OPTIONS=--max-old-space-size=MB sets the heap, metricsProvider.className exports metrics)": `metricsProvider.exportJvmInfo
    jvm.pause.* jmx.* java.* -Dcom.sun.* -Dsun.* -Djdk.* -Djavax.* -X* -javaagent* -agent* -server -verbose* --*`,
  // Only such keys keep the prefix of their JVM option (`entryOf` in settings.ts).
  "ZooKeeper reads it only from zoo.cfg": "-Dzookeeper.*",
};
const UNKNOWN = "ZooKeeper 3.9 has no such key or option";

/**
 * Rejects settings that ask for a feature this server lacks.
 * @param when - The group of keys to check. Pass `clientTls` or `quorumTls` only if that kind of TLS is on.
 * @throws ZooConfigError
 */
export function rejectUnsupported(settings: Settings, when: keyof typeof REJECTED): void {
  for (const [keys, accepted, reason] of REJECTED[when]) {
    for (const [key, value] of settings.matching(patternOf(keys))) {
      if (!accepted.test(value)) {
        throw new ZooConfigError(`${accepted === NEVER ? key : `${key}=${value}`} is not supported: ${reason}`);
      }
    }
  }
}

/** Explains why these keys have no effect, with one sentence for each distinct reason. */
export function explainUnused(keys: readonly string[]): readonly string[] {
  const byReason = Map.groupBy(
    keys,
    (key) => Object.entries(WITHOUT_EFFECT).find(([, all]) => patternOf(all).test(key))?.[0] ?? UNKNOWN,
  );
  return Array.from(byReason, ([reason, all]) => `${all.join(", ")}: no effect: ${reason}`);
}

function patternOf(keys: string): RegExp {
  return new RegExp(`^(${keys.replaceAll(".", "\\.").replaceAll("*", ".*").replaceAll(/\s+/g, "|")})$`);
}
