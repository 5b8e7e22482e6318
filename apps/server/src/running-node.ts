/**
 * Assembles a complete node: the host's `Node`, the services and the HTTP port. The start is ordered so that errors
 * such as a port in use or a damaged directory show up early. The stop is ordered so that running calls can finish.
 */

import { isDeepStrictEqual } from "node:util";

import { pause } from "@quorate/calls";
import { logLimits, REPLICA_DEFAULTS } from "@quorate/consensus";
import { type Group, type GroupOptions, markJoiner, Node, type NodeGroup } from "@quorate/host";
import { type Address, formatAddress, parseAddress, RenewableTls } from "@quorate/net";
import { createLogger, type Logger } from "@quorate/net/logging";
import { notServing, type Operation, type PreparedService, type Service, type ServiceModule } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";
import type { Disk } from "@quorate/storage";

import { backupOperation } from "./backup/operation.ts";
import { engineOf, load, needMajority, servicesNamed } from "./catalogue.ts";
import { consensusOperations } from "./consensus-operations.ts";
import { ClusterView } from "./http/cluster-view.ts";
import { HttpPorts } from "./http/http-ports.ts";
import type { RequestOptions } from "./http/requests.ts";
import { sharesPeerPort } from "./listeners.ts";
import { ClusterMembers } from "./members/cluster-members.ts";
import { recallAnnounced, saveKnownMembers, withAnnounced } from "./members/known-members.ts";
import { memberOperations, resumeOperation } from "./members/operations.ts";
import { adoptSettings, CLUSTER_FILES } from "./members/cluster-settings.ts";
import { saveCluster } from "./members/saved-cluster.ts";
import { denialOf, type OperatorRules, operatorRules } from "./operators.ts";
import { NODE_PORTS, PEER, portIn } from "./ports.ts";
import { exposureWarnings } from "./settings/exposure.ts";
import { refusedChanges } from "./settings/independence.ts";
import { saveKept } from "./settings/kept-settings.ts";
import type { CompleteSettings } from "./settings/node-settings.ts";
import { addressWarnings } from "./settings/own-address.ts";
import { sharedSettings } from "./settings/shared-settings.ts";
import { History } from "./status/history.ts";
import { memberChanges } from "./status/member-changes.ts";
import { Reporter } from "./status/report.ts";
import { type Supervision, Supervisor } from "./supervision/supervisor.ts";
import { prepareThread } from "./threads/service-thread.ts";
import { type Certificates, clientCertificates, type ClientPortTls, memberRequestTls, portTls } from "./tls.ts";
import { refusalOf } from "./unserved-data.ts";
import { version } from "./version.ts";

/** The `host:port` of each port by its name: `http`, `peer` and the services' ports. */
export type Addresses = Readonly<Record<string, string>>;

/** The leader of a group, according to this node. */
export interface Leadership {
  readonly group: string;
  readonly leader: string | null;
  readonly term: number;
}

export interface RunningNodeOptions {
  /** The result of `nodeSettings`. If `join` or `rejoin` is set, pass it through `finalSettings` first. */
  readonly settings: CompleteSettings;
  /** The file system to store data on. Default: the local disk. */
  readonly disk?: Disk;
  /** Receives the node's log messages. By default they go to standard error. */
  readonly logger?: Logger | undefined;
  /**
   * Replacements for the `prepare` functions of services, by service name. A replaced service runs in the program's own
   * thread.
   */
  readonly ownServices?: Readonly<Record<string, ServiceModule["prepare"]>> | undefined;
  /** Called before each TLS handshake with a client. It may call {@link RunningNode.renewCertificates}. */
  readonly beforeHandshake?: () => void;
  readonly onLeader?: (leadership: Leadership) => void;
  /**
   * Called with the node's addresses as soon as it accepts connections from other members. The node's start can still
   * fail after this call.
   *
   * Waiting for the end of the start would deadlock. The start waits for leaders to be elected, and no election can
   * succeed until the members know each other's addresses.
   */
  readonly onListening?: (addresses: Addresses) => void;
  /** Called when the node has stopped because of an error. */
  readonly onFatal: (error: unknown) => void;
}

