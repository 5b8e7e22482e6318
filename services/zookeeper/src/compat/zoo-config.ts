/**
 * Reads an ordinary `zoo.cfg`, together with its `myid` file and the JVM options. No key is silently ignored: each one
 * takes effect, is rejected, or is reported with the reason why it has no effect.
 */

import { existsSync } from "node:fs";
import path from "node:path";

import { type EngineName, isEngineName } from "@quorate/consensus";
import type { HostTls } from "@quorate/host";
import type { LogLevel } from "@quorate/net/logging";

import { type ConfiguredServer, hasValidAddresses, parseServer } from "../ensemble/configured-servers.ts";
import type { ServerSettings } from "../gateway/server-settings.ts";
import { DIGESTS, MAX_PACKET_BYTES, type ZooKeeperSettings } from "../settings.ts";
import { readText, ZooConfigError } from "./config-error.ts";
import { parseJaasUsers } from "./jaas.ts";
import { storeFiles } from "./key-stores.ts";
import { explainUnused, rejectUnsupported } from "./other-keys.ts";
import { type PortSettings, readPorts } from "./port-settings.ts";
import { type QuorumGroups, readQuorumGroups } from "./quorum-groups.ts";
import { readQuorumLogin } from "./quorum-login.ts";
import { readQuorumTls } from "./quorum-tls.ts";
import { readSettings, type Settings } from "./settings.ts";

/** Values for the service's flags. Undefined means the flag's default. */
type Flags = { readonly [K in keyof ZooKeeperSettings]?: ZooKeeperSettings[K] | undefined };

export interface ZooConfig extends PortSettings {
  /** Path of the `zoo.cfg`. */
  readonly file: string;
  readonly id: number;
  readonly dataDir: string;
  /** Directory of the log and its checkpoints, perhaps on a disk of its own. */
  readonly dataLogDir: string;
  /** Whether ZooKeeper's snapshots may have TTL nodes in the format of ZooKeeper 3.5.3. */
  readonly hasOldTtlNodes: boolean;
  /** Whether a conversion ignores the digests in ZooKeeper's logs (`digest.enabled=false`). */
  readonly ignoresDigests: boolean;
  /** The `server.N` lines. Empty for a standalone server. */
  readonly servers: readonly ConfiguredServer[];
  /** The hierarchical quorums, or undefined if quorums are plain majorities. */
  readonly groups: QuorumGroups | undefined;
  /** The protocol that replicates the tree of a new ensemble. */
  readonly engine: EngineName;
  /** The values of the keys that correspond to a flag of `quorate serve`. */
  readonly flags: Flags;
  readonly superDigest: string;
  /** The values of the keys that concern clients, and have no flag. */
  readonly clientRules: Pick<
    ServerSettings,
    "users" | "keepsFailedLogins" | "allowsTtlNodes" | "unusedContainerMs" | "connectionRate"
  >;
  /** Whether a single server reports the mode `standalone`, and not `leader`. */
  readonly allowsStandalone: boolean;
  /**
   * Whether a server without data may found a new ensemble by itself. If not, it needs a marker file named
   * `initialize`.
   */
  readonly createsTree: boolean;
  /** Whether the ports for the other servers are open on all addresses of the machine. */
  readonly listensEverywhere: boolean;
  /** Number of attempts to open the ports. */
  readonly bindAttempts: number;
  /** Certificates or pre-shared keys for the ports between servers, if these use TLS. */
  readonly quorumTls: HostTls | undefined;
  /** Key stores and trust stores that are read again when they change. */
  readonly reloadedFiles: readonly string[];
  readonly logLevel: LogLevel;
  /** Messages for the operator about keys that have no effect, or a stricter effect than in ZooKeeper. */
  readonly notes: readonly string[];
}

interface CopiedDirectories {
  readonly dataDir: string;
  readonly dataLogDir: string | undefined;
}

/**
 * Reads and validates a server's configuration.
 * @param file - Path of the `zoo.cfg`.
 * @param options - The JVM options, such as `-Dzookeeper.skipACL=yes`.
 * @param copy - Directories with a copy of the server's files, which take the place of those in `zoo.cfg`.
 * @throws ZooConfigError
 */
