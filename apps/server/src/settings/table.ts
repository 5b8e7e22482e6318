/**
 * Every setting of a node. Flags, `QUORATE_*` variables, keys of the configuration file, help and
 * messages are generated from this table and from the services' tables.
 */

import { type EngineName, LEADER_TIMES, REPLICA_DEFAULTS } from "@quorate/consensus";
import { parseAddress } from "@quorate/net";
import type { Member, NamedPort } from "@quorate/service";
import {
  file,
  oneOf,
  parsedText,
  type Setting,
  type SettingTable,
  text,
  toggle,
  wholeNumber,
} from "@quorate/service/settings";

import {
  catalogue,
  engineChoices,
  parseEngines,
  parseServices,
  serviceChoices,
  DEFAULT_SERVICES,
} from "../catalogue.ts";
import { isAnyAddress, NODE_NAME, parseCluster } from "../members/members.ts";
import { LAST_PORT_BASE, NODE_PORTS } from "../ports.ts";

const LOG_LEVELS = ["trace", "debug", "info", "warn", "error", "fatal", "silent"] as const;

/** Settings that do not depend on the services. */
export interface NodeSettings {
  readonly name: string;
  readonly dataDir: string;
  readonly host: string;
  readonly portBase: number;
  readonly cluster: readonly Member[];
  readonly join: readonly string[];
  readonly joinAs: string;
  readonly rejoin: boolean;
  readonly clusterToken: string;
  readonly services: readonly string[];
  readonly consensus: ReadonlyMap<string, EngineName>;
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly clientCrlFile: string;
  readonly clientCertAuth: boolean;
  readonly allowAnonymous: boolean;
  readonly operators: readonly string[];
  readonly operatorTokenFile: string;
  readonly hostNames: readonly string[];
  readonly peerCertFile: string;
  readonly peerKeyFile: string;
  readonly peerTrustedCaFile: string;
  readonly peerCrlFile: string;
  readonly insecure: boolean;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly checkpointBytes: number;
  readonly scrubMs: number;
  readonly logLevel: (typeof LOG_LEVELS)[number];
}

const ports: readonly NamedPort[] = [...NODE_PORTS, ...catalogue.flatMap((service) => service.ports)];
const layout = ports
  .toSorted((a, b) => a.offset - b.offset)
  .map(({ name, offset }) => `+${offset} ${name}`)
  .join(", ");

const names = parsedText("a comma-separated list of host names", (list) => {
  const all = split(list);
  return all.every((name) => /^[A-Za-z0-9._-]+$/.test(name)) ? all : undefined;
});

