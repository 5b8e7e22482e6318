/**
 * ZooKeeper's client port. Every server of the ensemble answers reads from its own replica of the tree, and sends
 * writes to the replicated log. docs/internals/tours/zookeeper-gateway.md introduces this folder.
 */

import { TLSSocket } from "node:tls";

import { OneAtATime } from "@quorate/kernel";
import { TokenBucket } from "@quorate/kernel/token-bucket";
import {
  type Address,
  budgetBytes,
  FramedConnection,
  type Incoming,
  type Listener,
  openFilesLimit,
  Port,
  type PortTls,
  SharedBudget,
} from "@quorate/net";
import type { Registry } from "@prometheus-io/client";
import type { StateSize } from "@quorate/service";

import { exportTree, importTree } from "../migration/transfer.ts";
import type { FullRecord } from "../state/data-tree.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { connectionIdentities, type LoginRules } from "./credentials.ts";
import { diskUse } from "./disk-use.ts";
import { Elections } from "./elections.ts";
import { Gateway } from "./gateway.ts";
import { registerMetrics } from "./metrics.ts";
import { ObserverTraffic } from "./observer-traffic.ts";
import { type Packet, readPacket } from "./packets.ts";
import type { ReplicatedTree, TreeGroup } from "./replicated-tree.ts";
import type { ServerSettings } from "./server-settings.ts";
import type { Configuration, Role, ServerView } from "./view.ts";
import { answerWord } from "./words.ts";
import { ZnodeSource } from "./znode-source.ts";

export class ZooKeeperServer {
  /** Gives the status page access to the tree. */
  readonly znodes: ZnodeSource;
  private readonly gateway: Gateway;
  private readonly tree: ReplicatedTree;
  private readonly settings: ServerSettings;
  private readonly ports: Port[] = [];
  private readonly group: TreeGroup;
  private readonly elections: Elections;
  private readonly observers: ObserverTraffic;
  private readonly metrics: (() => void)[] = [];
  private startedAt = 0;
  private address: Address = { host: "", port: 0 };
  /**
   * Memory for watch events that do not fit into their connection's send buffer. All connections share this budget. It
   * is needed because one change can cause any number of events, and they may have to wait behind a large reply.
   */
  private readonly unsentEvents = new SharedBudget(budgetBytes(256 << 20));
  /**
   * Limits the rate of handshakes (`connection_throttle_tokens`). It protects the ensemble when thousands of clients
   * reconnect at once, because each handshake is a write to the log.
   */
  private readonly throttle: TokenBucket | undefined;
  private readonly imports = new OneAtATime();

  constructor(group: TreeGroup, store: ZooKeeperStore, settings: ServerSettings) {
    this.settings = settings;
    this.group = group;
    this.gateway = new Gateway(group, store, this.settings);
    this.tree = this.gateway.tree;
    this.znodes = new ZnodeSource(this.tree, settings);
    const rate = settings.connectionRate;
    this.throttle = rate && new TokenBucket(rate.tokens, rate.perMs);
    this.elections = new Elections(group);
    this.observers = new ObserverTraffic(this.settings.links);
  }

  /**
   * Opens a client port, with TLS if `tls` is given. It may be called again for another port. Resolves to the bound
   * address, which has the real port if 0 was requested.
   * @throws ListenError
   */
  async listen(address: Listener, tls?: PortTls): Promise<Address> {
    if (this.ports.length === 0) this.start();
    const { limits, warnings } = this.settings;
    const port = new Port({ onConnection: (incoming) => this.serve(incoming), tls, limits, warnings });
    this.ports.push(port);
    const bound = await port.listen(address);
    if (this.ports.length === 1) this.address = bound;
    return bound;
  }

  /**
   * Moves the first client port to another address. Its existing connections stay open.
   * @throws ListenError
   */
  async move(address: Listener): Promise<void> {
    this.address = await this.ports[0]!.move(address);
  }

  /** The data directory, which also holds the temporary files of imports. */
  get dataDir(): string {
    return this.settings.dataDir;
  }

  /** The size of the tree, and its quotas. */
  size(): StateSize {
    return this.tree.quota.size();
  }

  /**
   * Resolves to true once the server has caught up and no large command is half applied, or to false if that takes too
   * long.
   */
  whenFinished(): Promise<boolean> {
    return new Promise((resolve) => this.tree.synchronize(resolve, "local"));
  }

  /**
   * Exports the tree in ZooKeeper's snapshot format. With `hasZxid`, the file ends with the last zxid. Call {@link
   * whenFinished} first, so that no large command is only partly applied.
   */
  snapshot(hasZxid: boolean = true): AsyncIterable<Uint8Array> {
    return exportTree(this.tree.store, { hasZxid });
  }

  /** Replaces the tree and ends all sessions. Resolves to the new zxid, which is greater than `lastZxid`. */
  restore(records: Iterable<FullRecord>, lastZxid: number = 0): Promise<number> {
    // Run one import at a time. An import continues even after its client has given up, and the parts of two imports
    // would get mixed.
    return this.imports.run(() => importTree(this.tree, records, lastZxid));
  }

