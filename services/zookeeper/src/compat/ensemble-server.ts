/** One server of an ensemble, configured by an ordinary `zoo.cfg`. */

import path from "node:path";

import { members as membersOf, traitsOf } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import { type Group, HostError, type HostTls, mutualTls, Node, StorageError } from "@quorate/host";
import { HttpPort, type Route, router } from "@quorate/http";
import { type Address, ListenError } from "@quorate/net";
import { createLogger } from "@quorate/net/logging";

import { adminRoutes } from "../gateway/admin-routes.ts";
import { type ConfiguredServer, lineOf, serversIn } from "../configured-servers.ts";
import type { Reconfiguration } from "../gateway/connection.ts";
import { metricsRoutes } from "../gateway/metrics.ts";
import { ZooKeeperServer } from "../gateway/server.ts";
import { LOG_SETTINGS } from "../log-settings.ts";
import type { Identity } from "../state/acl.ts";
import { encodeServerCommand } from "../state/commands.ts";
import type { Code } from "../state/errors.ts";
import type { StoreResult } from "../state/results.ts";
import { ZooKeeperStore } from "../state/store.ts";
import { ZooConfigError } from "./config-error.ts";
import { writeDynamicConfig } from "./dynamic-config.ts";
import {
  addressesOf,
  type EnsembleInfo,
  ensembleRoutes,
  findMembership,
  forgetMembership,
  hasMembership,
  type Membership,
  type Retained,
  storeMembership,
} from "./membership.ts";
import { Reconciler } from "./reconciler.ts";
import { hasOtherAddresses } from "./requested-servers.ts";
import { reconfigure } from "./reconfigure.ts";
import { settingsOf } from "./server-settings.ts";
import type { ZooConfig } from "./zoo-config.ts";

/** Constant, since it is stored on disks. */
const GROUP_ID = 2;
const RETRY_MS = 500;
/** Time to upload a snapshot of some gigabytes. */
const REQUEST_MS = 600_000;
const FIXED_GROUPS =
  "group.N and weight.N cannot change: restore them, or export the tree and import it into a new ensemble";

export class EnsembleServer {
  private readonly config: ZooConfig;
  private readonly membership: Membership;
  /** The servers that were queried besides those in `zoo.cfg`. */
  private readonly further: readonly ConfiguredServer[];
  private readonly store: ZooKeeperStore = new ZooKeeperStore();
  private readonly node: Node;
  private readonly group: Group<StoreResult>;
  private readonly server: ZooKeeperServer;
  private readonly reconciler: Reconciler;
  /** False until the ensemble has added this server, which founders do not wait for. */
  private isMember: boolean;
  /** Settles when no further port is opened by {@link start}. */
  private starting: Promise<Address | undefined> | undefined;
  private isStopping = false;
  private readonly stopWatching: () => void;
  /** For operators and Prometheus. */
  private readonly http: HttpPort[] = [];
  private retry: NodeJS.Timeout | undefined;
  /** The data of `/zookeeper/config` at the last call of {@link onConfiguration}. */
  private latestConfig = "";
  /** The last write of the configuration files, which may wait for the disk, or the last change of the port for clients. */
  private writing: Promise<void> = Promise.resolve();
  /** The port for clients that was opened last; undefined until the server listens, or if it requires TLS. */
  private clientPort: number | undefined;

  /**
   * Determines the server's place in its ensemble, for which it may have to ask the other servers.
   * @param onFatal - Called when the server has stopped because of an error.
   * @param earlier - This server before it stopped with {@link mayJoin}. All others in `zoo.cfg` may have been removed.
   */
  static async create(
    config: ZooConfig,
    onFatal: (error: unknown) => void,
    earlier?: EnsembleServer,
  ): Promise<EnsembleServer> {
    const membership = await findMembership(config, earlier?.retained);
    checkFounders(config, membership);
    return new EnsembleServer(config, membership, earlier?.retained.servers ?? [], onFatal);
  }

