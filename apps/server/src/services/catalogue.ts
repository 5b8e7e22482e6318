/**
 * The services that a node can run. Ports, settings, help, status, and the available consensus
 * protocols follow from the row of a service. To add one, write a row here and a file that is
 * imported when a node runs the service.
 */

import type { EngineName } from "@quorate/consensus";

import { type Address, type ServerUrl, parseAddress, parseUrl } from "@quorate/net";

import type { PortRow } from "../ports.ts";
import type { PrepareService } from "../service.ts";
import {
  file,
  oneOf,
  parsedText,
  type SettingTable,
  text,
  toggle,
  wholeNumber,
} from "../settings/setting.ts";

/** @typeParam S - The service's own settings. */
export interface ServiceRow<S = object> {
  readonly name: string;
  /**
   * Id of the replicated group: the same on every node and never changed. 0 without replication.
   */
  readonly groupId: number;
  /** Supported consensus protocols, the default first; none without replication. */
  readonly engines: readonly EngineName[];
  /** Ports besides those of every node, that for clients first. Offsets are unique among all services. */
  readonly ports: readonly PortRow[];
  /**
   * Names of flags and variables follow from the keys, which must not be used by other settings.
   */
  readonly settings: SettingTable<S>;
  /** Returns the flags that are missing for access from other machines; "" if there are none. */
  readonly missingForExposure?: (settings: S) => string;
  /** The setting with a file that restricts clients. Without it, the service is open to all. */
  readonly accessSetting?: string;
  /** Packages that provide what the service imports, where they are optional; with versions, for messages. */
  readonly packages?: readonly string[];
  /** Whether the service, with these settings, runs on a single node only. */
  readonly isForOneNode?: (settings: S) => boolean;
  readonly load: () => Promise<PrepareService<S>>;
}

/** Web pages that may use a port. */
const origins = parsedText<"*" | readonly string[]>(
  "* or a comma-separated list of origins, such as https://a.example",
  (list) => {
    if (list === "*") return list;
    const all = list.split(",").map((origin) => origin.trim());
    return all.every((origin) => /^https?:\/\/[^/\s]+$/.test(origin)) ? all : undefined;
  },
);

const urls = parsedText(
  "a comma-separated list of http://HOST:PORT or https://HOST:PORT",
  (list) => {
    const all = list.split(",").map((each) => parseUrl(each.trim()));
    return all.every((each) => each !== undefined) ? all : undefined;
  },
);

export interface EtcdSettings {
  readonly quotaBytes: number;
  readonly authToken: string;
  readonly etcdAddresses: readonly Address[];
  readonly etcdAdvertiseUrls: readonly ServerUrl[];
  readonly etcdMetricsUrls: readonly ServerUrl[];
  readonly etcdClientsAreOperators: boolean;
  readonly watchProgressMs: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly autoCompactionRetention: string;
}

export interface SerfSettings {
  readonly gossipKeyFile: string;
}