export const nodeTable: SettingTable<NodeSettings> = {
  name: {
    argument: "<name>",
    description: "name of this node: one of those in --cluster, or a new one with --join",
    ...text("a name of at most 63 letters, digits, dots, dashes and underscores", (name) => NODE_NAME.test(name)),
    isPerNode: true,
  },
  dataDir: {
    argument: "<dir>",
    description: "data directory; created if missing, never deleted",
    ...text("the path of a directory", (path) => path !== ""),
  },
  host: {
    argument: "<host>",
    description: "address to listen on",
    // Reject a value with exactly one colon, because that is `host:port`. Several colons mean an IPv6 address.
    ...text(
      "a host name or an IP address, without a port",
      (host) => /^[A-Za-z0-9.:_%-]+$/.test(host) && host.split(":").length !== 2,
    ),
    fallback: "127.0.0.1",
    isPerNode: true,
  },
  portBase: {
    argument: "<port>",
    description: `first port of the node's block: ${layout}; 0 selects free ports`,
    ...wholeNumber("a port number", 0, LAST_PORT_BASE),
    fallback: 7500,
  },
  cluster: {
    argument: "<members>",
    description:
      "the members with their peer addresses: n1=HOST:PEERPORT,n2=…; quorate init founds a new cluster of them",
    allowed: "a comma-separated list of NAME=HOST:PEERPORT without duplicates",
    // `nodeSettings` replaces the empty list with a cluster that consists of this node alone.
    fallback: [],
    parse: (value) => parseCluster(String(value)),
    isPerNode: true,
  },
  join: {
    argument: "<members>",
    description: "join an existing cluster through these members: HOST:PEERPORT,… or http://HOST:PORT,…",
    ...parsedText("a comma-separated list of HOST:PEERPORT or http://HOST:PORT", (list) => {
      const contacts = split(list);
      const areAddresses = contacts.every((contact) => {
        return parseAddress(contact.replace(/^https?:\/\//, "")) !== undefined;
      });
      return areAddresses ? contacts : undefined;
    }),
    fallback: [],
    isPerNode: true,
  },
  joinAs: {
    argument: "<address>",
    description:
      "with --join, add this node to the cluster at this peer address (HOST:PEERPORT) instead of waiting for quorate members add; needs the operator token",
    ...text("HOST:PEERPORT, at which the other members can connect to this node", (address) => {
      const host = parseAddress(address)?.host;
      return host !== undefined && !isAnyAddress(host);
    }),
    fallback: "",
    isPerNode: true,
  },
  rejoin: {
    ...toggle("if the data is lost or rolled back, fetch it from the other members and keep the name"),
    isPerNode: true,
  },
  clusterToken: {
    argument: "<text>",
    description: "a name for the cluster; nodes with different ones refuse each other",
    ...text("a string of 1 to 1000 characters", ({ length }) => length >= 1 && length <= 1000),
    fallback: "quorate",
  },
  services: {
    argument: "<list>",
    description: `services to run: ${serviceChoices()}, or all`,
    allowed: `all, or a comma-separated list of ${serviceChoices()} without duplicates`,
    fallback: DEFAULT_SERVICES,
    parse: (value) => {
      const services = parseServices(Array.isArray(value) ? value : split(String(value)));
      return services === undefined ? { reason: "" } : { value: services };
    },
  },
  consensus: {
    argument: "<list>",
    description: "consensus protocol for each service of a new cluster: etcd=raft",
    ...parsedText(`a comma-separated list of SERVICE=PROTOCOL: ${engineChoices()}`, parseEngines),
    fallback: new Map(),
  },
  certFile: file("server certificate that clients see (PEM); enables TLS"),
  keyFile: file("private key of --cert-file (PEM)"),
  trustedCaFile: file("CA certificates that sign the clients' certificates (PEM)"),
  clientCrlFile: file("revocation lists for client certificates (PEM)"),
  clientCertAuth: toggle("reject clients without a certificate signed by --trusted-ca-file"),
  allowAnonymous: toggle("serve clients on other machines even if they have no certificate"),
  operators: {
    argument: "<names>",
    description: "DNS names in client certificates that grant operator rights, such as changing the members",
    ...names,
    fallback: ["operator"],
  },
  operatorTokenFile: file(
    "file with the operator token; created if missing (default: ~/.config/quorate/operator-token)",
  ),
  hostNames: {
    argument: "<names>",
    description: "further host names under which browsers and other HTTP clients may reach this node",
    ...names,
    fallback: [],
  },
  peerCertFile: file("certificate for connections between nodes (PEM)"),
  peerKeyFile: file("private key of --peer-cert-file (PEM)"),
  peerTrustedCaFile: file("CA certificates that sign the nodes' certificates (PEM)"),
  peerCrlFile: file("revocation lists for the nodes' certificates (PEM)"),
  insecure: toggle("listen without TLS even on addresses that other machines can reach"),
  electionMs: {
    argument: "<ms>",
    description: "election timeout: time without a heartbeat after which a new leader is elected",
    ...wholeNumber("a whole number of milliseconds", 50, 60_000),
    fallback: LEADER_TIMES.electionMs,
  },
  heartbeatMs: {
    argument: "<ms>",
    description: "interval between heartbeats of an idle leader",
    ...wholeNumber("a whole number of milliseconds", 5, 20_000),
    fallback: LEADER_TIMES.heartbeatMs,
  },
  checkpointBytes: {
    argument: "<bytes>",
    description:
      "log size that triggers a checkpoint; a large state waits for a longer log, and documents use a sixteenth of this",
    ...wholeNumber("a whole number of bytes", 65_536, 68_719_476_736),
    fallback: REPLICA_DEFAULTS.checkpointBytes,
  },
  scrubMs: {
    argument: "<ms>",
    description:
      "pause between two passes of the scrub, which reads all data on disk to find and repair damage; 0 turns it off",
    ...wholeNumber("a whole number of milliseconds", 0, 2_000_000_000),
    fallback: 3_600_000,
  },
  logLevel: {
    argument: "<level>",
    description: "minimum level of log messages, which are JSON lines on standard error",
    ...oneOf(LOG_LEVELS),
    fallback: "info",
  },
};

/** Explicitly configured ports, by setting name. */
export type PortSettings = Readonly<Record<string, number | undefined>>;

type AnyTable = Readonly<Record<string, Setting<unknown>>>;

/** `--http-port`, `--peer-port` and one flag for each port of a service, by setting name. */
export const portTable: SettingTable<PortSettings> = tableOf(ports);

/**
 * The settings grouped for display: first those that every node has, then each service's. Each section includes its
 * ports.
 */
export const sections: ReadonlyMap<string, AnyTable> = new Map<string, AnyTable>([
  ["every node", { ...nodeTable, ...tableOf(NODE_PORTS) }],
  ...catalogue.map((each) => [each.name, { ...tableOf(each.ports), ...each.settings }] as const),
]);

/** Every setting by name. */
export const settingTable: AnyTable = Object.fromEntries(
  [...sections.values()].flatMap((table) => Object.entries(table)),
);

function tableOf(some: readonly NamedPort[]): SettingTable<PortSettings> {
  return Object.fromEntries(
    some.map(({ name, offset, description }) => [
      portSetting(name),
      {
        argument: "<port>",
        description: `port for ${description} (default: port base + ${offset})`,
        ...wholeNumber("a port number", 0, 65_535),
        fallback: undefined,
        isPerNode: true,
      },
    ]),
  );
}

/** Formats a setting for the help text and the reference page: its flag, and its description with the default value. */
export function helpOf(
  name: string,
  { argument, description, fallback }: Setting<unknown>,
): readonly [flag: string, text: string] {
  const usual = Array.isArray(fallback) ? fallback.join(",") : fallback;
  const isPlain = typeof usual === "number" || (typeof usual === "string" && usual !== "");
  const flag = argument === undefined ? `--${kebab(name)}` : `--${kebab(name)} ${argument}`;
  return [flag, isPlain ? `${description} (default: ${usual})` : description];
}

/** Returns the name of a port's setting: `zookeeper-tls` → `zookeeperTlsPort`. */
export function portSetting(name: string): string {
  return `${name.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase())}Port`;
}

/** Converts a setting's name to its flag: `electionMs` → `election-ms`. */
export function kebab(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Converts a setting's name to its environment variable: `electionMs` → `QUORATE_ELECTION_MS`. */
export function variableOf(name: string): string {
  return `QUORATE_${kebab(name).replaceAll("-", "_").toUpperCase()}`;
}

function split(list: string): readonly string[] {
  return list.split(",").map((part) => part.trim());
}
