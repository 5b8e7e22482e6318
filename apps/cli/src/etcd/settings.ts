/**
 * etcd's own settings, as `etcd` reads them: flags with one dash or two, variables such as ETCD_NAME, or a configuration
 * file, with which flags and variables have no effect.
 */

import fs from "node:fs";

import { CliError } from "../errors.ts";

/** Flags without an argument. As in Go, a value follows after `=` only. */
const SWITCHES = new Set(
  `auto-tls client-cert-auth debug enable-grpc-gateway enable-pprof enable-v2 enable-log-rotation
  experimental-enable-distributed-tracing experimental-enable-lease-checkpoint
  experimental-enable-lease-checkpoint-persist experimental-initial-corrupt-check experimental-memory-mlock
  experimental-peer-skip-client-san-verification experimental-txn-mode-write-with-shared-buffer force-new-cluster
  initial-election-tick-advance peer-auto-tls peer-client-cert-auth peer-skip-client-san-verification pre-vote
  socket-reuse-address socket-reuse-port strict-reconfig-check unsafe-no-fsync`.split(/\s+/),
);
const WITH_VALUE = new Set(
  `advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention
  backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bcrypt-cost cert-file cipher-suites
  client-cert-allowed-hostname client-cert-file client-crl-file client-key-file compaction-batch-limit
  compaction-sleep-interval config-file corrupt-check-time cors data-dir discovery discovery-fallback discovery-proxy
  discovery-srv discovery-srv-name downgrade-check-time election-timeout feature-gates grpc-keepalive-interval
  grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls
  initial-cluster initial-cluster-state initial-cluster-token key-file listen-client-http-urls listen-client-urls
  listen-metrics-urls listen-peer-urls log-format log-level log-outputs log-package-levels log-rotation-config-json
  logger max-concurrent-streams max-learners max-request-bytes max-snapshots max-txn-ops max-wals metrics name
  peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-file peer-client-key-file
  peer-crl-file peer-key-file peer-trusted-ca-file proxy quota-backend-bytes self-signed-cert-validity snapshot-count
  tls-max-version tls-min-version trusted-ca-file v2-deprecation wal-dir warning-apply-duration
  warning-unary-request-duration watch-progress-notify-interval`.split(/\s+/),
);
/** Later releases of etcd drop the prefix of a setting that has proved itself. */
const EXPERIMENTAL = /^experimental-/;

/** Settings with an effect here that etcd 3.5 has with the prefix, and 3.6 without. */
const PROMOTED = ["watch-progress-notify-interval"];

/** The settings that were given, by the names of their flags. */
export type EtcdOptions = ReadonlyMap<string, string>;

/**
 * Returns only `help` if it is requested.
 * @throws CliError for unknown flags and unusable files.
 */
export function readEtcdOptions(
  args: readonly string[],
  environment: Readonly<Partial<Record<string, string>>>,
): EtcdOptions {
  const flags = readFlags(args);
  if (flags.has("help")) return flags;
  const file = flags.get("config-file") ?? environment["ETCD_CONFIG_FILE"] ?? "";
  if (file !== "") return byLatestNames(readFile(file));
  const names = [...SWITCHES, ...WITH_VALUE, ...PROMOTED.map((name) => `experimental-${name}`)];
  const variables = names.flatMap((name) => {
    const value = environment[`ETCD_${name.replaceAll("-", "_").toUpperCase()}`];
    return value === undefined || value === "" ? [] : [[name, value] as const];
  });
  return byLatestNames([...variables, ...flags]);
}

function byLatestNames(options: Iterable<readonly [string, string]>): EtcdOptions {
  const entries = Array.from(options, ([name, value]) => {
    const latest = name.replace(EXPERIMENTAL, "");
    return [PROMOTED.includes(latest) ? latest : name, value] as const;
  });
  return new Map(entries);
}

function readFlags(args: readonly string[]): EtcdOptions {
  const flags = new Map<string, string>();
  for (let at = 0; at < args.length; at++) {
    const [, name, given] = /^--?([a-z0-9-]+)(?:=(.*))?$/s.exec(args[at]!) ?? [];
    if (name === undefined) throw usage(`'${args[at]}' is not a valid flag`);
    if (name === "help" || name === "h") return new Map([["help", "true"]]);
    const isSwitch = SWITCHES.has(name);
    if (!isSwitch && !WITH_VALUE.has(name) && !EXPERIMENTAL.test(name)) {
      throw usage(`flag provided but not defined: -${name}`);
    }
    const value = given ?? (isSwitch ? "true" : args[++at]);
    if (value === undefined) throw usage(`flag needs an argument: -${name}`);
    flags.set(name, value);
  }
  return flags;
}

/**
 * Reads the part of YAML that these files use: a setting on each line, and two sections with indented ones.
 * @throws CliError that names the first other line.
 */
function readFile(file: string): EtcdOptions {
  const options = new Map<string, string>();
  let prefix = "";
  for (const [at, line] of fs.readFileSync(file, "utf8").split("\n").entries()) {
    const text = line.replace(/(^|\s)#.*$/, "").trimEnd();
    if (text === "" || text === "---") continue;
    const [, indent = "", name, given = ""] = /^(\s*)([a-z0-9-]+):(?:\s+(.*))?$/.exec(text) ?? [];
    const value = valueOf(given);
    if (name === undefined || value === undefined) {
      throw usage(`${file}, line ${at + 1}: only lines with NAME: VALUE are supported`);
    }
    const section = /^(client|peer)-transport-security$/.exec(name)?.[1];
    if (indent === "") prefix = "";
    if (section !== undefined) prefix = section === "peer" ? "peer-" : "";
    else if (value !== "") options.set(prefix + name, value);
  }
  return options;
}

/** The text of a value, quoted or not; a list in one line with commas. Undefined for other forms. */
function valueOf(text: string): string | undefined {
  const [, double, single, list, plain] =
    /^(?:"([^"\\]*)"|'([^']*)'|\[([^"'[\]]*)\]|([^"'[{|>&*!%@`][^"']*)?)$/.exec(text) ?? [""];
  if (text !== "" && (double ?? single ?? list ?? plain) === undefined) return undefined;
  return double ?? single ?? list?.replaceAll(/\s/g, "") ?? plain ?? "";
}

export function usage(reason: string): CliError {
  return new CliError({ code: "usage", reason });
}
