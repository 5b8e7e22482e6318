/** Resolves and validates all settings of a node, and loads the certificates from their files. */

import { isIP } from "node:net";

import { givenName, type NodeOptions, type PeerTls, readAdmissionState, type SharedSetting } from "@quorate/host";
import { type Address, isLoopback, parseAddress } from "@quorate/net";
import type { Member, NamedPort } from "@quorate/service";
import { ServerError } from "@quorate/service/settings";

import { refuseIncomplete } from "../backup/directory-swap.ts";
import { catalogue, servicesNamed } from "../catalogue.ts";
import { checkChainPlace } from "../chain/chain-place.ts";
import { isAnyAddress } from "../members/members.ts";
import { readSavedCluster, type SavedCluster } from "../members/saved-cluster.ts";
import { LAST_PORT_BASE, PEER, portIn } from "../ports.ts";
import type { Certificates, ClientPortTls } from "../tls.ts";
import { type NamedFile, readAuthorities, readIdentity, readRevocationLists } from "./certificates.ts";
import { checkExposure } from "./exposure.ts";
import { checkIndependent, independenceOf, isChainNode } from "./independence.ts";
import { keptFile, type KeptSettings, NOTHING_KEPT, readKept, withKept } from "./kept-settings.ts";
import { checkNames, checkTimes, type Resolved, resolveSettings, type Sources } from "./resolve.ts";
import { kebab, type NodeSettings, nodeTable, portSetting, portTable } from "./table.ts";

/** Validated settings with which a node can start. */
export interface CompleteSettings extends NodeSettings, Certificates {
  /** The members that are known at the start, this node included. */
  readonly cluster: readonly Member[];
  /** The names of the members that founded the cluster, or that would found it. */
  readonly founders: readonly string[];
  /** What the founders must have in common besides their names. See `NodeOptions`. */
  readonly foundingSettings?: string | undefined;
  /** When empty founders found the cluster. See `NodeOptions`. */
  readonly founding: NonNullable<NodeOptions["founding"]>;
  /** Whether a start with the same settings and an empty directory would found a cluster of one. */
  readonly foundsAlone: boolean;
  /**
   * How the node came into its cluster. While it is `joining`, it still has to fetch the settings that all members
   * share.
   */
  readonly membership: "founder" | "joined" | "joining";
  /**
   * Set if the node belongs to no cluster, because its service finds other nodes by itself. It describes such a node.
   */
  readonly independence?: string | undefined;
  /** The cluster-wide settings that the user gave explicitly, as opposed to defaults. */
  readonly given: Partial<Pick<NodeSettings, "cluster" | "clusterToken" | "consensus" | "services">>;
  /** Returns the number on which a port should listen, or 0 for any free port. */
  readonly portOf: (port: NamedPort) => number;
  /**
   * Where the peer port of a node inside an application listens. `host` then applies only to the ports for clients. The
   * members send their HTTP requests to each other's peer ports, so that no other port has to be open to the network.
   */
  readonly peerListener?: Address | undefined;
  /** The settings of each service, by its name. */
  readonly serviceSettings: ReadonlyMap<string, object>;
  readonly kept: KeptSettings;
  /** The cluster that has just accepted this node. The node saves it to disk when it starts, and founds no other. */
  readonly joinedCluster?: SavedCluster;
  /**
   * The files with certificates, keys and revocation lists. When one of these files changes, a running node reloads its
   * settings.
   */
  readonly certificateFiles: readonly string[];
  /**
   * Extra settings that members compare with each other to detect mismatches. The services' settings are compared
   * anyway.
   */
  readonly compared?: readonly SharedSetting[];
  /** Passed on to the host as the `addressOf` option of `NodeOptions`. */
  readonly addressOf?: NodeOptions["addressOf"];
  /** If false, a voter may be removed even if too few others are running. See `ClusterMembersOptions`. */
  readonly checksRemovals?: boolean;
  /** A directory outside the data directory for the write-ahead log. See `NodeOptions`. */
  readonly logDir?: string | undefined;
}

type ResolvedNode = Resolved<NodeSettings>;