const HOUSEKEEPING_MS = 1000;
/**
 * The lowest threshold for marking the node as slow. Shorter stalls of the event loop or the disk are ignored, because
 * a garbage collection can take this long.
 */
const MIN_SLOW_MS = 250;
const HTTP_TIMEOUT_MS = 700;
const READY_MS = 20;

export class RunningNode {
  private readonly options: RunningNodeOptions;
  private readonly logger: Logger;
  private readonly node: Node;
  private readonly members: ClusterMembers;
  private readonly definitions: readonly Service[];
  private readonly supervisor: Supervisor;
  private readonly watched = new WeakSet<NodeGroup>();
  private readonly bound = new Map<string, Address>();
  private readonly stopping = new AbortController();
  private readonly reporter: Reporter;
  private readonly history: History;
  /** The TLS settings that all client ports share. */
  private clientTls: ClientPortTls | undefined;
  private readonly tls: RenewableTls | undefined;
  /** Options for requests to the other nodes' HTTP ports. */
  private readonly request: RequestOptions;
  private requestTls: RequestOptions["tls"];
  private readonly rules: OperatorRules;
  private readonly view: ClusterView;
  private readonly http: HttpPorts;
  private hasAllGroups = false;
  private housekeeping: NodeJS.Timeout | undefined;

  constructor(options: RunningNodeOptions) {
    const { settings } = options;
    const { name, cluster } = settings;
    if (settings.membership === "joining") {
      throw new ServerError({ code: "node", node: name, reason: "has not joined its cluster: call finalSettings" });
    }
    this.options = options;
    this.clientTls = settings.clientTls;
    this.tls = this.clientTls && new RenewableTls(portTls(this.clientTls), options.beforeHandshake);
    this.requestTls = memberRequestTls(settings);
    const ownTls = () => this.requestTls;
    this.request = {
      timeoutMs: HTTP_TIMEOUT_MS,
      get tls() {
        return ownTls();
      },
    };
    this.definitions = servicesNamed(settings.services);
    this.logger = options.logger ?? createLogger(name, settings.logLevel);
    this.rules = operatorRules(settings, (text) => this.logger.warn(text));
    this.node = this.createNode();
    this.history = new History(this.node);
    this.supervisor = new Supervisor({
      node: this.node,
      definitions: this.definitions,
      prepare: (definition, supervision) => this.prepare(definition, supervision),
      onServing: (addresses) => this.onServing(addresses),
      onEvent: (service, text) => this.history.add(service, text),
      // A program that runs a service itself has no status page, so it must learn of the end in another way.
      onHalted: (service, error) => options.ownServices?.[service] && options.onFatal(error),
    });
    this.members = new ClusterMembers({
      self: name,
      groups: () => this.node.groups,
      reconfigure: (group, changes) => this.services.get(group)?.reconfigure?.(changes),
      mayGrow: !settings.foundsAlone,
      configured: cluster,
      announced: (member) => this.node.announced.ports.get(member),
      sharesPeerPort: sharesPeerPort(settings),
      checksRemovals: settings.checksRemovals,
    });
    this.reporter = new Reporter(this.node, settings, this.members, this.definitions, this.supervisor);
    const [report, history] = [() => this.reporter.report(), () => this.history.read()];
    this.view = new ClusterView({ self: name, report, history, request: this.request });
    this.http = this.createHttp();
  }

