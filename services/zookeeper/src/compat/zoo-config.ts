/**
 * Reads an ordinary `zoo.cfg` with its `myid` file, JVM properties (`-Dkey=value`) and the users of
 * a JAAS file. Keys without an effect are reported, not rejected.
 */

import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import type { TlsOptions } from "node:tls";

import { type EngineName, isEngineName } from "@quorate/consensus";
import type { HostTls } from "@quorate/host";
import type { Address } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";

import {
  type ConfiguredServer,
  hasValidAddresses,
  parseServer,
} from "../ensemble/configured-servers.ts";
import { MAX_PACKET_BYTES } from "../settings.ts";
import { ZooConfigError } from "./config-error.ts";
import { readStores } from "./key-stores.ts";
import { type QuorumGroups, readQuorumGroups } from "./quorum-groups.ts";
import { quorumLoginWarnings, readQuorumLogin } from "./quorum-login.ts";
import { readQuorumTls } from "./quorum-tls.ts";
import { readEntries, Settings } from "./settings.ts";

interface SecurePort {
  readonly address: Address;
  readonly tls: TlsOptions;
}

export interface ZooConfig {
  /** The `zoo.cfg` itself. */
  readonly file: string;
  readonly id: number;
  readonly dataDir: string;
  /** Directory of the log and its checkpoints, perhaps on a disk of its own. */
  readonly dataLogDir: string;
  /** The port without TLS, if there is one. */
  readonly client: Address | undefined;
  readonly tickMs: number;
  readonly minSessionMs: number;
  readonly maxSessionMs: number;
  /** Connections from one address; 0 for any number. */
  readonly maxClientConnections: number;
  /** Connections of all clients; 0 for any number. */
  readonly maxConnections: number;
  /** Requests of all clients that may wait for the log. The servers share this number. */
  readonly maxOutstanding: number;
  readonly servers: readonly ConfiguredServer[];
  /** Undefined if quorums are majorities. */
  readonly groups: QuorumGroups | undefined;
  /** The protocol that replicates the tree of a new ensemble. */
  readonly engine: EngineName;
  /** Allowed four-letter words; undefined for the default. */
  readonly words: ReadonlySet<string> | undefined;
  readonly enforcesQuotas: boolean;
  readonly allowsReadOnly: boolean;
  readonly localSessions: "off" | "on" | "upgraded";
  readonly allowsReconfiguration: boolean;
  /** Whether the port for the other servers is open on all addresses of the machine. */
  readonly listensEverywhere: boolean;
  readonly superDigest: string;
  /** Further administrators, as `sasl:USER` or `x509:SUBJECT`. */
  readonly superUsers: ReadonlySet<string>;
  /** Each client needs an identity of one of these schemes, if there are any. */
  readonly requiredSchemes: ReadonlySet<string>;
  readonly skipsAcl: boolean;
  readonly maxPacketBytes: number;
  /** The file with the SASL users, if it exists. */
  readonly jaasFile: string | undefined;
  /** Time until an empty container is deleted, if the file sets one. */
  readonly containerMs: number | undefined;
  /** A further HTTP port of the node, on loopback and without TLS. */
  readonly localHttpPort: number | undefined;
  /** The AdminServer, unless it is disabled. */
  readonly admin: Address | undefined;
  /** The path of its list of commands. */
  readonly adminRoot: string;
  /** Port for Prometheus, if the file configures one. */
  readonly metrics: Address | undefined;
  /** The port with TLS, if there is one. */
  readonly secure: SecurePort | undefined;
  /** Certificates or pre-shared keys for the ports between servers, if these use TLS. */
  readonly quorumTls: HostTls | undefined;
  readonly logLevel: LogLevel;
  /** Keys without an effect. */
  readonly ignored: readonly string[];
  /** Settings with a stricter effect than in ZooKeeper. */
  readonly warnings: readonly string[];
}

/** ZooKeeper's keys without an effect. docs/guides/zookeeper.md has the reasons. */
const SUPERFLUOUS = new Set([
  "initLimit",
  "syncLimit",
  "electionAlg",
  "autopurge.snapRetainCount",
  "autopurge.purgeInterval",
  "snapCount",
  "preAllocSize",
  "commitLogCount",
  "peerType",
  "standaloneEnabled",
  "serverCnxnFactory",
  "authProvider.1",
  "extendedTypesEnabled",
  "metricsProvider.exportJvmInfo",
]);

