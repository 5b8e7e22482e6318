import type { Http2Limits } from "@quorate/grpc";
import { type Listener, parseUrl, type ServerUrl, stateMemoryBytes } from "@quorate/net";
import { parsedText, type SettingTable, text, toggle, wholeNumber } from "@quorate/service/settings";

const urls = parsedText("a comma-separated list of http://HOST:PORT or https://HOST:PORT", (list) => {
  const all = list.split(",").map((each) => parseUrl(each.trim()));
  return all.every((each) => each !== undefined) ? all : undefined;
});

export interface EtcdSettings {
  readonly quotaBytes: number;
  /** The default of 0 means "automatic", so read this through {@link memoryQuotaOf}. */
  readonly quotaMemoryBytes: number;
  readonly authToken: string;
  readonly authTokenTtl: number;
  readonly bcryptCost: number;
  readonly etcdAdvertiseUrls: readonly ServerUrl[];
  readonly etcdMetricsUrls: readonly ServerUrl[];
  readonly etcdClientsAreOperators: boolean;
  readonly watchProgressMs: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly autoCompactionRetention: string;
}

/** The options that only the flags of `quorate etcd` can set, because a node's settings have no equivalent. */
export interface MemberFlags {
  /** The name that etcd's member list shows for this member. */
  readonly alias: string;
  /** The addresses at which clients are served, in place of the node's `etcd` port. */
  readonly listeners: readonly Listener[];
  /** Separate addresses for HTTP. If there are any, `listeners` serve only gRPC. */
  readonly httpListeners: readonly Listener[];
  readonly hasJsonGateway: boolean;
  /** Whether the common name of a client's certificate is its user. */
  readonly certificatesNameUsers: boolean;
  /** Maximum number of learners, or undefined for no limit. */
  readonly maxLearners: number | undefined;
  /** The origins of the web pages that may use the port, or `*` for all. */
  readonly origins: readonly string[];
  /** The allowed host names. If there are any, an HTTP request without TLS must name one of them. */
  readonly hosts: readonly string[];
  readonly keepalive: Partial<Pick<Http2Limits, "minPingMs" | "keepaliveMs" | "keepaliveTimeoutMs">>;
}

export interface MemberSettings extends EtcdSettings {
  readonly member?: MemberFlags | undefined;
}

/** Upper limit for `maxRequestBytes`, because a log entry must fit into one message between nodes. */
export const MAX_REQUEST_BYTES: number = 48 << 20;

export const settings: SettingTable<EtcdSettings> = {
  quotaBytes: {
    argument: "<bytes>",
    description: "size of the etcd state in memory and on disk, history included, above which writes are rejected",
    ...wholeNumber("a whole number of bytes", 1, 2 ** 40),
    fallback: 2 ** 31,
    isCompared: true,
  },
  quotaMemoryBytes: {
    argument: "<bytes>",
    description:
      "size of the etcd state in memory (keys, small values and leases), above which writes are rejected; 0 for what fits into the memory limit",
    ...wholeNumber("a whole number of bytes", 0, 2 ** 40),
    fallback: 0,
    isCompared: true,
  },
  etcdAdvertiseUrls: {
    argument: "<list>",
    description: "client URLs that etcd's member list shows for this node, if clients use a different host or port",
    ...urls,
    fallback: [],
    isPerNode: true,
  },
  etcdMetricsUrls: {
    argument: "<list>",
    description: "additional addresses that serve only etcd's metrics and health checks: http://HOST:PORT,…",
    ...urls,
    fallback: [],
    isPerNode: true,
  },
  etcdClientsAreOperators: {
    ...toggle("let etcd clients change the members, as in etcd; limited only by etcd's users and --trusted-ca-file"),
    isCompared: true,
  },
  watchProgressMs: {
    argument: "<ms>",
    description: "interval of progress notifications to idle etcd watchers that request them",
    ...wholeNumber("a whole number of milliseconds", 100, 86_400_000),
    fallback: 600_000,
  },
  authToken: {
    argument: "<options>",
    description:
      "type of the tokens that etcd users get when they log in: simple, or jwt,sign-method=RS256,priv-key=FILE",
    ...text("simple, or jwt with options", (options) => /^(?:simple$|jwt,)/.test(options)),
    fallback: "simple",
  },
  authTokenTtl: {
    argument: "<seconds>",
    description: "idle time after which a simple etcd token expires",
    ...wholeNumber("a whole number of seconds", 1, 2 ** 31),
    fallback: 300,
  },
  bcryptCost: {
    argument: "<cost>",
    description: "bcrypt cost for new passwords of etcd users; each step doubles the time",
    ...wholeNumber("a whole number", 4, 31),
    fallback: 10,
  },
  maxConcurrentStreams: {
    argument: "<count>",
    description:
      "maximum number of concurrent calls on one etcd connection; also the limit for all JSON calls together",
    ...wholeNumber("a whole number", 1, 2 ** 31 - 1),
    fallback: 2 ** 31 - 1,
  },
  maxTxnOps: {
    argument: "<count>",
    description: "maximum number of operations in an etcd transaction",
    ...wholeNumber("a whole number", 1, 2 ** 31 - 1),
    fallback: 128,
    isCompared: true,
  },
  maxRequestBytes: {
    argument: "<bytes>",
    description: "maximum size of an etcd request",
    ...wholeNumber("a whole number of bytes", 1, MAX_REQUEST_BYTES),
    fallback: 3 << 19,
    isCompared: true,
  },
  autoCompactionRetention: {
    argument: "<history>",
    description:
      "history that etcd keeps: auto for an hour, or less when a quota comes near; a time such as 12h; a number of revisions; 0 for all",
    ...text("auto, a time such as 12h or 30m, a number of revisions, or 0", (retention) =>
      /^(?:auto|\d{1,12}[smh]?)$/.test(retention),
    ),
    fallback: "auto",
    isCompared: true,
  },
};

/**
 * Returns the memory quota that this member proposes, in bytes. If the setting is 0, the quota is derived from the
 * member's memory. Members may propose different quotas, but they all enforce the one value that the replicated log
 * decides.
 */
export function memoryQuotaOf({ quotaBytes, quotaMemoryBytes }: EtcdSettings): number {
  if (quotaMemoryBytes > 0) return quotaMemoryBytes;
  return Math.min(quotaBytes, stateMemoryBytes());
}