const etcd: ServiceRow<EtcdSettings> = {
  name: "etcd",
  groupId: 1,
  engines: ["raft", "paxos", "zab"],
  ports: [{ name: "etcd", offset: 2, description: "etcd clients" }],
  settings: {
    quotaBytes: {
      argument: "<bytes>",
      description: "size of the etcd state, history included, above which writes are rejected",
      ...wholeNumber("a whole number of bytes", 1_048_576, 68_719_476_736),
      fallback: 2 ** 31,
      shared: true,
    },
    etcdAddresses: {
      argument: "<list>",
      description: "addresses for etcd clients instead of --host with --etcd-port: HOST:PORT,…",
      ...parsedText("a comma-separated list of HOST:PORT", (list) => {
        const addresses = list.split(",").map((each) => parseAddress(each.trim()));
        return addresses.every((each) => each !== undefined) ? addresses : undefined;
      }),
      fallback: [],
    },
    etcdAdvertiseUrls: {
      argument: "<list>",
      description:
        "this node's URLs in etcd's list of members, if clients use another host or port",
      ...urls,
      fallback: [],
    },
    etcdMetricsUrls: {
      argument: "<list>",
      description: "further ports with only etcd's metrics and health checks: http://HOST:PORT,…",
      ...urls,
      fallback: [],
    },
    etcdClientsAreOperators: toggle(
      "clients of etcd may change the members, as in etcd: limited only by its users and --trusted-ca-file",
    ),
    watchProgressMs: {
      argument: "<ms>",
      description: "interval of progress notifications to idle etcd watchers that request them",
      ...wholeNumber("a whole number of milliseconds", 100, 86_400_000),
      fallback: 600_000,
      shared: true,
    },
    authToken: {
      argument: "<options>",
      description:
        "what users of etcd get for their password: simple, or jwt,sign-method=RS256,priv-key=FILE",
      ...text("simple, or jwt with options", (options) => /^(?:simple$|jwt,)/.test(options)),
      fallback: "simple",
      shared: true,
    },
    maxTxnOps: {
      argument: "<count>",
      description: "operations that an etcd transaction may have",
      ...wholeNumber("a whole number", 1, 100_000),
      fallback: 128,
      shared: true,
    },
    maxRequestBytes: {
      argument: "<bytes>",
      description: "maximum size of a request of etcd clients",
      ...wholeNumber("a whole number of bytes", 1024, 15 << 20),
      fallback: 3 << 19,
      shared: true,
    },
    autoCompactionRetention: {
      argument: "<history>",
      description:
        "history that etcd keeps: a time such as 12h, or a number of revisions; 0 for all",
      ...text("a time such as 12h or 30m, a number of revisions, or 0", (retention) =>
        /^\d{1,12}[smh]?$/.test(retention),
      ),
      fallback: "0",
      shared: true,
    },
  },
  load: async () => (await import("./etcd.ts")).prepareEtcd,
};

export interface ZooKeeperSettings {
  readonly zookeeperSuperFile: string;
}

const zookeeper: ServiceRow<ZooKeeperSettings> = {
  name: "zookeeper",
  groupId: 2,
  engines: ["zab", "raft", "paxos"],
  ports: [
    { name: "zookeeper", offset: 3, description: "ZooKeeper clients" },
    {
      name: "zookeeper-tls",
      offset: 8,
      description: "ZooKeeper clients, if there are certificates",
    },
  ],
  settings: {
    zookeeperSuperFile: {
      ...file("identity of ZooKeeper's administrator, as super:DIGEST"),
      shared: true,
    },
  },
  load: async () => (await import("./zookeeper.ts")).prepareZooKeeper,
};

export interface ChubbySettings {
  readonly chubbyTokensFile: string;
}

const chubby: ServiceRow<ChubbySettings> = {
  name: "chubby",
  groupId: 3,
  engines: ["paxos", "raft", "zab"],
  ports: [{ name: "dns", offset: 9, description: "names in the lock service, over DNS (UDP)" }],
  settings: {
    chubbyTokensFile: {
      ...file("clients of the lock service: a name and its token on each line"),
      shared: true,
    },
  },
  accessSetting: "chubbyTokensFile",
  load: async () => (await import("./chubby.ts")).prepareChubby,
};

export interface TransactionsSettings {
  readonly keyspaces: readonly string[];
}

/** The group of a key space has this prefix before its name. */
export const KEYSPACE_PREFIX = "keyspace-";

/** The value of `--keyspaces` with which a node has these groups. They must be in the order of their ids. */
export function keyspacesIn(groups: readonly { readonly name: string }[]): readonly string[] {
  return groups
    .filter(({ name }) => name.startsWith(KEYSPACE_PREFIX))
    .map(({ name }) => name.slice(KEYSPACE_PREFIX.length));
}

const transactions: ServiceRow<TransactionsSettings> = {
  name: "transactions",
  groupId: 20,
  engines: ["raft", "paxos", "zab"],
  ports: [
    {
      name: "keyspaces",
      offset: 12,
      description: "etcd clients of the first of --keyspaces; the others follow",
    },
  ],
  settings: {
    keyspaces: {
      argument: "<list>",
      description: "key spaces for transactions beside that of etcd, the same on every node",
      ...parsedText("up to 8 names of lower-case letters, digits, - and _, with commas", (list) => {
        const names = list.split(",").map((name) => name.trim());
        const areNames = names.every((name) => /^[a-z0-9][a-z0-9_-]{0,31}$/.test(name));
        const areNew = new Set([...names, "etcd"]).size === names.length + 1;
        return areNames && areNew && names.length <= 8 ? names : undefined;
      }),
      fallback: [],
      shared: true,
    },
  },
  load: async () => (await import("./transactions.ts")).prepareTransactions,
};

