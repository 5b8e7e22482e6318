import { file, oneOf, type Setting, type SettingTable, toggle, wholeNumber } from "@quorate/service/settings";

/** The name and the id of the service's replicated group. */
export const GROUP = { name: "zookeeper", groupId: 2 } as const;

export interface ZooKeeperSettings {
  readonly zookeeperTickMs: number;
  readonly zookeeperSyncLimit: number;
  readonly zookeeperMinSessionMs: number;
  readonly zookeeperMaxSessionMs: number;
  readonly zookeeperLocalSessions: "off" | "on" | "upgraded";
  readonly zookeeperReadOnly: "off" | "on";
  readonly zookeeperContainerMs: number;
  readonly zookeeperMaxConnections: number;
  readonly zookeeperMaxConnectionsPerAddress: number;
  readonly zookeeperMaxOutstanding: number;
  readonly zookeeperMaxPacketBytes: number;
  readonly zookeeperBytes: number;
  /** The default of 0 means "automatic", so read this through `treeMemoryBytesOf`. */
  readonly zookeeperMemoryBytes: number;
  readonly zookeeperEnforceQuotas: boolean;
  readonly zookeeperAudit: boolean;
  readonly zookeeperWords: readonly string[];
  readonly zookeeperReconfig: boolean;
  readonly zookeeperSuperFile: string;
  readonly zookeeperSuperUsers: readonly string[];
  readonly zookeeperJaasFile: string;
  readonly zookeeperRequiredSchemes: readonly string[];
  readonly zookeeperSkipAcl: boolean;
  readonly zookeeperDigest: (typeof DIGESTS)[number] | "off";
  readonly zookeeperEnsembleNames: readonly string[];
}

/** The hash functions that Java has without further providers. */
export const DIGESTS = [
  "sha1",
  "sha224",
  "sha256",
  "sha384",
  "sha512",
  "sha3-224",
  "sha3-256",
  "sha3-384",
  "sha3-512",
  "md5",
] as const;

/**
 * Maximum size of a log command, which must fit into one message between servers. A command is a client's packet plus
 * up to 64 KiB that identify the client.
 */
export const MAX_COMMAND_BYTES: number = 48 << 20;
export const MAX_PACKET_BYTES: number = MAX_COMMAND_BYTES - (64 << 10);
const MAX_INT = 2 ** 31 - 1;