  /**
   * Starts the node, and resolves to the addresses of all its ports.
   * @throws HostError, StorageError, or a service's error. In that case the node has been stopped again.
   */
  async start(): Promise<Addresses> {
    const { settings, onFatal } = this.options;
    const { dataDir, listeners } = settings;
    const hasListeners = listeners !== undefined;
    for (const door of exposureWarnings(settings)) this.logger.warn(door);
    try {
      // Open the HTTP port first, so that a second process with the same settings fails before it writes to the disk.
      for (const entry of Object.entries(await this.http.listen())) this.bound.set(...entry);
      for (const definition of this.definitions) await this.supervisor.prepare(definition);
      if (hasListeners) recallAnnounced(dataDir, this.node);
      const peer = await this.node.start();
      this.hasAllGroups = true;
      if (peer.port > 0) this.bound.set(PEER.name, peer);
      this.save();
      if (hasListeners) await this.listenForOperators();
      else if (settings.membership === "founder" && this.node.clusterId === "") {
        adoptSettings(settings, this.node, () => this.members.known(), this.stopping.signal).catch(onFatal);
      }
      this.options.onListening?.(this.addresses);
      for (const definition of this.definitions) await this.supervisor.listen(definition);
      this.announce();
      this.history.start();
      this.startHousekeeping();
      this.watchGroups();
      this.supervisor.endStart();
      if (this.reporter.phase === "starting") this.reporter.phase = "serving";
    } catch (error) {
      await this.stop(0);
      throw error;
    }
    return this.addresses;
  }

  /** Resolves to true once the leaders have confirmed that the node can serve, or to false if the node stops first. */
  async ready(): Promise<boolean> {
    const { signal } = this.stopping;
    while (!signal.aborted && (await this.reporter.confirmedReason()) !== "") {
      await pause(READY_MS, { signal });
    }
    return !signal.aborted;
  }

  /** Whether any of the node's services has a replicated group, and therefore a leader. */
  get isReplicated(): boolean {
    return this.node.groups.length > 0;
  }

  private get services(): ReadonlyMap<string, PreparedService> {
    return this.supervisor.services;
  }

  private get addresses(): Addresses {
    const pairs = [...this.bound].map(([name, address]) => [name, formatAddress(address)]);
    return Object.fromEntries(pairs) as Addresses;
  }

  /** Tells this node the ports of another member. This is needed when the operating system chose those ports. */
  locate(member: string, addresses: Addresses): void {
    const ports = Object.entries(addresses).map(([name, address]) => {
      return [name, parseAddress(address)?.port ?? 0] as const;
    });
    this.node.locate(member, Object.fromEntries(ports));
  }

  /**
   * Switches to new certificates and revocation lists. Clients stay connected unless their certificate is no longer
   * trusted. This call cannot turn TLS on or off, or change which clients need it.
   */
  renewCertificates(renewed: Certificates): void {
    const { clientTls, peerTls, hostTls, listeners } = renewed;
    if ((clientTls ?? peerTls ?? hostTls ?? listeners?.peerTls) === undefined) {
      return this.logger.info("no certificates were reloaded from --cert-file or --peer-cert-file: neither is set");
    }
    if (this.clientTls !== undefined && clientTls !== undefined) {
      this.clientTls = clientTls;
      this.tls?.renew(portTls(clientTls));
    }
    this.requestTls &&= memberRequestTls(renewed) ?? this.requestTls;
    this.node.renewTls(hostTls ?? peerTls, listeners?.peerTls);
    if (hostTls !== undefined) this.http.renewTls(hostTls);
    this.reporter.certificates.set(renewed);
    this.logger.info("certificates and revocation lists were reloaded");
  }

  /**
   * Replicates the program's own state machine alongside the services. Call this before `start`.
   * @throws HostError if the group's id is already in use.
   */
  replicate<Result>(options: Omit<GroupOptions<Result>, "log">): Group<Result> {
    const { electionMs, heartbeatMs, checkpointBytes } = this.options.settings;
    const replica = { ...logLimits(checkpointBytes), ...options.replica };
    return this.node.replicate({ ...options, log: { electionMs, heartbeatMs }, replica });
  }

