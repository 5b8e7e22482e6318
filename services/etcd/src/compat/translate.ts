/** Translates the settings of etcd into those of a node with the etcd service. */

import path from "node:path";

import { formatUrl, listenersAt, type ServerUrl } from "@quorate/net";

import type { MemberFlags } from "../settings.ts";
import { type LogRotation, logRotationOf } from "./log-rotation.ts";
import { memberDirectory } from "./member-directory.ts";
import type { EtcdOptions } from "./options.ts";
import { isReachable, listOf, type MemberUrls, nodeName, urlIn, urlsOf } from "./urls.ts";
import { usage } from "./usage.ts";

type Flags = Readonly<Record<string, string | boolean>>;

export interface Translation {
  /**
   * The member's node name in the replicated log. If the data directory already records a name, that name is used
   * instead.
   */
  readonly name: string;
  /** The value of `--data-dir`. */
  readonly root: string;
  /** The directory that holds the member's files. */
  readonly dataDir: string;
  /** The value of `--wal-dir`. Undefined if the write-ahead log stays with the other files. */
  readonly logDir: string | undefined;
  readonly urls: MemberUrls;
  /** The settings for `quorate serve` by name, except those for the cluster and for certificates. */
  readonly flags: Flags;
  readonly member: MemberFlags;
  /** Whether a member may only be removed while a majority of the other voters is running. */
  readonly checksRemovals: boolean;
  /** Where the log is written, as file descriptors and paths. */
  readonly logOutputs: readonly (number | string)[];
  /** How the file among those outputs is rotated. Undefined if it is not. */
  readonly logRotation: LogRotation | undefined;
}

/** Maps Quorate's settings to the flags of `quorate etcd` that have the same meaning and values. */
const SAME: Readonly<Record<string, string>> = {
  electionMs: "election-timeout",
  heartbeatMs: "heartbeat-interval",
  maxTxnOps: "max-txn-ops",
  maxRequestBytes: "max-request-bytes",
  authToken: "auth-token",
  authTokenTtl: "auth-token-ttl",
  bcryptCost: "bcrypt-cost",
  quotaMemoryBytes: "quota-memory-bytes",
};

const DESCRIPTORS: Readonly<Record<string, number>> = {
  default: 2,
  stderr: 2,
  stdout: 1,
  // systemd sends a unit's standard error to the journal.
  "systemd/journal": 2,
};

/** Quorate's maximum values for two settings that have no limit in etcd. */
const MAX_QUOTA_BYTES = 2 ** 40;
const MAX_STREAMS = 2 ** 31 - 1;

/**
 * Translates etcd's settings into those of a node.
 * @throws ServerError for settings that Quorate cannot follow.
 */
export function translate(options: EtcdOptions, hasNodeData: (directory: string) => boolean): Translation {
  const alias = options.get("name") ?? "default";
  const name = nodeName(alias);
  const urls = urlsOf(options, alias);
  const root = options.get("data-dir") ?? `${alias}.etcd`;
  const logDir = logDirOf(options, root);
  const dataDir = memberDirectory(root, logDir, `--name ${name} --cluster ${listOf(urls.cluster)}`, hasNodeData);
  if (options.get("auth-token")?.startsWith("jwt") === true) {
    options.drop(["auth-token-ttl"], "the lifetime of JSON Web Tokens is set by ttl= in --auth-token");
  }
  const flags: Record<string, string | boolean> = { dataDir, ...limitsOf(options), ...historyOf(options) };
  for (const [setting, flag] of Object.entries(SAME)) {
    const value = options.get(flag);
    if (value !== undefined) flags[setting] = value;
  }
  // The user has set a heartbeat interval, and presumably chose it for etcd's default election timeout. So unless a
  // timeout is given too, use etcd's default instead of Quorate's shorter one.
  if ("heartbeatMs" in flags) flags["electionMs"] ??= "1000";
  const listed = options.list("advertise-client-urls");
  const advertised = listed.length > 0 ? listed.map((url) => urlIn("advertise-client-urls", url)) : urls.clients;
  if (advertised.every(isReachable)) flags["etcdAdvertiseUrls"] = urlList(advertised);
  else
    options.drop(
      ["advertise-client-urls"],
      "clients cannot connect to it, so the host of the peer URL is advertised to them instead",
    );
  if (urls.metrics.length > 0) flags["etcdMetricsUrls"] = urlList(urls.metrics);
  const level = options.isOn("debug") ? "debug" : options.get("log-level");
  if (level !== undefined) flags["logLevel"] = level === "panic" ? "fatal" : level;
  const outputs = [...options.list("log-outputs"), ...options.list("log-output")];
  const logOutputs = outputs.length === 0 ? [2] : [...new Set(outputs.map((each) => DESCRIPTORS[each] ?? each))];
  const logRotation = logRotationOf(options, logOutputs);
  const member = memberOf(options, alias, urls);
  const checksRemovals = options.get("strict-reconfig-check") !== "false";
  return { name, root, dataDir, logDir, urls, flags, member, checksRemovals, logOutputs, logRotation };
}