/**
 * @param file - Path of the `zoo.cfg`.
 * @param properties - JVM properties, which take precedence; `zookeeper.` in front of a key is optional.
 * @throws ZooConfigError
 */
export function readZooConfig(
  file: string,
  properties: ReadonlyMap<string, string> = new Map(),
): ZooConfig {
  const entries = readEntries(file);
  const dynamic = entries.get("dynamicConfigFile");
  entries.delete("dynamicConfigFile");
  if (dynamic !== undefined)
    for (const [key, value] of readEntries(dynamic)) entries.set(key, value);
  for (const [key, value] of properties) entries.set(key.replace(/^zookeeper\./, ""), value);
  checkSupport(file, entries);
  const settings = new Settings(file, entries);
  const dataDir = settings.text("dataDir");
  if (dataDir === "") throw new ZooConfigError(`${file}: dataDir is missing`);
  const servers = settings.matching(/^server\.\d+$/).map(parseServer);
  checkAddresses(file, servers);
  const id = servers.length === 0 ? 1 : readId(dataDir, servers);
  const tickMs = settings.number("tickTime", 3000);
  const config = {
    file,
    id,
    dataDir,
    dataLogDir: settings.text("dataLogDir", dataDir),
    tickMs,
    minSessionMs: readTimeout(settings, "minSessionTimeout", 2 * tickMs),
    maxSessionMs: readTimeout(settings, "maxSessionTimeout", 20 * tickMs),
    maxClientConnections: settings.number("maxClientCnxns", 60),
    maxConnections: settings.number("maxCnxns", 0),
    maxOutstanding: settings.number("globalOutstandingLimit", 1000),
    servers,
    groups: readQuorumGroups(settings, servers),
    engine: readEngine(settings.text("quorate.engine", "zab")),
    enforcesQuotas: settings.isTrue("enforceQuota"),
    allowsReadOnly: settings.isTrue("readonlymode.enabled"),
    localSessions: readLocalSessions(settings),
    allowsReconfiguration: settings.isTrue("reconfigEnabled"),
    listensEverywhere: settings.isTrue("quorumListenOnAllIPs"),
    quorumTls: readQuorumLogin(settings) ?? readQuorumTls(settings),
    warnings: quorumLoginWarnings(settings),
    maxPacketBytes: settings.number("jute.maxbuffer", 0xfffff),
    containerMs: settings.optionalNumber("znode.container.checkIntervalMs"),
    localHttpPort: settings.optionalNumber("quorate.localHttpPort"),
    logLevel: readLogLevel(settings.text("root.logger")),
    ...readIdentities(settings),
    ...readPorts(settings, servers.find((server) => server.id === id)?.client),
  };
  return { ...config, ignored: settings.unused.filter((key) => !SUPERFLUOUS.has(key)) };
}

/** @param own - The address for clients in this server's line. */
function readPorts(
  settings: Settings,
  own: Address | undefined,
): Pick<ZooConfig, "client" | "secure" | "admin" | "adminRoot" | "metrics" | "words"> {
  const host = settings.text("clientPortAddress", own?.host ?? "0.0.0.0");
  const secure = readSecurePort(settings, host);
  const client = { host, port: settings.number("clientPort", own?.port ?? 2181) };
  const isPlain = secure === undefined || own !== undefined || settings.has("clientPort");
  const admin = {
    host: settings.text("admin.serverAddress", host),
    port: settings.number("admin.serverPort", 8080),
  };
  const metrics = {
    host: settings.text("metricsProvider.httpHost", "0.0.0.0"),
    port: settings.number("metricsProvider.httpPort", 7000),
  };
  const words = settings.text("4lw.commands.whitelist");
  const provider = settings.text("metricsProvider.className");
  return {
    client: isPlain ? client : undefined,
    secure,
    admin: settings.text("admin.enableServer", "true") === "true" ? admin : undefined,
    adminRoot: settings.text("admin.commandURL", "/commands"),
    metrics: provider.endsWith("PrometheusMetricsProvider") ? metrics : undefined,
    words: words === "" ? undefined : new Set(words.split(",").map((word) => word.trim())),
  };
}

