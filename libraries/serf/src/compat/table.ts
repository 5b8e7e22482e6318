/**
 * The table of all settings of `quorate agent`. Each has its flag in `serf agent`, its key in Serf's configuration
 * files, and its type. Parsing, help and shell completion are all derived from this table. Meanings and defaults are
 * Serf's unless noted. A setting that is nested in a block of the file is prefixed with the block's name.
 */

export interface AgentSettings {
  readonly node_name: string;
  readonly role: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly tags_file: string;
  readonly bind: string;
  readonly interface: string;
  readonly advertise: string;
  readonly encrypt_key: string;
  readonly keyring_file: string;
  readonly log_level: string;
  readonly rpc_addr: string;
  readonly rpc_auth: string;
  readonly protocol: number;
  readonly profile: string;
  readonly start_join: readonly string[];
  readonly replay_on_join: boolean;
  readonly retry_join: readonly string[];
  readonly retry_interval: number;
  readonly retry_max_attempts: number;
  readonly event_handlers: readonly string[];
  readonly snapshot_path: string;
  readonly rejoin_after_leave: boolean;
  readonly leave_on_terminate: boolean;
  readonly skip_leave_on_interrupt: boolean;
  readonly reconnect_interval: number;
  readonly reconnect_timeout: number;
  readonly tombstone_timeout: number;
  readonly broadcast_timeout: number;
  readonly disable_name_resolution: boolean;
  readonly disable_coordinates: boolean;
  readonly enable_compression: boolean;
  readonly query_size_limit: number;
  readonly query_response_size_limit: number;
  readonly user_event_size_limit: number;
  readonly validate_node_names: boolean;
  readonly discover: string;
  readonly "mdns.interface": string;
  readonly "mdns.disable_ipv4": boolean;
  readonly "mdns.disable_ipv6": boolean;
  readonly enable_syslog: boolean;
  readonly syslog_facility: string;
  readonly statsite_addr: string;
  readonly statsd_addr: string;
  readonly metrics_addr: string;
  readonly required_tags: Readonly<Record<string, string>>;
}

export type AgentSetting = keyof AgentSettings;

/** The type of a setting's value. A duration is written like `1m30s`, and held in milliseconds. */
export type Kind = "text" | "secret" | "list" | "switch" | "number" | "duration" | "tags";

export interface AgentRow<K extends AgentSetting = AgentSetting> {
  readonly kind: Kind;
  /**
   * The setting's command-line flag, if it has one. For a secret, the flag is recognised only to be refused, because
   * every user of the machine can see a process's arguments.
   */
  readonly flag?: string;
  /** An environment variable with the same meaning. */
  readonly variable?: string;
  readonly argument?: string;
  readonly description: string;
  readonly fallback: AgentSettings[K];
}

