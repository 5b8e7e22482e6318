/**
 * Maintains the list of members in the znode `/zookeeper/config`. The list exists if the cluster has a `zoo.cfg` with
 * servers, or allows `reconfig`. Every membership change is then a write to that znode, which the {@link Reconciler}
 * applies to the consensus group.
 */

import type { MembershipChange } from "@quorate/consensus";
import { type Group, HostError, memberAddress } from "@quorate/host";
import { parseAddress } from "@quorate/net";
import type { Member, ServiceHost } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";

import type { Reconfiguration } from "../gateway/connection.ts";
import type { Identity } from "../state/acl.ts";
import { encodeServerCommand } from "../state/commands.ts";
import { Code } from "../state/errors.ts";
import type { StoreResult } from "../state/results.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { type ConfiguredServer, lineOf, serversIn } from "./configured-servers.ts";
import { isNumberedLike, serverId } from "./member-names.ts";
import { serversWith } from "./operator-changes.ts";
import { Reconciler } from "./reconciler.ts";
import { type LocalServer, reconfigure, writeServers } from "./reconfigure.ts";
import { recoveryAdvice } from "./recovery-advice.ts";

interface EnsembleOptions {
  readonly allowsReconfig: boolean;
  /** The servers in `zoo.cfg`; undefined without that file. */
  readonly servers: readonly ConfiguredServer[] | undefined;
  /** The `group.N` and `weight.N` lines of `zoo.cfg`. */
  readonly groupLines: readonly string[];
  /** Receives the data of `/zookeeper/config` after each change. */
  readonly onChange: (configuration: string) => void;
}

const RETRY_MS = 500;

export class Ensemble {
  private readonly host: ServiceHost;
  private readonly group: Group<StoreResult>;
  private readonly store: ZooKeeperStore;
  private readonly options: EnsembleOptions;
  private readonly reconciler: Reconciler;
  /** Whether the settings call for a list of the members in `/zookeeper/config`. */
  private readonly isListing: boolean;
  /** Unsubscribes from the group's outputs. It is defined only between `start` and `close`. */
  private stopListening: (() => void) | undefined;
  private retry: NodeJS.Timeout | undefined;
  /** The data of `/zookeeper/config` at the last call of `onChange`. */
  private latest = "";

  constructor(host: ServiceHost, group: Group<StoreResult>, store: ZooKeeperStore, options: EnsembleOptions) {
    this.host = host;
    this.group = group;
    this.store = store;
    this.options = options;
    this.reconciler = new Reconciler(host.node.name, group, store);
    this.isListing = options.servers === undefined ? options.allowsReconfig : options.servers.length > 0;
  }

  /** False until the cluster has added this node. */
  get isMember(): boolean {
    return this.group.log.configuration.voters.length > 0;
  }

  /**
   * Starts to follow the group and `/zookeeper/config`. Call it once the node is running.
   * @throws ServerError if `reconfig` cannot work in this cluster
   */
  start(): void {
    const { node, logger } = this.host;
    const areNumbered = this.members.every(({ name }) => isNumberedLike(name, node.name));
    if (this.isListing && (node.groups.length > 1 || !areNumbered)) {
      const reason =
        "--zookeeper-reconfig needs a cluster without other replicated services, and names that differ only in a number at their end, such as n1 and n2";
      throw new ServerError({ code: "settings", reason });
    }
    const { servers, allowsReconfig } = this.options;
    const { voters } = this.group.log.configuration;
    if (servers?.length === 0 && voters.length > 1) {
      const reason = `zoo.cfg describes a standalone server, but the data belongs to an ensemble of ${voters.join(", ")}: restore the server.N lines. ${recoveryAdvice(this.host)}`;
      throw new ServerError({ code: "settings", reason });
    }
    if (!this.isMember && servers !== undefined && allowsReconfig) {
      logger.info("this server waits until a reconfiguration adds it to the ensemble");
    }
    this.stopListening = this.group.listen(({ type }) => this.onOutput(type));
    this.onOutput("role");
  }