export function readZooConfig(file: string, options: readonly string[] = [], copy?: CopiedDirectories): ZooConfig {
  const settings = readSettings(file, options);
  rejectUnsupported(settings, "always");
  const directories = readDirectories(file, settings, copy);
  const listed = settings.matching(/^server\./).map(parseServer);
  checkServers(file, listed);
  const id = readId(directories.dataDir, listed);
  const allowsStandalone = settings.isTrue("standaloneEnabled", true);
  // As in ZooKeeper, a single `server.N` line means a standalone server. It opens no ports for other servers, and the
  // line does not appear in `/zookeeper/config`, which Curator follows.
  const isAlone = listed.length === 1 && allowsStandalone && !settings.isTrue("reconfigEnabled");
  const servers = isAlone ? [] : listed;
  const config = {
    file,
    id,
    ...directories,
    hasOldTtlNodes: settings.isTrue("emulate353TTLNodes"),
    ignoresDigests: !settings.isTrue("digest.enabled", true),
    servers,
    groups: readQuorumGroups(settings, listed),
    engine: readEngine(settings.text("quorate.engine", "zab")),
    flags: { ...readLimits(settings, servers.length), ...readIdentities(settings), ...readFeatures(settings) },
    superDigest: settings.text("DigestAuthenticationProvider.superDigest"),
    clientRules: readClientRules(settings),
    allowsStandalone,
    createsTree: settings.isTrue("db.autocreate", true),
    listensEverywhere: settings.isTrue("quorumListenOnAllIPs"),
    bindAttempts: settings.number("electionPortBindRetry", 1) || Infinity,
    quorumTls: readQuorumLogin(settings, readQuorumTls(settings)),
    logLevel: readLogLevel(settings.text("root.logger")),
    ...readPorts(settings, listed.find((server) => server.id === id)?.client),
  };
  const reloadsClients = config.clientTls && settings.isTrue("client.certReload");
  const reloadsQuorum = settings.isTrue("sslQuorum") && settings.isTrue("sslQuorumReloadCertFiles");
  const reloadedFiles = [
    ...(reloadsClients ? storeFiles(settings, "ssl") : []),
    ...(reloadsQuorum ? storeFiles(settings, "ssl.quorum") : []),
  ];
  return { ...config, reloadedFiles, notes: [...settings.notes, ...explainUnused(settings.unused)] };
}

function readDirectories(
  file: string,
  settings: Settings,
  copy: CopiedDirectories | undefined,
): Pick<ZooConfig, "dataDir" | "dataLogDir"> {
  const [named, namedForLogs] = [settings.text("dataDir"), settings.text("dataLogDir")];
  if (named === "") throw new ZooConfigError(`${file}: dataDir is missing`);
  if (
    copy !== undefined &&
    copy.dataLogDir === undefined &&
    path.resolve(namedForLogs || named) !== path.resolve(named)
  ) {
    throw new ZooConfigError(`${file} has a dataLogDir: name its copy with --log-dir`);
  }
  const { dataDir, dataLogDir = dataDir } = copy ?? { dataDir: named, dataLogDir: namedForLogs || named };
  const missing = [dataDir, dataLogDir].find((directory) => !existsSync(directory));
  if (!settings.isTrue("datadir.autocreate", true) && missing !== undefined) {
    throw new ZooConfigError(`${missing} does not exist, and datadir.autocreate is false`);
  }
  return { dataDir, dataLogDir };
}

function readLimits(settings: Settings, servers: number): Flags {
  const tickMs = settings.number("tickTime", 3000);
  const packetBytes = settings.number("jute.maxbuffer", 0xfffff);
  if (packetBytes > MAX_PACKET_BYTES) {
    throw new ZooConfigError(
      `jute.maxbuffer is ${packetBytes}, but a request must fit into one message between servers: write jute.maxbuffer=${MAX_PACKET_BYTES} in zoo.cfg, which overrides the JVM's options`,
    );
  }
  const outstanding = settings.number("globalOutstandingLimit", 1000);
  return {
    zookeeperTickMs: tickMs,
    // A standalone ZooKeeper accepts any value, because it has no use for one.
    zookeeperSyncLimit: Math.max(1, settings.number("syncLimit", 5)),
    zookeeperMinSessionMs: readTimeout(settings, "minSessionTimeout", 2 * tickMs),
    zookeeperMaxSessionMs: readTimeout(settings, "maxSessionTimeout", 20 * tickMs),
    zookeeperContainerMs: settings.optionalNumber("znode.container.checkIntervalMs"),
    zookeeperMaxConnections: Math.max(0, settings.number("maxCnxns", 0)),
    zookeeperMaxConnectionsPerAddress: Math.max(0, settings.number("maxClientCnxns", 60)),
    // As in ZooKeeper, the global limit is divided by the number of servers other than the leader.
    zookeeperMaxOutstanding: Math.ceil(outstanding / Math.max(1, servers - 1)),
    zookeeperMaxPacketBytes: packetBytes,
  };
}

/** How clients authenticate themselves, and whether they have to. */
function readIdentities(settings: Settings): Flags {
  const jaas = settings.text("java.security.auth.login.config") || undefined;
  const subject = settings.text("X509AuthenticationProvider.superUser");
  const superUsers = settings.matching(/^superUser(\..+)?$/).map(([, user]) => `sasl:${user}`);
  const enforced = settings.isTrue("enforce.auth.enabled") ? settings.list("enforce.auth.schemes") : [];
  const required = settings.isTrue("sessionRequireClientSASLAuth") ? ["sasl"] : enforced;
  if (required === undefined) {
    throw new ZooConfigError("enforce.auth.enabled=true needs enforce.auth.schemes");
  }
  return {
    zookeeperSuperUsers: subject === "" ? superUsers : [...superUsers, `x509:${subject}`],
    zookeeperJaasFile: jaas,
    zookeeperRequiredSchemes: required,
    zookeeperSkipAcl: settings.text("skipACL") === "yes",
    zookeeperDigest: readDigest(settings),
    zookeeperEnsembleNames: settings.list("ensembleAuthName"),
  };
}

