/**
 * Every key and property in the administrator's guide of ZooKeeper 3.9.5 and in the source of 3.4 to 3.9, each with a
 * value other than its default.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { inspect } from "node:util";

import { Authority } from "@quorate/testkit/authority";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { NEEDS_SHELL, inProperties } from "@quorate/testkit/platform";

import { jvmOptions } from "./jvm-options.ts";
import { readZooConfig, type ZooConfig } from "./zoo-config.ts";

/**
 * The keys that have an effect. `-D` marks a JVM property, and `z.` is short for `zookeeper.`. An entry after `&` is a
 * precondition.
 */
const EFFECTIVE = `clientPort=1 secureClientPort=1 clientPortAddress=h secureClientPortAddress=h dataDir=DIR/. dataLogDir=/log
  tickTime=1 maxClientCnxns=1 minSessionTimeout=1 maxSessionTimeout=99999 server.3=c:1:2 group.1=1:2 weight.1=2&group.1=1:2
  standaloneEnabled=false reconfigEnabled=true localSessionsEnabled=true quorumListenOnAllIPs=true sslQuorum=false
  localSessionsUpgradingEnabled=true&localSessionsEnabled=true sslQuorumReloadCertFiles=true dynamicConfigFile=DIR/dynamic
  metricsProvider.className=a.PrometheusMetricsProvider metricsProvider.httpHost=h&metricsProvider.className=a.PrometheusMetricsProvider
  metricsProvider.httpPort=1&metricsProvider.className=a.PrometheusMetricsProvider
  -Dz.globalOutstandingLimit=1 -Dz.maxCnxns=1 -Dz.enforceQuota=true -Dz.4lw.commands.whitelist=* -Dz.electionPortBindRetry=0
  -Dz.DigestAuthenticationProvider.enabled=false -Dz.DigestAuthenticationProvider.superDigest=a:b -Dz.skipACL=yes
  -Dz.digest.enabled=false
  -Dz.DigestAuthenticationProvider.digestAlg=SHA3-256 -Dz.X509AuthenticationProvider.superUser=CN=a -Dz.superUser=a
  -Dz.superUser.1=a -Dz.ensembleAuthName=a -Dz.sessionRequireClientSASLAuth=true -Dz.enforce.auth.enabled=true&enforce.auth.schemes=ip
  -Dz.enforce.auth.schemes=ip&enforce.auth.enabled=true&-Dz.enforce.auth.schemes=sasl -Dz.ssl.clientAuth=want
  -Dz.client.certReload=true -Dz.client.portUnification=true -Dz.fips-mode=false -Dz.ssl.quorum.hostnameVerification=true
  -Dreadonlymode.enabled=true -Djute.maxbuffer=0x200000 -Dznode.container.checkIntervalMs=1 -Dz.db.autocreate=false
  -Djava.security.auth.login.config=DIR/jaas -Dz.root.logger=WARN -Dz.admin.snapshot.enabled=false -Dz.admin.restore.enabled=false
  -Dz.admin.needClientAuth=true&admin.forceHttps=true -Dz.admin.forceHttps=true -Dz.admin.portUnification=true
  -Dz.admin.enableServer=false -Dz.admin.serverAddress=h -Dz.admin.serverPort=1 -Dz.admin.commandURL=/a
  -Dz.emulate353TTLNodes=true -Dz.audit.enable=true -Dz.allowSaslFailedClients=true -Dz.extendedTypesEnabled=false -Dznode.container.maxNeverUsedIntervalMs=1
  -Dz.connection_throttle_tokens=1 -Dz.connection_throttle_fill_time=2&connection_throttle_tokens=1
  -Dz.connection_throttle_fill_count=2&connection_throttle_tokens=1 -Dz.sasl.serverconfig=Other&java.security.auth.login.config=DIR/jaas
  -Dz.SASLAuthenticationProvider.superPassword=a&java.security.auth.login.config=DIR/jaas
  ${both(`keyStore.location=DIR/other keyStore.password=a keyStore.passwordPath=DIR/jaas trustStore.location=DIR/other
    protocol=TLSv1.2 enabledProtocols=TLSv1.3 ciphersuites=TLS_AES_128_GCM_SHA256`)}`;

/**
 * The configuration keys that are rejected. The error message must contain the key, or the text after `|` if there is
 * one.
 */