  /** Handles a client's `reconfig` request. If the promise rejects, the gateway closes the client's connection. */
  async reconfigure(change: Reconfiguration, by: readonly Identity[]): Promise<Code> {
    if (!this.options.allowsReconfig || !this.isListing) return Code.reconfigDisabled;
    try {
      await this.group.read("linearizable");
      if (!this.store.isConfigured) await this.configure();
      return await reconfigure(this.local, change, by);
    } catch (error) {
      this.host.logger.warn(`a reconfig has no reply, and its connection is closed: ${reasonOf(error)}`);
      throw error;
    }
  }

  /**
   * Applies an operator's membership changes.
   * @throws HostError in the same cases as `Group.reconfigure`
   */
  async change(changes: readonly MembershipChange[]): Promise<void> {
    const { group, store } = this;
    if (!this.isListing && !store.isConfigured) return void (await group.reconfigure(changes));
    if (this.options.servers !== undefined && !this.options.allowsReconfig) {
      const reason =
        "without reconfigEnabled the members follow zoo.cfg: edit its server.N lines, and restart the servers one at a time";
      throw new HostError({ code: "configuration", reason });
    }
    await group.read("linearizable");
    const busy = new HostError({ code: "changeRefused", problem: "pending", node: undefined });
    if (!store.isConfigured) throw busy;
    const names = group.members.map(({ node }) => node);
    let servers = serversIn(store.configuration);
    for (const change of changes) servers = serversWith(servers, change, names);
    if ((await writeServers(this.local, servers, store.configurationVersion, [])) !== Code.ok) throw busy;
  }

  close(): void {
    this.stopListening?.();
    this.stopListening = undefined;
    this.reconciler.close();
    clearTimeout(this.retry);
  }

  private onOutput(type: string): void {
    if (type === "role") this.onRole();
    if (!this.isListing) return;
    const { configuration } = this.store;
    if (configuration !== this.latest) this.options.onChange(configuration);
    else if (type === "applied") return;
    this.latest = configuration;
    this.reconciler.run().catch(this.host.fail);
  }

  private onRole(): void {
    clearTimeout(this.retry);
    if (!this.group.isLeader) return;
    this.configure().catch(() => {
      if (this.stopListening !== undefined) this.retry = setTimeout(() => this.onRole(), RETRY_MS);
    });
  }

  /**
   * Writes the first list of members to `/zookeeper/config`. If the settings want no list, deletes an existing one,
   * which would become outdated.
   */
  private async configure(): Promise<void> {
    const { group, store, isListing } = this;
    const { servers, groupLines } = this.options;
    await group.read("linearizable");
    const { learners } = group.log.configuration;
    // If `zoo.cfg` now describes a standalone server, remove the observers that it had before. It no longer opens a
    // port to which they could connect.
    if (servers?.length === 0 && learners.length > 0)
      await group.reconfigure(learners.map((node) => ({ type: "remove", node })));
    if (store.isConfigured === isListing) return;
    const listed = isListing ? (servers ?? this.members.map((member) => this.serverOf(member))) : [];
    const config = [...listed.map(lineOf), ...groupLines].join("\n");
    const version = store.configurationVersion;
    await group.execute(encodeServerCommand({ type: "reconfigure", config, version }));
  }

  /**
   * Describes a member as a `server.N` line.
   * @throws Error if the system chooses the member's ports and it has not announced them yet
   */
  private serverOf(member: Member): ConfiguredServer {
    const { name, host } = member;
    const portOf = (port: string): number => parseAddress(this.host.addressOf(member, port))?.port ?? 0;
    const [peerPort, electionPort] = [portOf("peer"), portOf("http")];
    if (peerPort === 0 || electionPort === 0) throw new Error(`the ports of ${name} are unknown`);
    const isObserver = this.group.members.some(({ node, part }) => node === name && part === "learner");
    return { id: serverId(name)!, host, peerPort, electionPort, isObserver, client: undefined };
  }

  /** The members of the replicated group, each with the address at which this node connects to it. */
  private get members(): readonly Member[] {
    return this.group.members.map(({ node: name, address }) => {
      const configured = this.host.members.find((member) => member.name === name);
      return { name, host: "", port: 0, ...(memberAddress(address) ?? configured) };
    });
  }

  private get local(): LocalServer {
    const { host, group, store } = this;
    return { id: serverId(host.node.name)!, group, store, tls: host.requestTls() };
  }
}