function readClientRules(settings: Settings): ZooConfig["clientRules"] {
  const jaas = settings.text("java.security.auth.login.config");
  const section = settings.text("sasl.serverconfig", "Server");
  const users = new Map(jaas === "" ? [] : parseJaasUsers(readText(jaas), section));
  const superPassword = settings.text("SASLAuthenticationProvider.superPassword");
  if (superPassword !== "") users.set("super", superPassword);
  const tokens = settings.number("connection_throttle_tokens", 0);
  const perMs = (): number =>
    settings.number("connection_throttle_fill_count", 1) /
    Math.max(1, settings.number("connection_throttle_fill_time", 1));
  const unusedMs = settings.number("znode.container.maxNeverUsedIntervalMs", 0);
  return {
    users,
    keepsFailedLogins: settings.isTrue("allowSaslFailedClients"),
    allowsTtlNodes: settings.isTrue("extendedTypesEnabled", true),
    unusedContainerMs: unusedMs > 0 ? unusedMs : Infinity,
    connectionRate: tokens > 0 ? { tokens, perMs: perMs() } : undefined,
  };
}

function readDigest(settings: Settings): ZooKeeperSettings["zookeeperDigest"] {
  const key = "DigestAuthenticationProvider.digestAlg";
  const text = settings.text(key, "SHA1");
  if (!settings.isTrue("DigestAuthenticationProvider.enabled", true)) return "off";
  const name = text.toLowerCase().replace(/^sha-/, "sha").replace(/^sha$/, "sha1");
  const digest = DIGESTS.find((each) => each === name);
  if (digest !== undefined) return digest;
  throw new ZooConfigError(`${key}=${text} is not supported: use one of ${DIGESTS.join(", ")}`);
}

function readFeatures(settings: Settings): Flags {
  const isUpgraded = settings.isTrue("localSessionsUpgradingEnabled");
  const allowsReadOnly = settings.isTrue("readonlymode.enabled");
  // As in ZooKeeper, entries that are not four-letter words are ignored, and the words that its own scripts and clients
  // need are always allowed.
  const key = "4lw.commands.whitelist";
  const words = (settings.list(key) ?? []).filter((word) => /^([a-z]{4}|\*)$/.test(word));
  return {
    zookeeperLocalSessions: settings.isTrue("localSessionsEnabled") ? (isUpgraded ? "upgraded" : "on") : "off",
    zookeeperReadOnly: allowsReadOnly ? "on" : "off",
    zookeeperEnforceQuotas: settings.isTrue("enforceQuota"),
    zookeeperAudit: settings.isTrue("audit.enable"),
    zookeeperReconfig: settings.isTrue("reconfigEnabled"),
    zookeeperWords: settings.has(key) ? [...words, "srvr", ...(allowsReadOnly ? ["isro"] : [])] : undefined,
  };
}

/** As in ZooKeeper, -1 selects the default. */
function readTimeout(settings: Settings, key: string, defaultMs: number): number {
  const ms = settings.number(key, -1);
  return ms === -1 ? defaultMs : ms;
}

function readEngine(name: string): EngineName {
  if (isEngineName(name)) return name;
  throw new ZooConfigError(`quorate.engine=${name}: use zab, raft or paxos`);
}

/** @param rootLogger - The level and the outputs of the log, such as `TRACE,CONSOLE`. */
function readLogLevel(rootLogger: string): LogLevel {
  const level = rootLogger.split(",", 1)[0]!.trim().toLowerCase();
  if (level === "off") return "silent";
  return (["trace", "debug", "warn", "error", "fatal"] as const).find((each) => each === level) ?? "info";
}

function checkServers(file: string, servers: readonly ConfiguredServer[]): void {
  const invalid = servers.find((server) => !hasValidAddresses(server));
  if (invalid !== undefined) {
    throw new ZooConfigError(`${file}: server.${invalid.id} needs one host, and ports up to 65535`);
  }
  if (servers.length > 0 && servers.every(({ isObserver }) => isObserver)) {
    throw new ZooConfigError(`${file}: all servers are observers`);
  }
}

/** Reads this server's number from the `myid` file. A single server needs no such file. */
function readId(dataDir: string, servers: readonly ConfiguredServer[]): number {
  const file = path.join(dataDir, "myid");
  const [line = ""] = existsSync(file) ? readText(file).split("\n") : [];
  const id = /^\d+$/.test(line.trim()) ? Number(line) : undefined;
  const ids = servers.map((server) => server.id);
  if (ids.length === 0 || (ids.length === 1 && id === undefined)) return id ?? ids[0] ?? 1;
  if (id !== undefined && ids.includes(id)) return id;
  throw new ZooConfigError(`${file} must hold the number of this server, one of ${ids.join(", ")}`);
}