const REJECTED = `oraclePath=/a -Dz.ssl.authProvider=a -Dz.authProvider.1=a.B
  -Dz.ssl.clientHostnameVerification=true -Dz.letAnySaslUserDoX=a
  -Djute.maxbuffer=60000000 -Dz.DigestAuthenticationProvider.digestAlg=RipeMD160 -Dz.datadir.autocreate=false&dataLogDir=DIR/none
  ${both(`context.supplier.class=a.B crl=true ocsp=true enabledProtocols=TLSv1.1 keyStore.type=BCFKS|neither trustStore.type=BCFKS|neither
    trustStore.passwordPath=DIR/none|none trustStore.password=wrong&PREFIX.trustStore.location=DIR/jks`)}`;

const REPORTED = `electionAlg metricsProvider.className -Dz.leaderServes
  observerMasterPort autopurge.snapRetainCount autopurge.purgeInterval syncEnabled clientPortListenBacklog initLimit
  connectToLearnerMasterLimit peerType portUnification metricsProvider.exportJvmInfo metricsProvider.numWorkerThreads
  metricsProvider.maxQueueSize metricsProvider.workerShutdownTimeoutMs -Dznode.container.maxPerMinute -Dlearner.closeSocketAsync
  -Dleader.closeSocketAsync -Dlearner.asyncSending version
  ${`preAllocSize snapCount commitLogCount snapSizeLimitInKb txnLogSizeLimitInKb fsync.warningthresholdms maxResponseCacheSize
  maxGetChildrenResponseCacheSize observer.syncEnabled watchManagerName watcherCleanThreadsNum
  watcherCleanThreshold watcherCleanIntervalInSeconds maxInProcessingDeadWatchers bitHashCacheSize fastleader.minNotificationInterval
  fastleader.maxNotificationInterval connection_throttle_fill_time connection_throttle_fill_count connection_throttle_freeze_time
  connection_throttle_drop_increase connection_throttle_drop_decrease connection_throttle_decrease_ratio
  connection_throttle_weight_enabled connection_throttle_global_session_weight connection_throttle_local_session_weight
  connection_throttle_renew_session_weight serverCnxnFactory clientCnxnSocket flushDelay maxWriteQueuePollTime maxBatchSize
  request_throttle_max_requests request_throttle_stall_time request_throttle_drop_stale request_stale_latency_check
  request_stale_connection_check request_throttler.shutdownTimeout netty.advancedFlowControl.enabled enableEagerACLCheck
  leader.maxConcurrentSnapSyncs leader.maxConcurrentDiffSyncs snapshot.compression.method snapshot.trust.empty
  audit.impl.class largeRequestMaxBytes largeRequestThreshold netty.server.outstandingHandshake.limit
  netty.server.earlyDropSecureConnectionHandshakes throttled_op_wait_time learner.closeSocketAsync leader.closeSocketAsync
  learner.asyncSending forward_learner_requests_to_commit_processor_disabled serializeLastProcessedZxid.enabled
  leader.maxTimeToWaitForEpoch cnxTimeout quorumCnxnTimeoutMs tcpKeepAlive clientTcpKeepAlive observer.reconnectDelayMs
  observer.election.DelayMs IPAuthenticationProvider.usexforwardedfor ssl.hostnameVerification ssl.quorum.clientHostnameVerification
  ssl.allowReverseDnsLookup ssl.quorum.allowReverseDnsLookup ssl.handshakeDetectionTimeoutMillis
  ssl.quorum.handshakeDetectionTimeoutMillis ssl.sslProvider kerberos.removeHostFromPrincipal kerberos.removeRealmFromPrincipal
  kerberos.canonicalizeHostNames multiAddress.enabled multiAddress.reachabilityCheckTimeoutMs multiAddress.reachabilityCheckEnabled
  follower.skipLearnerRequestToNextProcessor forceSync jute.maxbuffer.extrasize nio.numSelectorThreads nio.numWorkerThreads
  commitProcessor.numWorkerThreads commitProcessor.maxReadBatchSize commitProcessor.maxCommitBatchSize messageTracker.BufferSize
  messageTracker.Enabled admin.rateLimiterIntervalInMS admin.idleTimeout log.dir log.file closeSessionTxn.enabled
  forceSnapshotSync observerMaster.sizeLimit pathStats.enabled pathStats.delay pathStats.initialDelay pathStats.maxDepth
  pathStats.sampleRate pathStats.slotCapacity pathStats.slotDuration pathStats.topPathMax intBufferStartingSizeBytes
  ipReachableTimeout leaderConnectDelayDuringRetryMs kinit requireKerberosConfig security.auth_to_local client.secure
  disableAutoWatchReset request.timeout sasl.client sasl.clientconfig sasl.client.username sasl.client.canonicalize.hostname
  controllerPort test.allowDiscontinuousProposals testingonly.initialZxid snapshotSizeFactor admin.httpVersion
  nio.directBufferBytes nio.sessionlessCnxnTimeout nio.shutdownTimeout commitProcessor.shutdownTimeout
  leader.ackLoggingFrequency leader.maxConcurrentSnapshots leader.maxConcurrentSnapshotTimeout kerberos.minReLoginTimeMs
  jmx.log4j.disable`.replaceAll(/\S+/g, "-Dz.$&")}`;