export const agentTable: { readonly [K in AgentSetting]: AgentRow<K> } = {
  node_name: text("node", "<name>", "name of this node (default: the host name)"),
  role: text("role", "<role>", "deprecated form of -tag role=…"),
  tags: {
    kind: "tags",
    flag: "tag",
    argument: "<key=value>",
    description: "tag of this node; may be repeated",
    fallback: {},
  },
  tags_file: text("tags-file", "<file>", "file with tags; not together with -tag"),
  bind: text("bind", "<address>", "address to listen on, UDP and TCP (default: 0.0.0.0:7946)", "0.0.0.0"),
  interface: text("iface", "<name>", "network interface to listen on"),
  advertise: text("advertise", "<address>", "address to advertise to the other members"),
  /** The key that encrypts gossip: 16, 24 or 32 bytes in base64. */
  encrypt_key: secret("encrypt"),
  keyring_file: text(
    "keyring-file",
    "<file>",
    "file of the keys that encrypt gossip; not together with encrypt_key in a configuration file",
  ),
  log_level: text("log-level", "<level>", "trace, debug, info, warn or err (default: info)", "info"),
  rpc_addr: text(
    "rpc-addr",
    "<address>",
    "address for clients such as serf members (default: 127.0.0.1:7373)",
    "127.0.0.1:7373",
  ),
  /** The password of RPC clients. The `serf` command reads it from the same environment variable. */
  rpc_auth: { ...secret("rpc-auth"), variable: "SERF_RPC_AUTH" },
  protocol: {
    kind: "number",
    flag: "protocol",
    argument: "<version>",
    description: "version of Serf's protocol, 2 to 5 (default: 5)",
    fallback: 5,
  },
  profile: text("profile", "<name>", "timing: lan, wan or local (default: lan)", "lan"),
  start_join: list("join", "<address>", "agent to join at start; exits if that fails; may be repeated"),
  replay_on_join: toggle("replay", "deliver past events after a join"),
  retry_join: list("retry-join", "<address>", "agent to join, with retries; may be repeated"),
  retry_interval: duration("retry-interval", "interval of -retry-join (default: 30s)", 30_000),
  retry_max_attempts: {
    kind: "number",
    flag: "retry-max",
    argument: "<count>",
    description: "maximum number of attempts (default: 0, no limit)",
    fallback: 0,
  },
  event_handlers: list("event-handler", "<handler>", "command or webhook for events; may be repeated"),
  snapshot_path: text("snapshot", "<file>", "file in which members are saved, to rejoin after a restart"),
  rejoin_after_leave: toggle("rejoin", "rejoin even after a leave"),
  leave_on_terminate: toggle("leave-on-terminate", "leave on SIGTERM too"),
  skip_leave_on_interrupt: toggle("skip-leave-on-interrupt", "do not leave on SIGINT"),
  reconnect_interval: duration(undefined, "interval of reconnection attempts to failed members", 30_000),
  reconnect_timeout: duration(undefined, "time until failed members are removed", 86_400_000),
  tombstone_timeout: duration(undefined, "time until members that have left are removed", 86_400_000),
  broadcast_timeout: duration("broadcast-timeout", "maximum time for gossiping a leave (default: 5s)", 5000),
  disable_name_resolution: toggle(undefined, "keep running if another member has the same name"),
  disable_coordinates: toggle(undefined, "disable network coordinates"),
  enable_compression: { ...toggle(undefined, "compress sent messages"), fallback: true },
  query_size_limit: bytes("of a query", 1024),
  query_response_size_limit: bytes("of a response", 1024),
  user_event_size_limit: bytes("of a user event", 512),
  validate_node_names: toggle(undefined, "reject names with characters other than letters, digits, dashes and dots"),
  discover: text("discover", "<cluster>", "not supported (multicast DNS): use -join"),
  "mdns.interface": text("mdns-iface", "<name>", "no effect: there is no multicast DNS"),
  "mdns.disable_ipv4": toggle("mdns-disable-ipv4", "no effect: there is no multicast DNS"),
  "mdns.disable_ipv6": toggle("mdns-disable-ipv6", "no effect: there is no multicast DNS"),
  enable_syslog: toggle("syslog", "no effect: logs go to standard error"),
  syslog_facility: inFiles("no effect: logs go to standard error"),
  statsite_addr: inFiles("no effect: see -metrics-addr"),
  statsd_addr: inFiles("no effect: see -metrics-addr"),
  required_tags: {
    kind: "tags",
    flag: "require-tag",
    argument: "<key=value>",
    description: "tag that all members must have; may be repeated",
    fallback: {},
  },
  metrics_addr: text("metrics-addr", "<address>", "address for Prometheus metrics, at /metrics"),
};

/** The Serf settings that are accepted but have no effect here, each with advice on what to use instead. */
export const WITHOUT_EFFECT: readonly { readonly settings: readonly AgentSetting[]; readonly instead: string }[] = [
  {
    settings: ["mdns.interface", "mdns.disable_ipv4", "mdns.disable_ipv6"],
    instead: "there is no multicast DNS: name agents with -join or -retry-join",
  },
  {
    settings: ["enable_syslog", "syslog_facility"],
    instead: "logs go to standard error: redirect them with systemd or logger(1)",
  },
  { settings: ["statsd_addr", "statsite_addr"], instead: "configure Prometheus to scrape -metrics-addr" },
];

/** Flags that are not settings themselves. */
export const CONFIG_FLAGS = ["config-file", "config-dir"] as const;
export const DISABLE_COMPRESSION = "disable-compression";

function text(
  flag: string,
  argument: string,
  description: string,
  fallback = "",
): AgentRow & { readonly fallback: string } {
  return { kind: "text", flag, argument, description, fallback };
}

function secret(flag: string): AgentRow & { readonly fallback: string } {
  return { kind: "secret", flag, argument: "<secret>", description: "refused", fallback: "" };
}

function inFiles(description: string): AgentRow & { readonly fallback: string } {
  return { kind: "text", description, fallback: "" };
}

function list(
  flag: string,
  argument: string,
  description: string,
): AgentRow & { readonly fallback: readonly string[] } {
  return { kind: "list", flag, argument, description, fallback: [] };
}

function toggle(flag: string | undefined, description: string): AgentRow & { readonly fallback: boolean } {
  return { kind: "switch", ...(flag === undefined ? {} : { flag }), description, fallback: false };
}

function duration(
  flag: string | undefined,
  description: string,
  fallback: number,
): AgentRow & { readonly fallback: number } {
  const named = flag === undefined ? {} : { flag, argument: "<duration>" };
  return { kind: "duration", ...named, description, fallback };
}

function bytes(what: string, fallback: number): AgentRow & { readonly fallback: number } {
  return { kind: "number", description: `maximum size in bytes ${what}`, fallback };
}