const CERTIFICATE_FILES: readonly FileSetting[] = [
  "certFile",
  "keyFile",
  "trustedCaFile",
  "clientCrlFile",
  "peerCertFile",
  "peerKeyFile",
  "peerTrustedCaFile",
  "peerCrlFile",
];

/**
 * Resolves and validates a node's settings from flags, environment variables and the configuration file.
 * @param overrides - Settings that Quorate's own flags cannot express. They come from etcd's or ZooKeeper's
 *   configuration, or from the options of a node inside an application.
 * @throws ServerError that names the first invalid setting.
 */
export function nodeSettings(
  sources: Sources,
  overrides: Partial<Pick<CompleteSettings, "listeners" | "hostTls" | "peerTls" | "host" | "peerListener">> = {},
): CompleteSettings {
  checkNames(sources.flags, "flags");
  const resolved = resolveSettings(nodeTable, sources);
  const { values, given, sourceOf } = resolved;
  const { name, dataDir } = values;
  refuseIncomplete(dataDir);
  const saved = readSavedCluster(dataDir);
  const independence = independenceOf(values.services, sources);
  const services = given("services") ? values.services : (saved?.services ?? values.services);
  checkChainPlace(dataDir, services, isChainNode(values.services, sources));
  if (independence !== undefined) checkIndependent(independence, resolved, sources, saved);
  // A founder that has its data needs no `--join`, and must not wait for an answer: after a power cut, all members
  // would wait for each other. It also remembers the other founders, so its `--cluster` is free to list the present
  // members.
  const clusterIdentity = saved === undefined && given("cluster") ? readAdmissionState(dataDir)?.cluster : undefined;
  const isFounder = saved === undefined && (values.join.length === 0 || clusterIdentity !== undefined);
  const portOf = readPorts(resolved, sources);
  const { peerListener } = overrides;
  const alone = { name: values.name, host: peerListener?.host ?? overrides.host ?? values.host, port: portOf(PEER) };
  // No other member ever dials a node that runs alone, so loopback will do if it listens on all addresses, as in a
  // container.
  const own = values.join.length === 0 && isAnyAddress(alone.host) ? { ...alone, host: "127.0.0.1" } : alone;
  const cluster = values.cluster.length === 0 ? [own] : values.cluster;
  // A node with listeners of its own may be known to the others under another port, as it is behind NAT.
  checkMembership(resolved, cluster, (overrides.listeners ?? peerListener) === undefined ? alone.port : undefined);
  checkJoinAs(resolved, alone.port, saved === undefined && values.join.length === 0);
  checkTimes(resolved);
  const [singleNodeService] = servicesForOneNode(values.services, sources);
  if (singleNodeService !== undefined && cluster.length > 1) {
    const reason = `${singleNodeService} runs only on a single node with these settings, but the cluster has ${cluster.length}: leave it out of --services, and give it nodes of its own`;
    throw new ServerError({ code: "settings", reason });
  }
  const serviceSettings = new Map(
    catalogue.map((service) => [service.name, resolveSettings(service.settings, sources).values]),
  );
  const isServer = (overrides.listeners ?? peerListener) === undefined;
  const hasOthers = values.join.length > 0 || (isServer ? given("cluster") : cluster.length > 1);
  const settings: CompleteSettings = {
    ...values,
    cluster,
    founders: clusterIdentity?.founders ?? cluster.map((member) => member.name),
    // etcd's and ZooKeeper's own settings say that a majority founds the cluster, and that a cluster may grow from one.
    founding: overrides.listeners !== undefined ? "majority" : isServer && hasOthers ? "init" : "all",
    foundsAlone: overrides.listeners === undefined && !hasOthers,
    membership: isFounder ? "founder" : "joining",
    given: {
      ...(given("cluster") ? { cluster } : {}),
      ...(given("clusterToken") ? { clusterToken: values.clusterToken } : {}),
      ...(given("consensus") ? { consensus: values.consensus } : {}),
      ...(given("services") ? { services: values.services } : {}),
    },
    independence,
    portOf,
    serviceSettings,
    kept: NOTHING_KEPT,
    clientTls: readClientTls(resolved),
    peerTls: readPeerTls(resolved, name),
    certificateFiles: CERTIFICATE_FILES.map((file) => values[file]).filter((file) => file !== ""),
    ...overrides,
  };
  checkExposure(settings, sourceOf("host"));
  const complete = saved === undefined ? settings : joined(settings, saved);
  if (complete.listeners === undefined && independence === undefined) {
    // In a restored cluster, the log may have no addresses for the initial members. Their addresses then come from the
    // settings and need the same check as in a new cluster.
    if (isFounder || saved?.founders.includes(complete.name) === true) checkAddresses(complete.cluster, alone);
    if (!given("host") && peerListener === undefined) checkReach(complete);
  }
  return withKept(complete, readKept(dataDir), keptFile(dataDir));
}