const serf: ServiceRow<SerfSettings> = {
  name: "serf",
  groupId: 0,
  engines: [],
  ports: [
    { name: "serf", offset: 5, description: "gossip, UDP and TCP" },
    { name: "serf-rpc", offset: 6, description: "clients of serf" },
  ],
  settings: {
    gossipKeyFile: file("gossip between nodes, UDP and TCP"),
  },
  missingForExposure: ({ gossipKeyFile }) =>
    gossipKeyFile === "" ? "--gossip-key-file (or --services without serf)" : "",
  load: async () => (await import("./serf.ts")).prepareSerf,
};

export interface DocumentsSettings {
  readonly documentsKeyFile: string;
  readonly documentsOrigins: "*" | readonly string[];
  readonly documentsBytes: number;
  readonly documentsRate: number;
}

const documents: ServiceRow<DocumentsSettings> = {
  name: "documents",
  // The next id is that of the exchange of awareness states.
  groupId: 40,
  engines: ["raft", "paxos", "zab"],
  // Clients use the HTTP port of the node.
  ports: [],
  settings: {
    documentsKeyFile: {
      ...file("key that signs tokens for documents; without it, clients need none"),
      shared: true,
    },
    documentsOrigins: {
      argument: "<list>",
      description:
        "web pages on other hosts that may use documents: https://app.example.com,… or *",
      ...origins,
      fallback: [],
      shared: true,
    },
    documentsBytes: {
      argument: "<bytes>",
      description: "size of all documents, with their versions, above which edits are refused",
      ...wholeNumber("a whole number of bytes", 1_048_576, 68_719_476_736),
      fallback: 2 ** 30,
      shared: true,
    },
    documentsRate: {
      argument: "<number>",
      description: "messages of a client in a second, beyond which it is read more slowly",
      ...wholeNumber("a whole number of messages", 1, 1_000_000),
      fallback: 500,
      shared: true,
    },
  },
  accessSetting: "documentsKeyFile",
  load: async () => (await import("./documents.ts")).prepareDocuments,
};

/** The protocols that produce the blocks of an Ethereum chain. `dev`: a single node without consensus. */
const CHAINS = ["dev", "proof-of-authority", "proof-of-stake", "proof-of-work"] as const;

export interface EthereumSettings {
  /** Empty: see {@link chainKindOf}. */
  readonly chain: "" | (typeof CHAINS)[number];
  readonly chainId: number;
  readonly ethereumOrigins: "*" | readonly string[];
  /** Addresses of the first validators; empty: derived from the names of the founders. */
  readonly validators: readonly string[];
  readonly genesisFile: string;
  /** 0: all. */
  readonly stateHistory: number;
  readonly validatorKeyFile: string;
  readonly validatorPasswordFile: string;
}

/** A recovered cluster has one founder, too. With its validators it must not become a chain on which clients set balances. */
export function chainKindOf(
  { chain, validators }: Pick<EthereumSettings, "chain" | "validators">,
  founderCount: number,
): (typeof CHAINS)[number] {
  if (chain !== "") return chain;
  return founderCount === 1 && validators.length === 0 ? "dev" : "proof-of-authority";
}

