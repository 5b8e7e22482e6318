/**
 * etcd's own settings, as etcd 3.4 to 3.7 read them: flags with one dash or two, variables such as ETCD_NAME, or a
 * configuration file, with which flags and variables have no effect.
 */

import { usage } from "./usage.ts";

/** Flags without an argument. As in Go, a value follows after `=` only. */
const SWITCHES = new Set(
  `auto-tls client-cert-auth compact-hash-check-enabled debug discovery-insecure-skip-tls-verify
  discovery-insecure-transport enable-distributed-tracing enable-grpc-gateway enable-lease-checkpoint
  enable-lease-checkpoint-persist enable-log-rotation enable-pprof enable-v2 force-new-cluster initial-corrupt-check
  initial-election-tick-advance memory-mlock peer-auto-tls peer-client-cert-auth peer-skip-client-san-verification
  pre-vote socket-reuse-address socket-reuse-port stop-grpc-service-on-defrag strict-reconfig-check
  txn-mode-write-with-shared-buffer unsafe-no-fsync`.split(/\s+/),
);
const WITH_VALUE = new Set(
  `advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention
  backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bcrypt-cost
  bootstrap-defrag-threshold-megabytes cert-file cipher-suites client-cert-allowed-hostname client-cert-file
  client-crl-file client-key-file compact-hash-check-time compaction-batch-limit compaction-sleep-interval config-file
  corrupt-check-time cors data-dir discovery discovery-cacert discovery-cert discovery-dial-timeout discovery-endpoints
  discovery-fallback discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password
  discovery-proxy discovery-request-timeout discovery-srv discovery-srv-name discovery-token discovery-user
  distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate
  distributed-tracing-service-name downgrade-check-time election-timeout enable-v2v3 feature-gates
  grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval host-whitelist
  initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token key-file
  listen-client-http-urls listen-client-urls listen-metrics-urls listen-peer-urls log-format log-level log-output
  log-outputs log-package-levels log-rotation-config-json logger max-concurrent-streams max-learners max-request-bytes
  max-snapshots max-txn-ops max-wals metrics name peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file
  peer-client-cert-file peer-client-key-file peer-crl-file peer-key-file peer-trusted-ca-file proxy proxy-dial-timeout
  proxy-failure-wait proxy-read-timeout proxy-refresh-interval proxy-write-timeout quota-backend-bytes
  raft-read-timeout raft-write-timeout self-signed-cert-validity snapshot-catchup-entries snapshot-count
  tls-max-version tls-min-version trusted-ca-file v2-deprecation wal-dir warning-apply-duration
  warning-unary-request-duration watch-progress-notify-interval`.split(/\s+/),
);
/** Later releases of etcd drop this prefix of a setting. */
const EXPERIMENTAL = /^experimental-/;

/** The spellings of Go's `strconv.ParseBool`. */
const TRUE = new Set(["1", "t", "T", "true", "True", "TRUE"]);
const FALSE = new Set(["0", "f", "F", "false", "False", "FALSE"]);

/** The settings that were given, by the names of their flags without `experimental-`. A switch is `true` or `false`. */
export type EtcdOptions = ReadonlyMap<string, string>;

/**
 * Returns only `help` if it is requested.
 * @throws ServerError for unknown flags, switches with other values, and unusable files.
 */
export async function readEtcdOptions(
  args: readonly string[],
  environment: Readonly<Partial<Record<string, string>>>,
): Promise<EtcdOptions> {
  const flags = readFlags(args);
  if (flags.has("help")) return flags;
  const file = flags.get("config-file") ?? environment["ETCD_CONFIG_FILE"] ?? "";
  // On demand, since the parser would slow down every start.
  if (file !== "") return normalized((await import("./config-file.ts")).readConfigFile(file));
  const names = [...SWITCHES, ...WITH_VALUE].flatMap((name) => [`experimental-${name}`, name]);
  const variables = names.flatMap((name) => {
    const value = environment[`ETCD_${name.replaceAll("-", "_").toUpperCase()}`];
    return value === undefined || value === "" ? [] : [[name, value] as const];
  });
  return normalized([...variables, ...flags]);
}

function normalized(options: readonly (readonly [string, string])[]): EtcdOptions {
  const entries = options.map(([given, value]) => {
    const name = given.replace(EXPERIMENTAL, "");
    if (!SWITCHES.has(name)) return [name, value] as const;
    if (TRUE.has(value) || FALSE.has(value)) return [name, String(TRUE.has(value))] as const;
    throw usage(`invalid boolean value "${value}" for -${given}`);
  });
  return new Map(entries);
}

function readFlags(args: readonly string[]): EtcdOptions {
  const flags = new Map<string, string>();
  for (let at = 0; at < args.length; at++) {
    const [, name, given] = /^--?([a-z0-9-]+)(?:=(.*))?$/s.exec(args[at]!) ?? [];
    if (name === undefined) throw usage(`'${args[at]}' is not a valid flag`);
    if (name === "help" || name === "h") return new Map([["help", "true"]]);
    const latest = name.replace(EXPERIMENTAL, "");
    const isSwitch = SWITCHES.has(latest);
    if (!isSwitch && !WITH_VALUE.has(latest))
      throw usage(`flag provided but not defined: -${name}`);
    const value = given ?? (isSwitch ? "true" : args[++at]);
    if (value === undefined) throw usage(`flag needs an argument: -${name}`);
    flags.set(name, value);
  }
  return flags;
}
