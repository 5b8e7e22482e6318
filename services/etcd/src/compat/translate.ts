/** Translates the settings of etcd into those of a node with the etcd service. */

import { type Address, formatAddress, parseUrl, type ServerUrl } from "@quorate/net";
import { type Member } from "@quorate/service";
import { parseDuration } from "@quorate/service/settings";

import { memberDirectory } from "./member-directory.ts";
import type { EtcdOptions } from "./options.ts";
import { usage } from "./usage.ts";

export interface Translation {
  readonly name: string;
  /** The directory with the files of the member. */
  readonly dataDir: string;
  /** Settings of `quorate serve`, by name, without those that select the cluster. */
  readonly flags: Readonly<Record<string, string | boolean>>;
  /** Given settings without an effect, which is not what etcd would do. */
  readonly ignored: readonly string[];
  /** The members in `--initial-cluster`. */
  readonly cluster: readonly Member[];
  /** Whether clients connect with TLS. */
  readonly isSecure: boolean;
}

/**
 * The port for status and operations is this much above the peer port, so that members find it. etcd has no such port,
 * and members on one machine often use neighbouring ones.
 */
const HTTP_ABOVE_PEER = 7;

/** Settings with the same meaning, by their names here. */
const SAME: Readonly<Record<string, string>> = {
  certFile: "cert-file",
  keyFile: "key-file",
  trustedCaFile: "trusted-ca-file",
  clientCrlFile: "client-crl-file",
  peerCertFile: "peer-cert-file",
  peerKeyFile: "peer-key-file",
  peerTrustedCaFile: "peer-trusted-ca-file",
  peerCrlFile: "peer-crl-file",
  electionMs: "election-timeout",
  heartbeatMs: "heartbeat-interval",
  maxTxnOps: "max-txn-ops",
  maxRequestBytes: "max-request-bytes",
  etcdMetricsUrls: "listen-metrics-urls",
};

/** Settings of etcd's log and database files, or of its defaults: their effect is nothing that clients notice. */
const WITHOUT_MEANING = new Set(
  `snapshot-count max-snapshots max-wals wal-dir backend-batch-interval
  backend-batch-limit backend-bbolt-freelist-type bcrypt-cost logger log-outputs log-format metrics
  pre-vote strict-reconfig-check initial-election-tick-advance enable-grpc-gateway log-output
  v2-deprecation peer-client-cert-auth compaction-batch-limit compaction-sleep-interval feature-gates
  discovery-fallback warning-apply-duration warning-unary-request-duration snapshot-catchup-entries
  bootstrap-defrag-threshold-megabytes self-signed-cert-validity proxy-dial-timeout proxy-failure-wait
  proxy-read-timeout proxy-refresh-interval proxy-write-timeout`.split(/\s+/),
);

const TRANSLATED = new Set([
  ...Object.values(SAME),
  ...`name data-dir advertise-client-urls listen-client-urls listen-peer-urls
  initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token
  client-cert-auth quota-backend-bytes log-level debug auth-token auto-compaction-mode
  auto-compaction-retention watch-progress-notify-interval force-new-cluster`.split(/\s+/),
]);

/** Settings that ask for something else than a member with these data, with the reason and what to do. */
const IMPOSSIBLE: Readonly<Record<string, string>> = {
  discovery: "list the members in --initial-cluster",
  "discovery-srv": "list the members in --initial-cluster",
  "discovery-endpoints": "list the members in --initial-cluster",
  proxy: "give clients the addresses of the members",
  "auto-tls": "give --cert-file and --key-file",
  "peer-auto-tls": "give --peer-cert-file, --peer-key-file and --peer-trusted-ca-file",
  "client-cert-allowed-cn": "give users roles, with the common names of their certificates",
  "client-cert-allowed-hostname": "give users roles, with the common names of their certificates",
  "peer-cert-allowed-cn": "the certificate of each node has to name the node",
  "peer-cert-allowed-hostname": "the certificate of each node has to name the node",
};