const BASE = `dataDir=DIR clientPort=2181 secureClientPort=2281 sslQuorum=true server.1=a:1:2 server.2=b:1:2
  ${both("keyStore.location=DIR/store trustStore.location=DIR/store")}`;

/** Expands each entry into two: one under `ssl` for clients, and one under `ssl.quorum`. */
function both(entries: string): string {
  return ["ssl", "ssl.quorum"]
    .map((prefix) => entries.replaceAll(/\S+/g, `-Dz.${prefix}.$&`).replaceAll("PREFIX", prefix))
    .join(" ");
}

function keyOf(entry: string): string {
  return /^(?:-D(?:z\.)?)?([^=&]+)/.exec(entry)![1]!;
}

/** Splits a table into test cases. A JVM property is tested twice: as a property, and as a key in the file. */
function casesOf(table: string): readonly string[] {
  return table.match(/\S+/g)!.flatMap((entry) => Array.from(new Set([entry, entry.replace(/^-D(z\.)?/, "")])));
}

/**
 * Returns a function that reads a basic configuration with extra entries added. If a key occurs twice in the extra
 * entries, the first occurrence wins.
 */
function prepare(t: TestContext): (entries: string) => ZooConfig {
  const directory = temporaryDirectory(t);
  const write = (name: string, text: string | Buffer) => writeFileSync(path.join(directory, name), text);
  for (const name of ["store", "other"]) {
    const { key, cert } = new Authority(name).issue({ names: ["a"] });
    write(name, key + cert);
  }
  write("myid", "1");
  write("jaas", 'Server { M required user_a="b"; };');
  write("jks", Buffer.from("feedfeed".padEnd(80, "0"), "hex"));
  write("dynamic", "server.1=a:3:4");
  return (entries) => {
    const all = [...BASE.match(/\S+/g)!, ...entries.split("&").toReversed()].map((entry) => {
      return entry.replace("DIR", inProperties(directory)).replace("-Dz.", "-Dzookeeper.");
    });
    write("zoo.cfg", all.filter((entry) => !entry.startsWith("-D")).join("\n"));
    const file = path.join(directory, "zoo.cfg");
    const SERVER_JVMFLAGS = all.filter((entry) => entry.startsWith("-D")).join(" ");
    return readZooConfig(file, jvmOptions(file, { SERVER_JVMFLAGS }));
  };
}

test("each supported key changes the configuration, and is not reported", (t) => {
  const read = prepare(t);
  const shown = (config: ZooConfig): string => inspect({ ...config, notes: [] }, { depth: 5 });
  const basic = read("");
  for (const entry of casesOf(EFFECTIVE)) {
    const config = read(entry);
    const preconditions = entry.split("&").slice(1).join("&");
    assert.notEqual(shown(config), shown(preconditions === "" ? basic : read(preconditions)), entry);
    assert.ok(!config.notes.some((note) => note.includes(`${keyOf(entry)}: no effect`)), entry);
  }
});

test("each unsupported key is rejected with a reason", (t) => {
  const read = prepare(t);
  for (const each of casesOf(REJECTED)) {
    const [entry = "", named = keyOf(each)] = each.split("|");
    assert.throws(() => read(entry), { name: "ZooConfigError", message: new RegExp(named) }, entry);
  }
});

test("an unsupported TLS key is accepted while that kind of TLS is off", (t) => {
  const { notes } = prepare(t)("ssl.quorum.crl=true&sslQuorum=false");
  assert.match(notes.join("\n"), /ssl\.quorum\.crl.*: no effect: .* disabled/);
});

test("servers start with ssl.quorum.clientAuth=none, and warn that they are stricter", (t) => {
  const { notes } = prepare(t)("ssl.quorum.clientAuth=none");
  assert.match(notes.join("\n"), /clientAuth=none: servers still check/);
});