/** Refuses a `--join-as` that would have no effect, or that would add a member at a port where nothing listens. */
function checkJoinAs({ values, sourceOf }: ResolvedNode, port: number, hasNoContacts: boolean): void {
  if (values.joinAs === "") return;
  const source = sourceOf("joinAs");
  if (hasNoContacts) {
    const reason = `${source} also needs --join, with the addresses of some members`;
    throw new ServerError({ code: "settings", reason });
  }
  if (parseAddress(values.joinAs)?.port === port) return;
  const allowed = `an address with this node's peer port, which is ${port}`;
  throw new ServerError({ code: "setting", source, value: values.joinAs, allowed });
}

function checkAddresses(members: readonly Member[], { name, host, port }: Member): void {
  if (!members.some((member) => isAnyAddress(member.host))) return;
  const reason = `other nodes and clients cannot connect to ${host}: give this node's address by --cluster ${name}=HOST:${port}`;
  throw new ServerError({ code: "settings", reason });
}

/**
 * Catches a node that other members could not reach: `--cluster` lists it at an external IP address, but it would
 * listen only on loopback, the default. For a node behind a proxy, an explicit `--host 127.0.0.1` skips this check.
 */
function checkReach({ name, cluster, host }: CompleteSettings): void {
  const own = cluster.find((member) => member.name === name)?.host ?? "";
  if (isIP(own) === 0 || isLoopback(own)) return;
  const reason = `the other nodes connect to ${name} at ${own}, but it would listen on ${host} only: give --host ${own}`;
  throw new ServerError({ code: "settings", reason });
}

/**
 * Combines a node's settings with those of the existing cluster of which it is a member.
 * @throws ServerError if the node's settings contradict those of the cluster.
 */
export function joined(settings: CompleteSettings, saved: SavedCluster): CompleteSettings {
  const { given, host, portOf } = settings;
  const name = nameIn(saved, settings.name);
  const { clusterToken, founders, consensus } = saved;
  // `--consensus` needs no such check, because the flag is ignored once a group's data records its protocol.
  if (given.clusterToken !== undefined && given.clusterToken !== clusterToken) {
    const reason = `--cluster-token is ${given.clusterToken}, but the cluster's is ${clusterToken}: correct it`;
    throw new ServerError({ code: "settings", reason });
  }
  const alone = { name, host: settings.peerListener?.host ?? host, port: portOf(PEER) };
  // The addresses in `--cluster` are newer than the saved ones. They let a whole cluster move to another network.
  const told = given.cluster ?? [];
  const present = (member: Member): Member => {
    const unset = member.name === name && member.port === 0 ? alone : member;
    return { ...(told.find((each) => each.name === givenName(member.name)) ?? unset), name: member.name };
  };
  const added = told.filter((each) => !saved.members.some((member) => givenName(member.name) === each.name));
  const members = [...saved.members.map(present), ...added];
  const others = members.filter((member) => member.name !== name);
  const self = members.find((member) => member.name === name) ?? alone;
  return {
    ...settings,
    name,
    cluster: [...others, self],
    founders,
    clusterToken,
    // A service that is added later begins with the protocol in the settings.
    consensus: new Map([...settings.consensus, ...consensus]),
    services: given.services ?? saved.services,
    membership: "joined",
  };
}

/**
 * Returns this node's name in the log. It differs from the configured name if a removed member had that name before.
 */
function nameIn({ members }: SavedCluster, name: string): string {
  return members.find((member) => givenName(member.name) === name)?.name ?? name;
}