const ethereum: ServiceRow<EthereumSettings> = {
  name: "ethereum",
  // The engine; the exchange of transactions has the next id.
  groupId: 30,
  engines: [],
  ports: [
    { name: "ethereum", offset: 7, description: "Ethereum clients: JSON-RPC, HTTP and WebSocket" },
  ],
  settings: {
    chain: {
      argument: "<kind>",
      description:
        "kind of the Ethereum chain: dev (for tests; default of a single node), proof-of-authority, proof-of-stake or proof-of-work",
      ...oneOf(CHAINS),
      fallback: "",
      shared: true,
    },
    chainId: {
      argument: "<number>",
      description: "id of the Ethereum chain, which wallets show and signatures contain",
      ...wholeNumber("a whole number", 1, 2 ** 32),
      fallback: 31_337,
      shared: true,
    },
    ethereumOrigins: {
      argument: "<list>",
      description: "web pages that may use the Ethereum port: https://app.example.com,… or *",
      ...origins,
      fallback: "*",
      shared: true,
    },
    validators: {
      argument: "<list>",
      description: "addresses of the Ethereum chain's first validators, the same on every node",
      ...parsedText("a comma-separated list of addresses, 0x… with 40 digits", (list) => {
        const addresses = list.toLowerCase().split(",");
        return addresses.every((each) => /^0x[0-9a-f]{40}$/.test(each)) ? addresses : undefined;
      }),
      fallback: [],
      shared: true,
    },
    genesisFile: {
      ...file("first accounts of an Ethereum chain with validators, in go-ethereum's format"),
      shared: true,
    },
    stateHistory: {
      argument: "<blocks>",
      description:
        "for how many blocks an Ethereum chain with validators keeps the state, at least 128; 0: all",
      ...wholeNumber("0 or a whole number from 128 on", 0, 2 ** 32),
      fallback: 0,
    },
    validatorKeyFile: file("key with which this node signs Ethereum blocks: an encrypted keystore"),
    validatorPasswordFile: file("password of --validator-key-file"),
  },
  packages: ["@ethereumjs/vm@10", "classic-level@3"],
  isForOneNode: ({ chain }) => chain === "dev",
  load: async () => (await import("./ethereum.ts")).prepareEthereum,
};

// The functions of a row get only the settings from its own table.
export const catalogue = [
  etcd,
  zookeeper,
  chubby,
  transactions,
  serf,
  ethereum,
  documents,
] as readonly unknown[] as readonly ServiceRow[];

/** Services that a node runs by default. */
export const USUAL_SERVICES: readonly string[] = ["etcd", "serf"];

/** The rows of some services, in the order of the catalogue. */
export function rowsOf(names: readonly string[]): readonly ServiceRow[] {
  return catalogue.filter(({ name }) => names.includes(name));
}

/** Whether one of these services has a replicated log, which needs a majority of the nodes. */
export function needMajority(names: readonly string[]): boolean {
  return rowsOf(names).some(({ engines }) => engines.length > 0);
}

/** The protocol that replicates a service; "" without replication. */
export function engineOf(
  { name, engines }: ServiceRow,
  chosen: ReadonlyMap<string, EngineName>,
): EngineName | "" {
  return chosen.get(name) ?? engines[0] ?? "";
}

/** For messages: `etcd, serf`. */
export function serviceChoices(): string {
  return catalogue.map(({ name }) => name).join(", ");
}

/** For messages: `etcd on raft or paxos`. */
export function engineChoices(): string {
  return catalogue
    .filter(({ engines }) => engines.length > 0)
    .map(({ name, engines }) => `${name} on ${engines.join(" or ")}`)
    .join(", ");
}

/**
 * Validates a list of services; `all` selects all. Undefined for unknown, duplicate or missing
 * names.
 */
export function parseServices(names: readonly unknown[]): readonly string[] | undefined {
  if (names.length === 1 && names[0] === "all") return catalogue.map(({ name }) => name);
  const known = names.filter((name) => catalogue.some((row) => row.name === name));
  const isValid = known.length === names.length && new Set(names).size === names.length;
  // All names were found in the catalogue.
  return isValid && names.length > 0 ? (known as readonly string[]) : undefined;
}

/** Reads `etcd=raft,…`; undefined for an unknown service or protocol, or a service listed twice. */
export function parseEngines(text: string): ReadonlyMap<string, EngineName> | undefined {
  const engines = new Map<string, EngineName>();
  for (const part of text.split(",")) {
    const [name = "", asked = "", ...rest] = part.split("=").map((each) => each.trim());
    const row = catalogue.find((each) => each.name === name);
    const engine = row?.engines.find((each) => each === asked);
    if (engine === undefined || rest.length > 0 || engines.has(name)) return undefined;
    engines.set(name, engine);
  }
  return engines;
}