/** How clients authenticate themselves, and whether they have to. */
function readIdentities(
  settings: Settings,
): Pick<ZooConfig, "superDigest" | "superUsers" | "jaasFile" | "requiredSchemes" | "skipsAcl"> {
  const jaas = settings.text("java.security.auth.login.config");
  const subject = settings.text("X509AuthenticationProvider.superUser");
  const superUsers = settings.matching(/^superUser(\..+)?$/).map(([, user]) => `sasl:${user}`);
  const listed = settings.text("enforce.auth.schemes").split(",");
  const enforced = settings.isTrue("enforce.auth.enabled") ? listed.map((each) => each.trim()) : [];
  const required = settings.isTrue("sessionRequireClientSASLAuth") ? ["sasl"] : enforced;
  if (required.includes("")) {
    throw new ZooConfigError("enforce.auth.enabled=true needs enforce.auth.schemes");
  }
  return {
    superDigest: settings.text("DigestAuthenticationProvider.superDigest"),
    superUsers: new Set(subject === "" ? superUsers : [...superUsers, `x509:${subject}`]),
    jaasFile: existsSync(jaas) ? jaas : undefined,
    requiredSchemes: new Set(required),
    skipsAcl: settings.text("skipACL") === "yes",
  };
}

/** Rejects settings that would silently have no effect, although the ensemble depends on them. */
function checkSupport(file: string, entries: ReadonlyMap<string, string>): void {
  if (Number(entries.get("jute.maxbuffer") ?? 0) > MAX_PACKET_BYTES) {
    throw new ZooConfigError(`${file}: jute.maxbuffer must be at most ${MAX_PACKET_BYTES}`);
  }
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

function readLocalSessions(settings: Settings): ZooConfig["localSessions"] {
  const isUpgraded = settings.isTrue("localSessionsUpgradingEnabled");
  if (!settings.isTrue("localSessionsEnabled")) return "off";
  return isUpgraded ? "upgraded" : "on";
}

/** @param rootLogger - The level and the outputs of the log, such as `TRACE,CONSOLE`. */
function readLogLevel(rootLogger: string): LogLevel {
  const level = rootLogger.split(",", 1)[0]!.trim().toLowerCase();
  if (level === "off") return "silent";
  return (
    (["trace", "debug", "warn", "error", "fatal"] as const).find((each) => each === level) ?? "info"
  );
}

/** As in ZooKeeper, clients need a certificate unless `ssl.clientAuth` says otherwise. */
function readSecurePort(settings: Settings, clientHost: string): SecurePort | undefined {
  const port = settings.number("secureClientPort", 0);
  const { key, ca } = readStores(settings, "ssl");
  const clientAuth = readClientAuth(settings);
  const host = settings.text("secureClientPortAddress", clientHost);
  if (port === 0) return undefined;
  if (key === undefined) throw new ZooConfigError("secureClientPort needs ssl.keyStore.location");
  const requestCert = clientAuth !== "none";
  if (requestCert && ca === undefined) {
    throw new ZooConfigError(
      "secureClientPort needs ssl.trustStore.location to check the certificates of clients; with ssl.clientAuth=none they need none",
    );
  }
  const trust = { ca, requestCert, rejectUnauthorized: clientAuth === "need" };
  return { address: { host, port }, tls: { ...key, ...trust } };
}

function readClientAuth(settings: Settings): "need" | "want" | "none" {
  const text = settings.text("ssl.clientAuth") || "need";
  const mode = text.toLowerCase();
  if (mode === "need" || mode === "want" || mode === "none") return mode;
  throw new ZooConfigError(`ssl.clientAuth=${text}: use need, want or none`);
}

function checkAddresses(file: string, servers: readonly ConfiguredServer[]): void {
  const invalid = servers.find((server) => !hasValidAddresses(server));
  if (invalid === undefined) return;
  throw new ZooConfigError(`${file}: server.${invalid.id} needs one host, and ports up to 65535`);
}

function readId(dataDir: string, servers: readonly ConfiguredServer[]): number {
  const file = path.join(dataDir, "myid");
  const id = existsSync(file) ? Number(readFileSync(file, "utf8").trim()) : NaN;
  if (servers.some((server) => server.id === id)) return id;
  const ids = servers.map((server) => server.id).join(", ");
  throw new ZooConfigError(`${file} must hold the number of this server, one of ${ids}`);
}