/** The text of `quorate etcd --help`. */
export function help(): string {
  const list = (names: Iterable<string>): string => {
    const flags = [...names].toSorted().map((name) => `--${name}`);
    return flags.join(" ").replaceAll(/(.{1,78})(?: |$)/g, "  $1\n");
  };
  return `Usage: quorate etcd [flags...]

run one member with etcd's own flags, ETCD_* variables or configuration file

Flags with the meaning that they have in etcd:
${list(["config-file", ...TRANSLATED])}
Unlike in etcd, --force-new-cluster has no effect if the previous start had it, too.

Flags that are refused with a message that names the alternative:
${list(Object.keys(IMPOSSIBLE))}
Other flags of etcd are accepted. The member starts with a warning if one of them would change its behaviour.
The other settings of quorate serve are read from QUORATE_* variables, or from the file in QUORATE_CONFIG.

Examples:
  quorate etcd --name infra0 --data-dir infra0.etcd
  quorate etcd --config-file /etc/etcd/etcd.yml
`;
}

/** @throws ServerError for settings that Quorate cannot follow. */
export function translate(
  options: EtcdOptions,
  hasNodeData: (directory: string) => boolean,
): Translation {
  const given = (name: string, usual: string): string => options.get(name) ?? usual;
  for (const [name, instead] of Object.entries(IMPOSSIBLE)) {
    if (isOn(given(name, ""))) throw usage(`--${name} is not supported: ${instead}`);
  }
  const name = given("name", "default");
  const clients = urlsIn(
    "listen-client-urls",
    given("listen-client-urls", "http://localhost:2379"),
  );
  const [peer] = urlsIn("listen-peer-urls", given("listen-peer-urls", "http://localhost:2380"));
  const advertised = given("initial-advertise-peer-urls", "http://localhost:2380").split(",")[0]!;
  const cluster = clusterIn(given("initial-cluster", `${name}=${advertised}`));
  const restoreFlags = `--name ${name} --cluster ${listOf(cluster)}`;
  const dataDir = memberDirectory(given("data-dir", `${name}.etcd`), restoreFlags, hasNodeData);
  const flags: Record<string, string | boolean> = {
    name,
    dataDir,
    host: peer!.host,
    peerPort: String(peer!.port),
    httpPort: String(peer!.port === 0 ? 0 : peer!.port + HTTP_ABOVE_PEER),
    etcdAddresses: clients.map(formatAddress).join(","),
    ...settingsOf(options, clients, peer!),
  };
  const ignored = [...options.keys()].filter((option) => {
    return !TRANSLATED.has(option) && !WITHOUT_MEANING.has(option) && isOn(options.get(option)!);
  });
  return { name, dataDir, flags, ignored, cluster, isSecure: clients[0]!.isSecure };
}

/** Settings with which a node behaves like etcd. Variables and the configuration file of Quorate override them. */
export function presetsIn(environment: NodeJS.ProcessEnv): Translation["flags"] {
  return {
    services: "etcd",
    // As in etcd, URLs decide about encryption.
    insecure: true,
    // Certificates that were made for etcd name no operator.
    etcdClientsAreOperators: environment["QUORATE_OPERATORS"] === undefined,
  };
}

/** The members as a value of `--cluster`. */
export function listOf(cluster: Translation["cluster"]): string {
  return cluster.map((member) => `${member.name}=${formatAddress(member)}`).join(",");
}

/** `host:port` for status and operations of the member with this peer address. */
export function statusAddressOf({ host, port }: Address): string {
  return formatAddress({ host, port: port + HTTP_ABOVE_PEER });
}

function isOn(value: string): boolean {
  return !["", "false", "off"].includes(value);
}