/**
 * Returns a function that gives the number of each port. A port's own setting, such as `--http-port`, wins. Otherwise
 * the number is derived from `--port-base` or from the node's peer address.
 */
function readPorts({ values, given }: ResolvedNode, sources: Sources): (port: NamedPort) => number {
  const { values: own } = resolveSettings(portTable, sources);
  const listed = values.cluster.find(({ name }) => name === values.name)?.port ?? 0;
  const derived = listed - PEER.offset;
  const isDerived = !given("portBase") && derived > 0 && derived <= LAST_PORT_BASE;
  const portBase = isDerived ? derived : values.portBase;
  return (port) => own[portSetting(port.name)] ?? portIn(portBase, port);
}

/** Returns the services in `names` whose current settings restrict them to a single node. */
export function servicesForOneNode(names: readonly string[], sources: Sources): readonly string[] {
  return servicesNamed(names)
    .filter((service) => service.isForOneNode?.(resolveSettings(service.settings, sources).values) === true)
    .map(({ name }) => name);
}

function checkMembership(
  { values: { name }, sourceOf }: ResolvedNode,
  cluster: readonly Member[],
  port: number | undefined,
): void {
  const own = cluster.find((member) => member.name === name);
  if (own === undefined) {
    const list = cluster.map((member) => member.name).join(", ");
    const allowed = `one of the members of ${sourceOf("cluster")}: ${list}`;
    throw new ServerError({ code: "setting", source: sourceOf("name"), value: name, allowed });
  }
  if (port === undefined || own.port === port || own.port === 0) return;
  const reason =
    `${sourceOf("cluster")} has port ${own.port} for ${name}, but its peer port is ${port}: ` +
    `give --peer-port ${own.port}, or omit --port-base`;
  throw new ServerError({ code: "settings", reason });
}

function readClientTls(resolved: ResolvedNode): ClientPortTls | undefined {
  const { certFile, keyFile, trustedCaFile, clientCrlFile, clientCertAuth } = resolved.values;
  const anything = certFile + keyFile + trustedCaFile + clientCrlFile !== "" || clientCertAuth;
  if (!anything) return undefined;
  need(resolved, ["certFile", "keyFile"], "TLS for clients");
  if (clientCertAuth) need(resolved, ["trustedCaFile"], "--client-cert-auth");
  if (clientCrlFile !== "") need(resolved, ["trustedCaFile"], "--client-crl-file");
  const named = namedBy(resolved);
  return {
    ...readIdentity(named("certFile"), named("keyFile")),
    ...(trustedCaFile === "" ? {} : { ca: readAuthorities(named("trustedCaFile")) }),
    revoked: clientCrlFile === "" ? undefined : readRevocationLists(named("clientCrlFile")),
    requireClientCertificate: clientCertAuth,
  };
}

function readPeerTls(resolved: ResolvedNode, name: string): PeerTls | undefined {
  const { peerCertFile, peerKeyFile, peerTrustedCaFile, peerCrlFile } = resolved.values;
  if (peerCertFile + peerKeyFile + peerTrustedCaFile + peerCrlFile === "") return undefined;
  need(resolved, ["peerCertFile", "peerKeyFile", "peerTrustedCaFile"], "TLS between nodes");
  const named = namedBy(resolved);
  return {
    ...readIdentity(named("peerCertFile"), named("peerKeyFile"), name),
    ca: readAuthorities(named("peerTrustedCaFile")),
    revoked: peerCrlFile === "" ? undefined : readRevocationLists(named("peerCrlFile")),
  };
}

type FileSetting = Extract<keyof NodeSettings, `${string}File`>;

/** Returns a function that pairs a file's path with the setting that supplied it, for error messages. */
function namedBy({ values, sourceOf }: ResolvedNode) {
  return (name: FileSetting): NamedFile => ({ path: values[name], source: sourceOf(name) });
}

function need({ values }: ResolvedNode, wanted: readonly FileSetting[], purpose: string): void {
  const missing = wanted.filter((name) => values[name] === "");
  if (missing.length === 0) return;
  const flags = missing.map((name) => `--${kebab(name)}`).join(" and ");
  throw new ServerError({ code: "settings", reason: `${purpose} also needs ${flags}` });
}