  /** Writes the messages that would otherwise wait for the end of the event loop's turn. */
  flush(): void {
    this.node.turn.flush();
  }

  /**
   * Hosts one of the program's own protocol processes. Call this before `start`.
   * @throws HostError if the process's id is already in use.
   */
  readonly host: Node["host"] = (options) => this.node.host(options);

  /**
   * Simulates a network partition for tests: drops all messages to and from exactly these nodes. A member is given by
   * its name, and an independent node by the `host:port` under which this node lists it.
   */
  async partitionFrom(nodes: readonly string[]): Promise<void> {
    if (this.options.settings.independence === undefined) return this.node.partitionFrom(new Set(nodes));
    for (const service of this.services.values()) await service.partitionFrom?.(nodes);
  }

  /** Makes a service fail as if it had thrown `error`, for tests. */
  failService(name: string, error: unknown): void {
    this.supervisor.fail(name, error);
  }

  /**
   * Stops the node. It waits up to `graceMs` for running calls to finish, and up to `graceMs` for its leaderships to be
   * transferred. Safe to call twice.
   * @param totalMs - The limit for both waits together.
   */
  async stop(graceMs: number = 0, totalMs: number = Infinity): Promise<void> {
    const endMs = performance.now() + totalMs;
    this.reporter.phase = "stopping";
    this.history.stop();
    clearInterval(this.housekeeping);
    this.stopping.abort();
    try {
      await this.supervisor.close(graceMs);
    } finally {
      try {
        await this.node.stop({ graceMs: Math.max(0, Math.min(graceMs, endMs - performance.now())) });
      } finally {
        await this.http.close();
      }
    }
  }

  /**
   * Starts the periodic housekeeping, which saves the members' addresses and warns about expiring certificates and
   * scarce resources. It also warns once about mistakes in the node's own address.
   */
  private startHousekeeping(): void {
    const { settings } = this.options;
    if (this.stopping.signal.aborted) return;
    let saved: unknown;
    const run = (): void => {
      this.reporter.certificates.warn();
      void this.reporter.resources.check();
      const known = withAnnounced(this.members.known(), this.node);
      if (isDeepStrictEqual(known, saved)) return;
      saved = known;
      try {
        saveKnownMembers(settings.dataDir, known);
      } catch (error) {
        this.logger.warn({ err: error }, "cannot save the addresses of the members");
      }
    };
    this.reporter.certificates.set(settings);
    void addressWarnings(settings).then((all) => all.forEach((text) => this.logger.warn(text)));
    run();
    this.housekeeping = setInterval(run, HOUSEKEEPING_MS).unref();
  }

  /**
   * Writes to the data directory the settings that later starts must keep, and the description of a cluster that the
   * node has just joined. Later starts then need not wait for a member's answer, and are checked against these
   * settings, even if this start fails.
   */
  private save(): void {
    const { dataDir, kept, joinedCluster } = this.options.settings;
    for (const file of CLUSTER_FILES.flatMap((each) => each.repair(dataDir))) {
      this.logger.warn(`${file} was damaged, and has been written again`);
    }
    saveKept(dataDir, kept);
    if (joinedCluster !== undefined && this.node.clusterId === "") markJoiner(dataDir);
    if (joinedCluster !== undefined) saveCluster(dataDir, joinedCluster);
  }