  private constructor(
    config: ZooConfig,
    membership: Membership,
    further: readonly ConfiguredServer[],
    onFatal: (error: unknown) => void,
  ) {
    const { name, founders } = membership;
    const own = config.servers.find(({ id }) => id === config.id);
    const listen = { host: "0.0.0.0", port: own?.peerPort ?? 0 };
    this.config = config;
    this.membership = membership;
    this.further = further;
    this.isMember = founders.includes(name) || hasMembership(config);
    this.node = new Node({
      name,
      members: addressesOf(membership),
      founders,
      // Quorums of other groups or weights may not intersect, so they identify another ensemble.
      clusterToken: ["zookeeper", ...(config.groups?.lines ?? [])].join("\n"),
      tls: config.quorumTls,
      ...(config.listensEverywhere && { listen }),
      dataDir: path.join(
        config.dataLogDir,
        founders.includes(name) ? "quorate" : `quorate-${name}`,
      ),
      logger: createLogger(`zookeeper-${name}`, config.logLevel),
      onFatal: (error) => {
        if (isRemoval(error)) forgetMembership(config);
        onFatal(error);
      },
    });
    const { store } = this;
    const group = this.node.replicate({
      id: GROUP_ID,
      name: "zookeeper",
      machine: store,
      engine: config.engine,
      log: { ...LOG_SETTINGS, hierarchy: config.groups?.hierarchy },
    });
    this.group = group;
    this.reconciler = new Reconciler(name, group, store);
    this.server = new ZooKeeperServer(name, group, store, {
      ...settingsOf(config),
      logger: this.node.logger,
      warnings: this.node.warnings,
      log: () => this.node.metrics.log,
      links: () => this.node.metrics.traffic?.links,
      isMember: () => this.isMember,
      ...(config.allowsReconfiguration && {
        reconfigure: (change, by) => this.reconfigure(change, by),
      }),
    });
    this.server.observe(this.node.metrics.registry);
    this.stopWatching = group.listen((output) => {
      const isApplied = output.type === "applied" || output.type === "restored";
      const isChanged = isApplied && store.configuration !== this.latestConfig;
      if (isChanged) this.onConfiguration();
      if (output.type === "role") this.onRole(output.leader);
      if (isChanged || output.type === "role" || output.type === "configuration") {
        this.reconciler.run().catch(onFatal);
      }
    });
  }

  /** Resolves to the address of the client port. A server that joins waits until it is added. */
  async start(): Promise<Address> {
    this.starting = this.open();
    const address = await this.starting;
    // Stopped during recovery: like a server that is never added, it does not get further.
    if (address === undefined) return new Promise(() => {});
    await this.added();
    return address;
  }

  /** Recovers the data and opens all ports. Resolves to undefined if the server is stopped during recovery. */
  private async open(): Promise<Address | undefined> {
    try {
      await this.node.start();
    } catch (error) {
      if (isRemoval(error)) forgetMembership(this.config);
      throw explained(error);
    }
    if (this.isStopping) return undefined;
    const { client, secure, admin, adminRoot, metrics, servers, id, listensEverywhere } =
      this.config;
    const own = servers.find((server) => server.id === id);
    if (own !== undefined) {
      const election = {
        host: listensEverywhere ? "0.0.0.0" : own.host,
        port: own.electionPort,
      };
      await this.serveHttp(
        "answers to joining servers",
        election,
        ensembleRoutes(
          () => (hasMembership(this.config) ? this.info : undefined),
          this.membership.source,
        ),
        this.config.quorumTls,
      );
    }
    const plain = client && (await this.server.listen(client));
    const encrypted = secure && (await this.server.listen(secure.address, secure.tls));
    this.clientPort = client?.port;
    this.followClientPort();
    if (admin !== undefined) {
      await this.serveHttp("AdminServer", admin, adminRoutes(this.server, adminRoot));
    }
    if (metrics !== undefined) {
      await this.serveHttp("metrics", metrics, metricsRoutes(this.node.metrics.registry));
    }
    // A configuration has at least one of them.
    return plain ?? encrypted;
  }

  /** As in ZooKeeper, the server runs without its AdminServer or metrics if the port is in use. */
  private async serveHttp(
    name: string,
    address: Address,
    routes: ReadonlyMap<string, Route>,
    tls?: HostTls,
  ): Promise<void> {
    const port = new HttpPort({
      handler: router({ routes: () => routes }),
      requestMs: REQUEST_MS,
      tls: tls && mutualTls(tls),
      warnings: this.node.warnings,
    });
    try {
      await port.listen(address);
      this.http.push(port);
    } catch (error) {
      if (!(error instanceof ListenError)) throw error;
      this.node.logger.warn(`no ${name}: ${error.message}`);
    }
  }

  /**
   * Whether a server that has stopped because of `error` is to be created again, so that it can join: the ensemble has
   * removed it, the others belong to an ensemble that it could not ask when it started, or they have been removed
   * and answer under their next names.
   */
  mayJoin(error: unknown): boolean {
    if (!(error instanceof HostError) || error.data.code !== "refused") return isRemoval(error);
    return this.membership.isAssumed === true || error.data.isOtherNode === true;
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    await this.starting?.catch(() => {});
    this.stopWatching();
    this.reconciler.close();
    clearTimeout(this.retry);
    await this.writing;
    await Promise.all(this.http.map((port) => port.close()));
    await this.server.close();
    await this.node.stop();
  }

  /** Resolves once the ensemble has added this server. */
  private added(): Promise<void> {
    if (this.isMember) return Promise.resolve();
    this.node.logger.info("this server waits until a reconfiguration adds it to the ensemble");
    return new Promise((resolve) => {
      const stopListening = this.group.listen((output) => {
        if (output.type !== "role" || output.leader === undefined) return;
        stopListening();
        resolve();
      });
    });
  }