export const settings: SettingTable<ZooKeeperSettings> = {
  zookeeperTickMs: time(
    "ZooKeeper's tickTime; a server accepts no new clients after one tick without a leader",
    2000,
    1,
  ),
  zookeeperSyncLimit: {
    argument: "<ticks>",
    description: "ZooKeeper's syncLimit; a server closes its connections after this many ticks without a leader",
    ...wholeNumber("a number of ticks", 1, MAX_INT),
    fallback: 5,
  },
  zookeeperMinSessionMs: time("shortest timeout of a ZooKeeper session; 0 for 2 ticks", 0),
  zookeeperMaxSessionMs: time("longest timeout of a ZooKeeper session; 0 for 20 ticks", 0),
  zookeeperLocalSessions: {
    argument: "<mode>",
    description:
      "keep sessions local to their server; with upgraded, a session becomes global at its first ephemeral node",
    fallback: "off",
    ...oneOf(["off", "on", "upgraded"]),
  },
  zookeeperReadOnly: {
    argument: "<mode>",
    description: "read-only mode: without a leader, serve reads to ZooKeeper clients that allow it",
    fallback: "on",
    ...oneOf(["off", "on"]),
  },
  zookeeperContainerMs: time("time until an empty container node is deleted", 60_000),
  zookeeperMaxConnections: limit("connections from all ZooKeeper clients", 0),
  zookeeperMaxConnectionsPerAddress: limit("ZooKeeper connections from one address", 0),
  zookeeperMaxOutstanding: limit("outstanding requests of all ZooKeeper clients", 1000),
  zookeeperMaxPacketBytes: {
    argument: "<bytes>",
    description: "maximum size of a ZooKeeper request (jute.maxbuffer)",
    fallback: 0xfffff,
    isCompared: true,
    ...wholeNumber("a whole number of bytes", 1, MAX_PACKET_BYTES),
  },
  zookeeperBytes: {
    argument: "<bytes>",
    description: "size of ZooKeeper's tree in memory and on disk, above which writes are rejected",
    fallback: 2 ** 33,
    isCompared: true,
    ...wholeNumber("a whole number of bytes", 1_048_576, 68_719_476_736),
  },
  zookeeperMemoryBytes: {
    argument: "<bytes>",
    description:
      "size of ZooKeeper's tree in memory, above which writes are rejected; 0 for half of the heap, which is also the most",
    fallback: 0,
    isCompared: true,
    ...wholeNumber("a whole number of bytes", 0, 68_719_476_736),
  },
  zookeeperEnforceQuotas: { ...toggle("reject writes beyond the hard quotas in /zookeeper/quota"), isCompared: true },
  zookeeperAudit: toggle("log who makes each change to ZooKeeper's tree (audit log)"),
  zookeeperWords: {
    ...list("allowed four-letter words", "words such as ruok,cons, or *", /^([a-z]{4}|\*)$/),
    fallback: ["conf", "envi", "isro", "mntr", "ruok", "srvr", "stat"],
    isCompared: true,
  },
  zookeeperReconfig: { ...toggle("let ZooKeeper's reconfig change the members of the cluster"), isCompared: true },
  zookeeperSuperFile: { ...file("identity of ZooKeeper's administrator, as super:DIGEST"), isCompared: "presence" },
  zookeeperSuperUsers: {
    ...list(
      "additional ZooKeeper administrators",
      "sasl:USER or x509:SUBJECT, separated by semicolons",
      /^(sasl|x509):/,
      ";",
    ),
    isCompared: true,
  },
  zookeeperJaasFile: { ...file("JAAS file with ZooKeeper's SASL users in its Server section"), isCompared: "presence" },
  zookeeperRequiredSchemes: {
    ...list(
      "reject ZooKeeper clients without an identity of one of these schemes",
      "a comma-separated subset of sasl,digest,x509,ip",
      /^(sasl|digest|x509|ip)$/,
    ),
    isCompared: true,
  },
  zookeeperSkipAcl: { ...toggle("give every ZooKeeper client all permissions"), isCompared: true },
  zookeeperDigest: {
    argument: "<hash>",
    description: "hash algorithm for passwords of ZooKeeper's digest scheme; off rejects such logins",
    fallback: "sha1",
    isCompared: true,
    ...oneOf([...DIGESTS, "off"]),
  },
  zookeeperEnsembleNames: {
    ...list("reject ZooKeeper clients that expect an ensemble with another name", "names, separated by commas", /./),
    isCompared: true,
  },
};

function time(description: string, fallback: number, least: number = 0): Setting<number> {
  const kind = wholeNumber("a whole number of milliseconds", least, MAX_INT);
  return { argument: "<ms>", description, fallback, isCompared: true, ...kind };
}

function limit(what: string, fallback: number): Setting<number> {
  const description = `maximum number of ${what}; 0 for no limit`;
  return { argument: "<count>", description, fallback, ...wholeNumber("a whole number", 0, MAX_INT) };
}

/** A setting that holds a list, given as text with separators or as an array in the configuration file. */
function list(description: string, allowed: string, item: RegExp, separator: string = ","): Setting<readonly string[]> {
  const parse = (given: unknown) => {
    const items: readonly unknown[] = Array.isArray(given) ? given : String(given).split(separator);
    const value = items.map((each) => String(each).trim());
    return value.every((each) => item.test(each)) ? { value } : { reason: "" };
  };
  return { argument: "<list>", description, allowed, fallback: [], parse };
}