  /** False while the server waits to be added to its ensemble, and so has no tree. */
  get isMember(): boolean {
    return this.settings.isMember();
  }

  get loginRules(): LoginRules {
    return this.settings;
  }

  /** Reports this server's stats to Prometheus until it is closed. */
  observe(registry: Registry): void {
    this.metrics.push(registerMetrics(registry, () => this.view));
  }

  /**
   * Shuts down. Running requests get up to `graceMs` to be answered, and then all connections are closed. Sessions live
   * on, and clients can resume them at another server.
   */
  async close(graceMs: number = 0): Promise<void> {
    for (const unregister of this.metrics.splice(0)) unregister();
    await Promise.all(this.ports.map((port) => port.close(graceMs)));
    this.gateway.close();
  }

  private start(): void {
    this.gateway.start();
    this.startedAt = performance.now();
  }

  /** State and metrics for operators' commands. */
  get view(): ServerView {
    const { traffic, connections: clients } = this.gateway;
    const { tree, settings, elections, observers } = this;
    const role = roleOf(settings, this.group);
    const mayShowTree = role.mode === "read-only" ? settings.allowsReadOnly && !tree.isReplaying : tree.hasCaughtUp;
    const describe = (): Configuration => this.describe();
    return {
      name: settings.server,
      clientAddress: this.address,
      store: tree.store,
      watches: tree.watches,
      traffic,
      clients,
      localSessions: tree.local.size,
      refused: this.ports.reduce((sum, { refused }) => sum + refused, 0),
      expired: this.ports.reduce((sum, { expired }) => sum + expired, 0),
      sentSnapshots: settings.sentSnapshots(),
      elections,
      observers,
      trace: tree.trace,
      log: settings.log(),
      openFilesLimit: openFilesLimit(),
      role,
      isServing: settings.isMember() && mayShowTree,
      uptimeMs: performance.now() - this.startedAt,
      // Computed on demand, because metrics do not need it and measuring the directories takes time.
      get configuration() {
        return describe();
      },
    };
  }

  private describe(): Configuration {
    const { dataDir, dataLogDir, tickMs, minSessionMs, maxSessionMs, described } = this.settings;
    const dataDirSize = diskUse(dataDir);
    return {
      clientPort: this.address.port,
      dataDir,
      dataDirSize,
      dataLogDir,
      dataLogSize: dataLogDir === dataDir ? dataDirSize : diskUse(dataLogDir),
      tickTime: tickMs,
      minSessionTimeout: minSessionMs,
      maxSessionTimeout: maxSessionMs,
      clientPortListenBacklog: -1,
      ...described,
    };
  }

  private serve(incoming: Incoming): void {
    const { settings, tree } = this;
    const { maxPacketBytes, maxPending, maxOutstanding } = settings;
    const { trace } = tree;
    let isFirst = true;
    const connection: FramedConnection<Packet> = new FramedConnection<Packet>(incoming, {
      decode: (reader) => readPacket(reader, isFirst, maxPacketBytes),
      onFrame: (packet, done) => {
        if (packet.type === "word") {
          client.answerWord(() => answerWord(packet, settings.words, this.view));
          return done();
        }
        if (trace.isOn && !isFirst) trace.request(client.session, packet.bytes);
        if (!isFirst) return client.request(packet.bytes, done);
        if (!settings.isMember()) return connection.destroy();
        if (this.throttle?.take(settings.clock.now()) === false) return connection.destroy();
        isFirst = false;
        client.connect(packet.bytes, done);
      },
      frameBytes: maxPacketBytes,
      overflow: this.unsentEvents,
      get inFlight() {
        return tree.isBusy(maxOutstanding) ? 1 : maxPending;
      },
      onClose: () => this.gateway.onClose(client),
    });
    const client = this.gateway.accept(connection, connectionIdentities(incoming.socket));
    client.isSecure = incoming.socket instanceof TLSSocket;
  }
}

function roleOf({ server: name, allowsStandalone }: ServerSettings, group: TreeGroup): Role {
  const { role, leader, voters, learners } = group.status();
  const active = group.peers.filter((peer) => peer.active);
  const joins = (node: string): boolean =>
    group.members.some((each) => each.node === node && each.part === "promotable");
  const others = active.map(({ node }) => node).filter((node) => !voters.includes(node));
  const observers = others.filter((node) => !joins(node));
  const [followers, joining] = [active.length - others.length, others.length - observers.length];
  const shown = { leader, voters: voters.length, followers, joining, observers };
  if (leader === undefined) return { mode: "read-only", ...shown };
  if (allowsStandalone && voters.length + learners.length === 1) return { mode: "standalone", ...shown };
  const other = voters.includes(name) ? "follower" : "observer";
  return { mode: role === "leader" ? "leader" : other, ...shown };
}