  /** If this rejects, the gateway closes the client's connection. */
  private async reconfigure(change: Reconfiguration, by: readonly Identity[]): Promise<Code> {
    const { config, group, store } = this;
    const peers = addressesOf(this.info);
    const local = { id: config.id, group, store, tls: config.quorumTls, peers };
    try {
      return await reconfigure(local, change, by);
    } catch (error) {
      this.node.logger.warn(
        `a reconfig has no reply, and its connection is closed: ${(error as Error).message}`,
      );
      throw error;
    }
  }

  private get retained(): Retained {
    const servers = serversIn(this.store.configuration);
    return { servers: servers.length > 0 ? servers : this.further, info: this.membership.source };
  }

  /** The configuration for joining servers. */
  private get info(): EnsembleInfo {
    const { configuration } = this.group.log;
    const { founders, members: configured } = this.membership;
    const members = membersOf(configuration).map((name) => {
      return [name, traitsOf(configuration, name).address || configured[name]];
    });
    const { removed } = configuration;
    return { founders, removed, members: Object.fromEntries(members) as EnsembleInfo["members"] };
  }

  /** The leader writes the servers of its `zoo.cfg` into the tree. */
  private onRole(leader: NodeId | undefined): void {
    clearTimeout(this.retry);
    if (leader === undefined) return;
    const { config, membership } = this;
    if (!hasMembership(config)) storeMembership(config, membership);
    this.isMember = true;
    if (!this.group.isLeader || config.servers.length === 0) return;
    this.configure().catch(() => {
      if (!this.isStopping) this.retry = setTimeout(() => this.onRole(leader), RETRY_MS);
    });
  }

  private async configure(): Promise<void> {
    await this.group.read("linearizable");
    if (!this.isOutdated) return;
    const { servers, groups } = this.config;
    const config = [...servers.map(lineOf), ...(groups?.lines ?? [])].join("\n");
    const version = this.store.configurationVersion;
    await this.group.execute(encodeServerCommand({ type: "reconfigure", config, version }));
  }

  /** `/zookeeper/config` has changed, which a dynamic configuration records in files. */
  private onConfiguration(): void {
    const { configuration } = this.store;
    const { allowsReconfiguration, file, id } = this.config;
    this.latestConfig = configuration;
    if (!allowsReconfiguration) return;
    this.writing = this.writing
      .then(() => writeDynamicConfig(file, id, configuration))
      .catch((error: unknown) => {
        // The directory may be read-only. The server has the members beside its data, too.
        this.node.logger.warn({ err: error }, `cannot write the dynamic configuration of ${file}`);
      });
    this.followClientPort();
  }

  /** Opens the port for clients in this server's line. The port of `zoo.cfg` stays open until the restart. */
  private followClientPort(): void {
    const { allowsReconfiguration, client, id } = this.config;
    if (!allowsReconfiguration || this.isStopping || this.clientPort === undefined) return;
    const wanted = serversIn(this.store.configuration).find((server) => server.id === id)?.client;
    if (wanted === undefined || wanted.port === this.clientPort) return;
    this.clientPort = wanted.port;
    this.writing = this.writing
      .then(() => this.server.listenAlso(wanted.port === client?.port ? undefined : wanted))
      .catch((error: unknown) => {
        this.node.logger.warn({ err: error }, "cannot open the new port for clients");
      });
  }

  /** Whether `/zookeeper/config` does not name the ensemble yet, or `zoo.cfg` has new addresses. */
  private get isOutdated(): boolean {
    const { isConfigured, configuration } = this.store;
    const { allowsReconfiguration, servers } = this.config;
    // After a client's change the addresses in `zoo.cfg` may be the old ones.
    return !isConfigured || (!allowsReconfiguration && hasOtherAddresses(configuration, servers));
  }
}

/** @throws ZooConfigError if the groups contain other servers than those that have founded the ensemble. */
function checkFounders({ file, groups }: ZooConfig, { founders }: Membership): void {
  const grouped = groups?.hierarchy.flat().map(({ node }) => node) ?? founders;
  if (grouped.toSorted().join() === founders.toSorted().join()) return;
  throw new ZooConfigError(
    `${file}: the ensemble was founded by the servers ${founders.join(", ")}; ${FIXED_GROUPS}`,
  );
}

/** Adds the cause that `zoo.cfg` may have to the error for the data of another ensemble. */
function explained(error: unknown): unknown {
  if (!(error instanceof StorageError) || error.fault.code !== "identityMismatch") return error;
  if (error.fault.found.clusterId === error.fault.expected.clusterId) return error;
  return new ZooConfigError(
    `${error.fault.path} has the data of an ensemble with other founders, groups or weights; ${FIXED_GROUPS}`,
  );
}

/** Whether a server has stopped because its ensemble has removed it. */
function isRemoval(error: unknown): boolean {
  return error instanceof HostError && error.data.code === "removed";
}