test("each key for a part that this server lacks is reported with a reason", (t) => {
  const read = prepare(t);
  for (const entry of casesOf(REPORTED)) {
    const note = read(`${entry}=1`).notes.at(-1)!;
    assert.ok(note.startsWith(`${keyOf(entry)}: no effect: `), note);
    assert.doesNotMatch(note, /no such key|is (off|disabled)$/);
  }
});

test("properties that ZooKeeper reads only as JVM options are recognised, and reported with a reason", (t) => {
  const read = prepare(t);
  for (const option of ["leader.nodelay", "follower.nodelay", "fsync.warningthresholdms", "z.server.realm"]) {
    assert.doesNotMatch(read(`-D${option}=1`).notes.at(-1)!, /no such key|only from zoo\.cfg/);
  }
});

test("a zoo.cfg key that is given as a JVM option has no effect, and is reported", (t) => {
  const { flags, notes } = prepare(t)("-Dz.reconfigEnabled=true");
  assert.equal(flags.zookeeperReconfig, false);
  assert.match(notes.at(-1)!, /reconfigEnabled: no effect: ZooKeeper reads it only from zoo\.cfg/);
});

test("a key that ZooKeeper would ignore, such as a misspelled one, has no effect and is reported", (t) => {
  const read = prepare(t);
  for (const entry of ["zookeeper.skipACL=yes", "-DskipACL=yes", "skipAcl=yes"]) {
    const { flags, notes } = read(entry);
    assert.equal(flags.zookeeperSkipAcl, false);
    assert.match(notes.at(-1)!, /skipACL: no effect: ZooKeeper 3.9 has no such key/i);
  }
});

test("options of the JVM come from the variables and scripts of zkServer.sh, in its order", NEEDS_SHELL, (t) => {
  const directory = temporaryDirectory(t);
  const file = path.join(directory, "zoo.cfg");
  writeFileSync(file, `dataDir=${inProperties(directory)}\nclientPort=1\nmaxCnxns=4`);
  const script = 'echo noise\nSERVER_JVMFLAGS="$SERVER_JVMFLAGS -Djute.maxbuffer=2 -Dzookeeper.skipACL=yes"';
  writeFileSync(path.join(directory, "java.env"), script);
  const options = jvmOptions(file, {
    PATH: process.env["PATH"],
    SERVER_JVMFLAGS: "-XX:+UseG1GC -Dzookeeper.maxCnxns=1",
    JVMFLAGS: " -Djute.maxbuffer=3\n-javaagent:exporter.jar=7071:rules.yml",
    ZK_SERVER_HEAP: "512",
    JMXPORT: "9999",
  });
  const { flags, notes } = readZooConfig(file, options);
  const { zookeeperMaxPacketBytes, zookeeperSkipAcl, zookeeperMaxConnections } = flags;
  assert.deepEqual([zookeeperMaxPacketBytes, zookeeperSkipAcl, zookeeperMaxConnections], [3, true, 4]);
  assert.match(
    notes.join(),
    /^-Xmx512m, -XX:\+UseG1GC, -javaagent:exporter.jar, -Dcom.sun.*: no effect: there is no JVM/,
  );
});

test("options also come from the variables of Kafka's script, of Debian's service and of Java", NEEDS_SHELL, (t) => {
  const directory = temporaryDirectory(t);
  const file = path.join(directory, "zoo.cfg");
  writeFileSync(file, "");
  for (const name of ["KAFKA_OPTS", "JAVA_OPTS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"])
    assert.deepEqual(jvmOptions(file, { [name]: "-Da" }), ["-Da"], name);
  writeFileSync(path.join(directory, "environment"), 'JAVA_OPTS="-Db"');
  const { PATH } = process.env;
  assert.deepEqual(jvmOptions(file, { PATH }), ["-Db"]);
  assert.deepEqual(jvmOptions(file, { PATH, JAVA_OPTS: "-Da" }), ["-Da"]);
});

test("ZOO_LOG_DIR is named as having no effect", (t) => {
  const directory = temporaryDirectory(t);
  const file = path.join(directory, "zoo.cfg");
  writeFileSync(file, `dataDir=${inProperties(directory)}\nclientPort=1`);
  const { notes } = readZooConfig(file, jvmOptions(file, { ZOO_LOG_DIR: "/my logs" }));
  assert.match(notes.join("\n"), /^\S*log\.dir: no effect: .*$/);
});