  private createNode(): Node {
    const { options } = this;
    const { settings } = options;
    const { name, cluster, founders, host, portOf, listeners, services } = settings;
    return new Node({
      name,
      members: new Map(cluster.map((member) => [member.name, member])),
      addressOf: settings.addressOf,
      founders: settings.joinedCluster === undefined ? founders : [],
      // A node without any replicated log has nothing that a second founding could lose.
      founding: cluster.length === 1 && !needMajority(services) ? "all" : settings.founding,
      foundsAlone: settings.foundsAlone,
      isIndependent: settings.independence !== undefined,
      // Unlike etcd, ZooKeeper does not require that its servers have the same list of addresses.
      mayTunnel: listeners !== undefined && services.includes("zookeeper"),
      listen: {
        listeners: listeners?.peer ?? [settings.peerListener ?? { host, port: portOf(PEER) }],
        tls: listeners?.peerTls,
        onHttp: sharesPeerPort(settings) ? (...args) => this.http.acceptMember(...args) : undefined,
      },
      clusterToken: settings.clusterToken,
      foundingSettings: settings.foundingSettings,
      // etcd and ZooKeeper go on by themselves after all their volumes were restored.
      resumesUnasked: listeners !== undefined,
      // Each group needs a service that vouches for it. An application's own state machines have none.
      isUnused: () => {
        const names = [...this.definitions, ...this.node.groups].map(({ name }) => name);
        return names.length > 0 && names.every((name) => this.services.get(name)?.isUnused?.() === true);
      },
      settings: sharedSettings(settings),
      refusalOf: (unserved) => refusalOf(unserved, settings.given.services !== undefined),
      dataDir: settings.dataDir,
      logDir: settings.logDir,
      // Only whole files of the log can be deleted, so a short log needs small files.
      segmentBytes: Math.min(settings.checkpointBytes, REPLICA_DEFAULTS.checkpointBytes),
      rejoin: settings.rejoin,
      disk: options.disk,
      scrubMs: settings.scrubMs,
      slowMs: Math.max(settings.electionMs / 2, MIN_SLOW_MS),
      tls: settings.hostTls ?? settings.peerTls,
      logger: this.logger,
      onEvent: (event) => this.history.note(event),
      onThrown: (id, error) => this.supervisor.onThrown(id, error),
      onFatal: (error) => {
        this.reporter.phase = "failed";
        options.onFatal(error);
      },
    });
  }

  private async prepare(definition: Service, supervision: Supervision): Promise<PreparedService> {
    const { settings } = this.options;
    const { name, groupId, ports } = definition;
    const { electionMs, heartbeatMs, checkpointBytes, host, portOf } = settings;
    const byName = new Map([...NODE_PORTS, ...ports].map((port) => [port.name, port]));
    const prepare =
      this.options.ownServices?.[name] ??
      (definition.hasThread === true ? prepareThread.bind(undefined, definition) : (await load(definition)).prepare);
    return prepare(
      {
        ...supervision,
        node: this.node,
        logger: this.logger.child({ service: name }),
        // When a service restarts after a failure, reuse the port numbers that the operating system assigned at its
        // first start.
        listenAt: (port) => ({ host, port: portOf(byName.get(port)!) || (this.bound.get(port)?.port ?? 0) }),
        tls: this.tls,
        clientCertificates: clientCertificates(this.clientTls),
        members: settings.cluster,
        founders: this.node.clusterIdentity?.founders ?? settings.founders,
        addressOf: (member, port) => this.members.addressOf(member, byName.get(port)!),
        denialOf: (client, header) => denialOf(client, header, this.rules),
        changeMembers: async (change) => (await this.members.change([change]))?.problem,
        clusterToken: settings.clusterToken,
        dataDir: settings.dataDir,
        group: {
          id: groupId,
          name,
          engine: engineOf(definition, settings.consensus) || undefined,
          log: { electionMs, heartbeatMs },
          replica: logLimits(checkpointBytes),
        },
        requestTls: () => this.request.tls,
        peersUseTls: (settings.hostTls ?? settings.peerTls) !== undefined,
        version: version(),
      },
      settings.serviceSettings.get(name)!,
    );
  }

  private onServing(addresses: Readonly<Record<string, Address>>): void {
    for (const [port, address] of Object.entries(addresses)) this.bound.set(port, address);
    if (this.reporter.phase !== "serving") return;
    this.announce();
    this.watchGroups();
  }