function settingsOf(
  options: EtcdOptions,
  clients: readonly ServerUrl[],
  peer: ServerUrl,
): Readonly<Record<string, string | boolean>> {
  const settings: Record<string, string | boolean> = {};
  const isSecure = clients.some((url) => url.isSecure);
  for (const [name, option] of Object.entries(SAME)) {
    const value = options.get(option);
    // As in etcd, certificates have no effect with http URLs.
    const isUsed = !name.endsWith("File") || (name.startsWith("peer") ? peer.isSecure : isSecure);
    if (value !== undefined && isUsed) settings[name] = value;
  }
  // etcd requires certificates of clients as soon as it has an authority for them, even with --client-cert-auth=false.
  const hasAuthority = (options.get("trusted-ca-file") ?? "") !== "";
  if (isSecure && (hasAuthority || options.get("client-cert-auth") === "true")) {
    settings["clientCertAuth"] = true;
  }
  const advertised = options.get("advertise-client-urls") ?? "";
  // Otherwise the list of members has the member's host for peers.
  if (advertised.split(",").every(isReachable)) settings["etcdAdvertiseUrls"] = advertised;
  const quota = Number(options.get("quota-backend-bytes") ?? 0);
  if (quota > 0) settings["quotaBytes"] = String(quota);
  const retention = options.get("auto-compaction-retention");
  if (retention !== undefined) {
    const isPeriodic = options.get("auto-compaction-mode") !== "revision";
    settings["autoCompactionRetention"] = isPeriodic ? periodOf(retention) : retention;
  }
  const progress = options.get("watch-progress-notify-interval");
  if (progress !== undefined) {
    const ms = msIn("watch-progress-notify-interval", progress);
    // In etcd, 0 selects the default, and less than 100 ms counts as 100 ms.
    if (ms > 0) settings["watchProgressMs"] = String(Math.max(100, Math.round(ms)));
  }
  const level = options.get("debug") === "true" ? "debug" : options.get("log-level");
  if (level !== undefined) settings["logLevel"] = level === "panic" ? "fatal" : level;
  const token = options.get("auth-token");
  if (token !== undefined) settings["authToken"] = token;
  return settings;
}

/** A retention in whole seconds. A number alone stands for hours. */
function periodOf(retention: string): string {
  const isHours = /^\d*$/.test(retention);
  const ms = msIn("auto-compaction-retention", isHours ? `${Number(retention)}h` : retention);
  return `${Math.ceil(ms / 1000)}s`;
}

function msIn(option: string, text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined) throw usage(`--${option}: "${text}" must be a duration such as 1m30s`);
  return ms;
}

/** Whether a client can connect to a URL. Scripts often advertise the address to listen on, such as 0.0.0.0. */
function isReachable(text: string): boolean {
  const url = parseUrl(text.trim());
  return url !== undefined && url.port > 0 && !["0.0.0.0", "::"].includes(url.host);
}

/** Reads `http://HOST:PORT,…`, all with the same scheme. */
function urlsIn(option: string, list: string): readonly ServerUrl[] {
  const urls = list.split(",").map((text): ServerUrl => {
    const url = parseUrl(text.trim());
    if (url === undefined) throw usage(`--${option}: "${text}" must be http://HOST:PORT`);
    const { host, port, isSecure } = url;
    return { host: host === "localhost" ? "127.0.0.1" : host, port, isSecure };
  });
  if (urls.some(({ isSecure }) => isSecure !== urls[0]!.isSecure)) {
    throw usage(`--${option}: http and https at the same time are not supported`);
  }
  return urls;
}

/** Reads `n1=http://HOST:PORT,…`. A member has one URL. */
function clusterIn(list: string): readonly Member[] {
  const members = new Map<string, Address>();
  for (const part of list.split(",")) {
    const equals = part.indexOf("=");
    const name = part.slice(0, Math.max(0, equals)).trim();
    const [url] = urlsIn("initial-cluster", part.slice(equals + 1));
    if (!members.has(name)) members.set(name, url!);
  }
  return Array.from(members, ([name, { host, port }]) => ({ name, host, port }));
}
