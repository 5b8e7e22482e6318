/** One server of an ensemble, configured by an ordinary `zoo.cfg`. */

import path from "node:path";

import { members as membersOf, traitsOf } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import { type Group, HostError, Node } from "@quorate/host";
import { HttpPort, type Route, router } from "@quorate/http";
import { type Address, ListenError } from "@quorate/net";
import { createLogger } from "@quorate/net/logging";

import { adminRoutes } from "../gateway/admin-routes.ts";
import { type ConfiguredServer, serversIn } from "../configured-servers.ts";
import type { Reconfiguration } from "../gateway/client.ts";
import { metricsRoutes } from "../gateway/metrics.ts";
import { ZooKeeperServer } from "../gateway/server.ts";
import { LOG_SETTINGS } from "../log-settings.ts";
import { type Identity, isAllowed, Permission } from "../tree/acl.ts";
import { Code } from "../tree/errors.ts";
import { CONFIG_NODE, type StoreResult, ZooKeeperStore } from "../tree/store.ts";
import { writeDynamicConfig } from "./dynamic-config.ts";
import { changeMembers, leave, retrying } from "./member-changes.ts";
import {
  addressesOf,
  type EnsembleInfo,
  ensembleRoutes,
  findMembership,
  forgetMembership,
  hasMembership,
  isRunning,
  type Membership,
  storeMembership,
} from "./membership.ts";
import { codeOf, hasOtherAddresses, planReconfiguration } from "./reconfiguration.ts";
import { exclusively } from "./reconfiguration-lock.ts";
import { settingsOf } from "./server-settings.ts";
import type { ZooConfig } from "./zoo-config.ts";

/** Constant, since it is stored on disks. */
const GROUP_ID = 2;
const RETRY_MS = 500;
/** Time to upload a snapshot of some gigabytes. */
const REQUEST_MS = 600_000;

export class EnsembleServer {
  private readonly config: ZooConfig;
  private readonly membership: Membership;
  private readonly store: ZooKeeperStore = new ZooKeeperStore();
  private readonly node: Node;
  private readonly group: Group<StoreResult>;
  private readonly server: ZooKeeperServer;
  private starting: Promise<unknown> | undefined;
  private isStopping = false;
  private readonly stopWatching: () => void;
  /** For operators and Prometheus. */
  private readonly http: HttpPort[] = [];
  private retry: NodeJS.Timeout | undefined;
  /** The data of `/zookeeper/config` for which the files were written. */
  private writtenConfig = "";
  /** The last write of these files, which may wait for the disk, or the last change of the port for clients. */
  private writing: Promise<void> = Promise.resolve();
  /** The port for clients that was opened last; undefined until the server listens, or if it requires TLS. */
  private clientPort: number | undefined;

  /**
   * Determines the server's place in its ensemble, for which it may have to ask the other servers.
   * @param onFatal - Called when the server has stopped because of an error.
   */
  static async create(
    config: ZooConfig,
    onFatal: (error: unknown) => void,
  ): Promise<EnsembleServer> {
    return new EnsembleServer(config, await findMembership(config), onFatal);
  }

  private constructor(
    config: ZooConfig,
    membership: Membership,
    onFatal: (error: unknown) => void,
  ) {
    const { name, founders } = membership;
    const own = config.servers.find(({ id }) => id === config.id);
    const listen = { host: "0.0.0.0", port: own?.peerPort ?? 0 };
    this.config = config;
    this.membership = membership;
    this.node = new Node({
      name,
      members: addressesOf(membership),
      founders,
      clusterToken: "zookeeper",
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
    this.group = this.node.replicate({
      id: GROUP_ID,
      name: "zookeeper",
      machine: store,
      engine: config.engine,
      log: LOG_SETTINGS,
    });
    this.server = new ZooKeeperServer(name, this.group, store, {
      ...settingsOf(config),
      logger: this.node.logger,
      warnings: this.node.warnings,
      log: () => this.node.metrics.log,
      links: () => this.node.metrics.traffic?.links,
      reconfigure: (change, by) => this.reconfigure(change, by),
    });
    this.server.observe(this.node.metrics.registry);
    this.stopWatching = this.group.listen((output) => {
      if (output.type === "role") this.onRole(output.leader);
      else if (output.type === "applied" || output.type === "restored") this.writeConfiguration();
    });
  }

  /** Resolves to the address of the client port. A server that joins waits until it is added. */
  async start(): Promise<Address> {
    this.starting = this.node.start();
    try {
      await this.starting;
    } catch (error) {
      if (isRemoval(error)) forgetMembership(this.config);
      throw error;
    }
    // Stopped during recovery: like a server that is never added, it does not get further.
    if (this.isStopping) return new Promise(() => {});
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
        ensembleRoutes(() => (hasMembership(this.config) ? this.info : undefined)),
      );
    }
    await this.isMember;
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
    return (plain ?? encrypted)!;
  }

