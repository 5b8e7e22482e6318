/**
 * Every flag of etcd 3.4 to 3.7, without the prefix `experimental-`, and how Quorate treats it. A flag is either
 * followed, or refused with a message that names an alternative, or it tunes a part of etcd that Quorate does not have.
 * In the last case, the member reports at startup that the flag has no effect.
 */

export type Treatment =
  | { readonly type: "followed" }
  /** The flag is refused, unless its value is empty, `false` or `off`. */
  | { readonly type: "refused"; readonly remedy: string }
  /** The flag has no effect. If Quorate always behaves as if the flag had a certain value, `actual` is that value. */
  | { readonly type: "internal"; readonly reason: string; readonly actual: string | undefined };

/** The boolean flags, which take no separate argument. As in Go, a value can only be given after `=`. */
export const SWITCHES: ReadonlySet<string> = new Set(
  words(`auto-tls client-cert-auth compact-hash-check-enabled debug discovery-insecure-skip-tls-verify
  discovery-insecure-transport enable-distributed-tracing enable-grpc-gateway enable-lease-checkpoint
  enable-lease-checkpoint-persist enable-log-rotation enable-pprof enable-v2 force-new-cluster initial-corrupt-check
  initial-election-tick-advance memory-mlock peer-auto-tls peer-client-cert-auth peer-skip-client-san-verification
  pre-vote socket-reuse-address socket-reuse-port stop-grpc-service-on-defrag strict-reconfig-check
  txn-mode-write-with-shared-buffer unsafe-no-fsync`),
);

const FOLLOWED = `advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention
  auto-tls bcrypt-cost cert-file cipher-suites client-cert-allowed-cn client-cert-allowed-hostname client-cert-auth
  client-crl-file config-file cors data-dir debug election-timeout enable-grpc-gateway enable-log-rotation
  force-new-cluster grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval
  host-whitelist initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token key-file
  listen-client-http-urls listen-client-urls listen-metrics-urls listen-peer-urls log-level log-output log-outputs
  log-rotation-config-json max-concurrent-streams max-learners max-request-bytes max-txn-ops name peer-auto-tls
  peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth peer-client-cert-file
  peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification peer-trusted-ca-file
  quota-backend-bytes self-signed-cert-validity strict-reconfig-check tls-max-version tls-min-version trusted-ca-file
  wal-dir watch-progress-notify-interval`;

/** The one flag that etcd does not have. Our messages recommend it, so every command that runs etcd accepts it. */
const MEMORY_QUOTA = "quota-memory-bytes";

/** The refused flags, keyed by the alternative that the error message suggests. */
const REFUSED: Readonly<Record<string, string>> = {
  "list the members in --initial-cluster": "discovery discovery-srv discovery-endpoints",
  "give clients the addresses of the members": "proxy",
  "only the v3 API is served. Make sure that no client uses v2": "enable-v2 enable-v2v3",
  "no spans are exported. Read the durations of calls from /metrics": "enable-distributed-tracing",
  "stop the previous process before you start the next one": "socket-reuse-port",
};

/**
 * The flags that have no effect, keyed by the reason. An entry `flag=value` means that Quorate always behaves as if the
 * flag had that value.
 */
const INTERNAL: Readonly<Record<string, string>> = {
  "checkpoints follow the size of the log (QUORATE_CHECKPOINT_BYTES), and replace the files before them":
    "snapshot-count snapshot-catchup-entries max-snapshots max-wals",
  "every write is synced": "unsafe-no-fsync=false",
  "there is no bbolt database": `backend-batch-interval backend-batch-limit backend-bbolt-freelist-type memory-mlock=false
    bootstrap-defrag-threshold-megabytes txn-mode-write-with-shared-buffer stop-grpc-service-on-defrag=false`,
  "compactions run in short steps between requests": "compaction-batch-limit compaction-sleep-interval",
  "members always compare digests of their states": `initial-corrupt-check=true corrupt-check-time
    compact-hash-check-enabled=true compact-hash-check-time`,
  "a new leader always continues the remaining time of a lease":
    "enable-lease-checkpoint=true enable-lease-checkpoint-persist=true",
  "elections always have a pre-vote": "pre-vote=true",
  "timeouts between members follow from --election-timeout, or are fixed":
    "initial-election-tick-advance raft-read-timeout raft-write-timeout",
  "listeners always reuse addresses": "socket-reuse-address=true",
  "the JSON gateway needs no connection to its own member": "client-cert-file client-key-file",
  "/metrics always has the histograms of calls": "metrics=extensive",
  "/metrics has the durations of calls, and the log has none": "warning-apply-duration warning-unary-request-duration",
  "there is no Go runtime to profile": "enable-pprof=false",
  "the log always has zap's JSON format, and one level": "logger=zap log-format=json log-package-levels",
  "there are no feature gates, v2 store or downgrades": "feature-gates v2-deprecation downgrade-check-time",
  "discovery is off": `discovery-cacert discovery-cert discovery-dial-timeout discovery-fallback
    discovery-insecure-skip-tls-verify discovery-insecure-transport discovery-keepalive-time discovery-keepalive-timeout
    discovery-key discovery-password discovery-proxy discovery-request-timeout discovery-srv-name discovery-token
    discovery-user`,
  "proxy mode is off": `proxy-dial-timeout proxy-failure-wait proxy-read-timeout proxy-refresh-interval
    proxy-write-timeout`,
  "tracing is off": `distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate
    distributed-tracing-service-name`,
};

export const FLAGS: ReadonlyMap<string, Treatment> = new Map<string, Treatment>([
  ...[...words(FOLLOWED), MEMORY_QUOTA].map((name) => [name, { type: "followed" }] as const),
  ...Object.entries(REFUSED).flatMap(([remedy, names]) => {
    return words(names).map((name) => [name, { type: "refused", remedy }] as const);
  }),
  ...Object.entries(INTERNAL).flatMap(([reason, names]) => {
    return words(names).map((word) => {
      const [name = "", actual] = word.split("=");
      return [name, { type: "internal", reason, actual }] as const;
    });
  }),
]);

/** The text of `quorate etcd --help`. */
export function help(): string {
  const list = (type: Treatment["type"]): string => {
    const flags = [...FLAGS].filter(([name, each]) => each.type === type && name !== MEMORY_QUOTA);
    return flags
      .map(([name]) => `--${name}`)
      .toSorted()
      .join(" ")
      .replaceAll(/(.{1,78})(?: |$)/g, "  $1\n");
  };
  return `Usage: quorate etcd [flags...]

run one member with etcd's own flags, ETCD_* variables or configuration file

Flags with the meaning that they have in etcd:
${list("followed")}
Unlike in etcd, --force-new-cluster has no effect if the previous start had it, too.

Keys and small values are in memory, so there is one more flag. --${MEMORY_QUOTA}
limits that part of the data. By default, the limit follows the member's memory.

Flags that are refused with a message that names the alternative:
${list("refused")}
Flags for parts of etcd that Quorate does not have. The member names them at its start, with the reason:
${list("internal")}
The other settings of quorate serve are read from QUORATE_* variables, or from the file in QUORATE_CONFIG.

Examples:
  quorate etcd --name infra0 --data-dir infra0.etcd
  quorate etcd --config-file /etc/etcd/etcd.yml
`;
}

function words(text: string): readonly string[] {
  return text.split(/\s+/);
}