/** Settings with which a node behaves like etcd. Variables and the configuration file of Quorate override them. */
export function presetsIn(environment: NodeJS.ProcessEnv): Flags {
  return {
    services: "etcd",
    // As in etcd, the scheme of each URL decides whether it is encrypted.
    insecure: true,
    // As in etcd, only clients compact, unless a flag says otherwise.
    autoCompactionRetention: "0",
    // etcd has no flag for rejoining. Without it, a grown cluster's only founder could not return after losing its
    // disk.
    rejoin: true,
    // Certificates that were made for etcd do not mark anyone as a Quorate operator. So all of etcd's clients count as
    // operators, unless `QUORATE_OPERATORS` is set.
    etcdClientsAreOperators: environment["QUORATE_OPERATORS"] === undefined,
  };
}

/** Replaces the flags of `quorate serve` in a message with those of etcd. */
export function withEtcdFlags(message: string): string {
  return message
    .replaceAll("--election-ms", "--election-timeout")
    .replaceAll("--heartbeat-ms", "--heartbeat-interval")
    .replaceAll("--quota-bytes", "--quota-backend-bytes");
}

function logDirOf(options: EtcdOptions, root: string): string | undefined {
  const given = options.get("wal-dir");
  const member = path.resolve(root, "member");
  // Some installers spell out the default place of the log.
  if (!given || path.resolve(given) === path.join(member, "wal")) return undefined;
  if (`${path.resolve(given)}${path.sep}`.startsWith(member + path.sep)) {
    throw usage(`--wal-dir must be outside ${member}`);
  }
  return given;
}

function urlList(urls: readonly ServerUrl[]): string {
  return urls.map(formatUrl).join(",");
}

function memberOf(options: EtcdOptions, alias: string, urls: MemberUrls): MemberFlags {
  const minPingMs = options.ms("grpc-keepalive-min-time");
  const intervalMs = options.ms("grpc-keepalive-interval");
  const timeoutMs = options.ms("grpc-keepalive-timeout");
  const hosts = options.list("host-whitelist");
  return {
    alias,
    listeners: listenersAt(urls.clients),
    httpListeners: listenersAt(urls.http),
    hasJsonGateway: options.get("enable-grpc-gateway") !== "false",
    certificatesNameUsers: options.isOn("client-cert-auth"),
    maxLearners: options.number("max-learners"),
    origins: options.list("cors"),
    hosts: hosts.includes("*") ? [] : hosts,
    keepalive: {
      ...(minPingMs !== undefined && { minPingMs }),
      ...(intervalMs !== undefined && { keepaliveMs: intervalMs }),
      ...(timeoutMs === 0 ? { keepaliveMs: 0 } : timeoutMs && { keepaliveTimeoutMs: timeoutMs }),
    },
  };
}

/**
 * Translates etcd's limits. In etcd, 0 selects a limit's default, and a negative quota means no quota. That quota was
 * chosen for a file on disk, so it says nothing about how much fits into this member's memory.
 */
function limitsOf(options: EtcdOptions): Flags {
  const quota = options.number("quota-backend-bytes") ?? 0;
  const quotaBytes = String(quota < 0 ? MAX_QUOTA_BYTES : quota);
  const streams = options.number("max-concurrent-streams") ?? 0;
  return {
    ...(quota !== 0 && { quotaBytes }),
    ...(streams !== 0 && { maxConcurrentStreams: String(Math.min(streams, MAX_STREAMS)) }),
  };
}

function historyOf(options: EtcdOptions): Flags {
  const flags: Record<string, string> = {};
  const mode = options.get("auto-compaction-mode") ?? "periodic";
  if (mode !== "periodic" && mode !== "revision") {
    throw usage("--auto-compaction-mode must be periodic or revision");
  }
  const retention = options.get("auto-compaction-retention");
  if (retention !== undefined) {
    const isNumber = /^\d+$/.test(retention);
    // A number alone stands for hours.
    const period = isNumber ? `${retention}h` : retention;
    const seconds = Math.ceil(options.ms("auto-compaction-retention", period)! / 1000);
    if (mode === "periodic") flags["autoCompactionRetention"] = `${seconds}s`;
    else if (isNumber) flags["autoCompactionRetention"] = retention;
    // In revision mode, etcd reads a duration as one revision per nanosecond, so in effect it never compacts.
    else options.note("--auto-compaction-retention", "revision mode needs a number of revisions");
  }
  const progressMs = options.ms("watch-progress-notify-interval") ?? 0;
  // In etcd, 0 selects the default, and less than 100 ms counts as 100 ms.
  if (progressMs > 0) flags["watchProgressMs"] = String(Math.max(100, Math.round(progressMs)));
  return flags;
}