  /** As in ZooKeeper, the server runs without its AdminServer or metrics if the port is in use. */
  private async serveHttp(
    name: string,
    address: Address,
    routes: ReadonlyMap<string, Route>,
  ): Promise<void> {
    const port = new HttpPort({
      handler: router({ routes: () => routes }),
      requestMs: REQUEST_MS,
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
   * removed it, or the others belong to an ensemble that it could not ask when it started.
   */
  mayJoin(error: unknown): boolean {
    const isRefused = error instanceof HostError && error.data.code === "refused";
    return isRemoval(error) || (isRefused && this.membership.isAssumed === true);
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    await this.starting?.catch(() => {});
    this.stopWatching();
    clearTimeout(this.retry);
    await this.writing;
    await Promise.all(this.http.map((port) => port.close()));
    await this.server.close();
    await this.node.stop();
  }

  /** Resolves once the ensemble has added this server, which founders do not wait for. */
  private get isMember(): Promise<void> {
    const { name, founders } = this.membership;
    if (founders.includes(name) || this.group.status().leader !== undefined)
      return Promise.resolve();
    this.node.logger.info("this server waits until a reconfiguration adds it to the ensemble");
    return new Promise((resolve) => {
      const stopListening = this.group.listen((output) => {
        if (output.type !== "role" || output.leader === undefined) return;
        stopListening();
        resolve();
      });
    });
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

  /** The leader writes the ensemble's configuration into the tree, and admits observers. */
  private onRole(leader: NodeId | undefined): void {
    clearTimeout(this.retry);
    const { config, membership } = this;
    if (leader !== undefined && !hasMembership(config)) storeMembership(config, membership);
    const { servers } = config;
    if (!this.group.isLeader || servers.length === 0 || !this.isOutdated) return;
    const observers = servers.filter(({ isObserver }) => isObserver);
    const plan = { joining: observers, leaving: [], changed: [], servers };
    changeMembers(this.group, membership.name, plan, []).catch(() => {
      this.retry = setTimeout(() => this.onRole(leader), RETRY_MS);
    });
  }

  /** The members may have changed, which a dynamic configuration records in files. */
  private writeConfiguration(): void {
    const { configuration } = this.store;
    const { allowsReconfiguration, file, id } = this.config;
    if (!allowsReconfiguration || configuration === this.writtenConfig) return;
    this.writtenConfig = configuration;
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

  /** Executes a client's `reconfig`. Checks the version first, then the text, the client's permissions and the quorum. */
  private async reconfigure(change: Reconfiguration, by: readonly Identity[]): Promise<Code> {
    if (!this.config.allowsReconfiguration) return Code.reconfigDisabled;
    // Without the latest members, the new text would omit those that another server has just added.
    await this.group.read("linearizable");
    const { tree, configuration } = this.store;
    const row = tree.find(CONFIG_NODE)!;
    const isCurrent = change.version === -1 || change.version === tree.stat(row).mzxid;
    if (!isCurrent) return Code.badVersion;
    const wanted = planReconfiguration(configuration, change);
    if (wanted === undefined) return Code.badArguments;
    if (!isAllowed(tree.aclAt(row), Permission.write, { identities: by })) return Code.noAuth;
    const participants = wanted.servers.filter(({ isObserver }) => !isObserver);
    if (participants.length === 0) return Code.badArguments;
    const running = await this.runningOf(participants);
    if (running.length <= participants.length / 2) return Code.newConfigNoQuorum;
    const { group, store, membership } = this;
    try {
      const code = await exclusively(group, store, async (checkLock) => {
        // Another reconfiguration may have ended since the checks.
        if (store.configuration !== configuration) {
          return change.version === -1 ? Code.reconfigInProgress : Code.badVersion;
        }
        await retrying(group, () => {
          checkLock();
          return changeMembers(group, membership.name, wanted, running);
        });
        return Code.ok;
      });
      const leaves = code === Code.ok && wanted.leaving.includes(this.config.id);
      if (leaves) await retrying(group, () => leave(group, membership.name));
      return code;
    } catch (error) {
      if (!(error instanceof HostError) || error.data.code !== "changeRefused") throw error;
      return codeOf(error.data.problem);
    }
  }

  /** The numbers of the servers that are running. A member uses its present address until its restart. */
  private async runningOf(servers: readonly ConfiguredServer[]): Promise<readonly number[]> {
    const present = serversIn(this.store.configuration);
    const answers = servers.map(async (server) => {
      const member = present.find(({ id }) => id === server.id) ?? server;
      const runs = server.id === this.config.id || (await isRunning(member));
      return runs || (member !== server && (await isRunning(server))) ? [server.id] : [];
    });
    return (await Promise.all(answers)).flat();
  }
}

/** Whether a server has stopped because its ensemble has removed it. */
function isRemoval(error: unknown): boolean {
  return error instanceof HostError && error.data.code === "removed";
}