  private createHttp(): HttpPorts {
    const { node, members, reporter, history, supervisor } = this;
    const { settings } = this.options;
    const { host, hostNames, name, independence } = settings;
    const checksCertificates = (settings.hostTls ?? settings.peerTls ?? this.clientTls?.ca) !== undefined;
    // The HTTP port opens while the services are still loading. A change of members or a backup would leave those out.
    const onceLoaded = (operation: Operation): Operation => {
      return { ...operation, run: async (...args) => (this.hasAllGroups ? operation.run(...args) : notServing()) };
    };
    const changes = memberOperations(members, settings.insecure && !checksCertificates);
    const backup = onceLoaded(backupOperation(node, settings, () => members.known(), this.services));
    const shared = [...[...changes, resumeOperation(node), ...consensusOperations(node)].map(onceLoaded), backup];
    return new HttpPorts({
      settings,
      tls: this.tls,
      services: this.services,
      warnings: node.warnings,
      reporter,
      history,
      view: this.view,
      registry: supervisor.registry,
      serviceChanges: () => supervisor.changes,
      outage: () => supervisor.outage,
      operations: () => {
        const own = [...this.services.values()].flatMap((service) => service.operations ?? []);
        if (independence !== undefined) return [...refusedChanges(changes, independence), backup, ...own];
        return node.groups.length === 0 ? own : [...shared, ...own];
      },
      rules: this.rules,
      hostNames: () => {
        const own = members.list().filter((member) => member.name === name);
        return [host, ...hostNames, ...own.map((member) => member.host)];
      },
    });
  }

  /**
   * Opens the Unix socket for operators. A failure is only a warning, because some file systems do not support sockets,
   * and etcd or ZooKeeper would still run on them.
   */
  private async listenForOperators(): Promise<void> {
    try {
      this.bound.set("socket", await this.http.listenForOperators());
    } catch (error) {
      this.logger.warn(`the quorate commands cannot reach this node: ${reasonOf(error)}`);
    }
  }

  /** Announces the ports that other members cannot derive from this node's peer address. */
  private announce(): void {
    const { cluster, name, portOf, peerListener } = this.options.settings;
    // Other members compute this node's ports from the peer port that `--cluster` lists for it. If `--cluster` lists
    // port 0, they cannot, so all ports must be announced. That holds even if the node reuses the ports of an earlier
    // start, and for a node inside an application, whose ports do not form a block.
    const isListed = peerListener === undefined && cluster.some((member) => member.name === name && member.port > 0);
    const peer = isListed ? portOf(PEER) : 0;
    const portBase = peer === 0 ? 0 : peer - PEER.offset;
    const all = [...NODE_PORTS, ...this.definitions.flatMap(({ ports }) => ports)];
    const ports = all.flatMap((named): [string, number][] => {
      const port = this.bound.get(named.name)?.port;
      const isDerived = port === undefined || port === portIn(portBase, named);
      return isDerived ? [] : [[named.name, port]];
    });
    const services = [...this.services.values()];
    const clientUrls = services.flatMap((service) => service.clientUrls ?? []);
    const alias = services.find((service) => service.alias !== undefined)?.alias;
    this.node.announce(Object.fromEntries(ports), clientUrls, alias);
  }

  private watchGroups(): void {
    for (const group of this.node.groups) {
      if (this.watched.has(group)) continue;
      this.watched.add(group);
      let { members } = group;
      const report = (): void => {
        const { name, leader, term } = group.status();
        if (leader !== undefined) this.reporter.availability.sawLeader(name, leader, term);
        this.options.onLeader?.({ group: name, leader: leader ?? null, term });
      };
      group.listen((output) => {
        if (output.type === "role") report();
        if (output.type !== "configuration") return;
        const changes = memberChanges(members, group.members);
        members = group.members;
        // Every member sees the same membership changes. To avoid duplicates, only the leader adds them to its event
        // history.
        if (group.isLeader) for (const change of changes) this.history.add(group.name, change);
      });
      report();
    }
  }
}
