/**
 * A cluster for tests: real nodes with real ports and disks, each in a thread of the test's process. A thread can be
 * stopped without a shutdown, so crashes and pauses are real from the node's point of view. A test that blocks its own
 * thread does not block the cluster.
 */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";

import {
  CALL_OPTIONS,
  type CallOptions,
  cancelled,
  checkCall,
  type CloseOptions,
  closeTimeout,
  QuorateError,
  waitFor,
} from "@quorate/calls";
import { type ConnectOptions, connectOver, type Quorate } from "@quorate/client";
import { checkWholeNumber, type OptionNames } from "@quorate/kernel";
import { markFounder, publicError } from "@quorate/host";
import type { Leadership } from "@quorate/server";
import { independenceOf, isLocalChain, localChainSettings } from "@quorate/server/settings";

import { TestNode } from "./test-node.ts";

/** `signal` and `timeoutMs` limit the start. By default, the nodes have 30 s to elect a leader once they serve. */
export interface ClusterOptions extends CallOptions {
  /** Number of nodes, called `n1`, `n2` and so on. Default 3. */
  readonly nodes?: number | undefined;
  /**
   * The services to run, as in `quorate up --services`. Default `etcd`, which {@link Cluster.connect} uses. With only
   * `ethereum`, the nodes are the validators of a chain, or a single node runs a development chain.
   */
  readonly services?: readonly string[] | undefined;
  /** Further flags of `quorate serve` in camel case: `{ quotaBytes: 1_048_576 }`. */
  readonly flags?: Readonly<Record<string, unknown>> | undefined;
}

/** Timeouts that make elections fast, but do not trigger one when a busy machine briefly delays a thread. */
const TIMES = { electionMs: 300, heartbeatMs: 20 };
/** Documents need no token unless the test gives a key or a hook, because the nodes are temporary and on loopback. */
const DEFAULT_FLAGS = { portBase: 0, logLevel: "silent", documentsAnonymous: true };
const OPTIONS: OptionNames<ClusterOptions> = { ...CALL_OPTIONS, nodes: true, services: true, flags: true };
const OWN_FLAGS = ["name", "dataDir", "cluster", "services", "join", "rejoin"];
const LEADER_MS = 30_000;
const POLL_MS = 5;

/** Directories of clusters that have not been closed. They are deleted when the process exits. */
const directories = new Set<string>();
process.on("exit", () => {
  for (const directory of directories) rmSync(directory, { recursive: true, force: true });
});

/**
 * A cluster of real nodes for tests. Each node runs in a thread of the test's process.
 *
 * Each call that waits takes `signal` and `timeoutMs`. They end only the wait, so a fault may still strike afterwards.
 */
export class Cluster {
  private readonly directory: string;
  private readonly byName = new Map<string, TestNode>();
  private readonly services: readonly string[];
  /** The clients from {@link connect}, each with its access to the network. */
  private readonly clients = new Map<Quorate, ClientLink>();
  /** The leader of each service in the latest term that any node has reported. */
  private readonly leaderships = new Map<string, Leadership>();
  /**
   * The current network partition. It maps each node that was passed to {@link cut} to all nodes on its side. The
   * remaining nodes together form one more side.
   */
  private readonly sides = new Map<string, readonly string[]>();
  private closing: Promise<void> | undefined;

  private constructor({ nodes = 3, services = ["etcd"], flags = {} }: ClusterOptions) {
    checkWholeNumber("nodes", nodes, 1);
    if (!Array.isArray(services)) throw new TypeError('services must be a list, such as ["etcd"]');
    const own = OWN_FLAGS.find((flag) => flag in flags);
    if (own !== undefined) throw new TypeError(`flags must not contain ${own}: the test cluster sets it for each node`);
    this.services = services;
    this.directory = mkdtempSync(path.join(os.tmpdir(), "quorate-test-"));
    directories.add(this.directory);
  }

  /** Creates the nodes, either as the founders of a cluster or as the validators of a chain. */
  private async create({ nodes = 3, flags = {} }: ClusterOptions): Promise<void> {
    const { directory, services } = this;
    const names = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
    const common = { services: services.join(","), ...DEFAULT_FLAGS, ...TIMES, ...flags };
    const chain = isLocalChain(services, { flags: common }, nodes)
      ? await localChainSettings(directory, new Map(names.map((name) => [name, 0])))
      : undefined;
    this.checkOpen();
    const cluster = names.map((name) => `${name}=127.0.0.1:0`).join(",");
    // A server runs a development chain only on request, because it forgets its blocks. That does no harm in a test.
    const isDevelopment = !("chain" in flags) && independenceOf(services, { flags: common }) === undefined;
    const onLeader = (leadership: Leadership): void => this.onLeadership(leadership);
    const onListening = (node: TestNode): void => this.exchangeAddresses(node);
    for (const name of names) {
      const dataDir = path.join(directory, name);
      mkdirSync(dataDir, { recursive: true });
      const own = chain?.get(name) ?? { cluster, ...(isDevelopment && { chain: "dev" }) };
      this.byName.set(name, new TestNode({ name, dataDir, flags: { ...common, ...own }, onLeader, onListening }));
    }
    if (chain === undefined) markFounder(path.join(directory, "n1"));
  }

  /**
   * Starts the nodes, and resolves when they serve and have elected a leader.
   * @throws TypeError or RangeError for a wrong option or flag.
   * @throws QuorateError if a node cannot start, `unavailable` after the timeout, or `cancelled`. All nodes are stopped
   *   then.
   * @example
   * await using cluster = await Cluster.start({ nodes: 3 });
   */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    checkCall(options, OPTIONS);
    const cluster = new Cluster(options);
    const start = async (): Promise<void> => {
      await cluster.create(options).catch((error: unknown) => Promise.reject(publicError(error)));
      await Promise.all(cluster.nodes.map((name) => cluster.launch(name)));
      if (cluster.node("n1").isReplicated) await cluster.leader({ timeoutMs: options.timeoutMs });
    };
    try {
      await waitFor(start(), options, "the cluster has not started");
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** The names of all nodes. */
  get nodes(): readonly string[] {
    return [...this.byName.keys()];
  }

  /** The `host:port` of every node's etcd port, for `connect` and for etcd clients. */
  get endpoints(): readonly string[] {
    return this.nodes.map((name) => this.address(name));
  }

  /**
   * Returns the `host:port` of one of a node's ports: `etcd`, `http`, `zookeeper` or `ethereum`.
   * @example
   * cluster.address("n1", "http");
   */
  address(name: string, port: string = "etcd"): string {
    const address = this.node(name).addresses[port];
    if (address === undefined) throw new RangeError(`the nodes have no port ${port}`);
    return address;
  }

  /**
   * Returns a client for keys and locks that can use all nodes. It takes the options of `connect`, and is closed with
   * the cluster.
   * @example
   * await cluster.connect().put("a", "1");
   */
  connect(options?: ConnectOptions): Quorate {
    this.checkOpen();
    const link = new ClientLink();
    const client = connectOver(link, this.endpoints, options);
    this.clients.set(client, link);
    return client;
  }

  /**
   * Waits until a service has a leader that runs and is connected to a majority, and returns that node's name.
   * @param service - Default: the first service with a replicated log.
   * @throws QuorateError `unavailable` if there is no such leader within `timeoutMs` (default 30 s), `cancelled` or
   *   `closed`.
   * @example
   * const name = await cluster.leader();
   */
  leader(service?: string, options?: CallOptions): Promise<string>;
  /**
   * Waits for the leader of the first service with a replicated log.
   * @throws QuorateError `unavailable` after the timeout, `cancelled` or `closed`.
   * @example
   * const name = await cluster.leader({ timeoutMs: 5000 });
   */
  leader(options: CallOptions): Promise<string>;
  async leader(first?: string | CallOptions, second?: CallOptions): Promise<string> {
    const [service = this.firstReplicated(), options = {}] =
      typeof first === "string" ? [first, second] : [undefined, first ?? second];
    checkCall(options);
    const { signal, timeoutMs = LEADER_MS } = options;
    const deadline = performance.now() + timeoutMs;
    do {
      this.checkOpen();
      if (signal?.aborted === true) throw cancelled(signal);
      const name = this.leaderships.get(service)?.leader;
      if (typeof name === "string" && this.isServing(name)) return name;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    } while (performance.now() < deadline);
    throw new QuorateError("unavailable", `the cluster has elected no leader within ${timeoutMs} ms`);
  }

  /**
   * Kills a node, as `kill -9` does.
   * @throws RangeError for an unknown node.
   * @example
   * await cluster.crash(await cluster.leader());
   */
  crash(name: string, options?: CallOptions): Promise<void> {
    return this.act(options, () => this.kill(name));
  }

  /**
   * Starts a node again, with its data and its addresses. If it is running, it is crashed first.
   * @throws RangeError for an unknown node, or the error with which the node fails to start.
   * @example
   * await cluster.restart("n1");
   */
  restart(name: string, options?: CallOptions): Promise<void> {
    return this.act(options, () => this.kill(name).then(() => this.launch(name)));
  }

  /**
   * Freezes a node as SIGSTOP does, until {@link heal}. Its connections stay open.
   * @throws RangeError for an unknown node, or QuorateError `refused` if the node has crashed.
   * @example
   * await cluster.pause("n1");
   */
  pause(name: string, options?: CallOptions): Promise<void> {
    return this.act(options, () => this.node(name).pause());
  }

  /**
   * Partitions the network until {@link heal}: the named nodes reach each other, but no other node. Clients still reach
   * all nodes. Each call makes another side of the partition.
   * @throws RangeError for an unknown node.
   * @example
   * await cluster.cut("n1", "n2");
   */
  cut(...args: readonly string[] | readonly [...string[], CallOptions]): Promise<void> {
    const last = args.at(-1);
    const options = typeof last === "object" && !Array.isArray(last) ? last : undefined;
    // The cast is safe because `node` checks each name.
    const names = (options === undefined ? args : args.slice(0, -1)) as readonly string[];
    return this.act(options, async () => {
      for (const { name } of names.map((each) => this.node(each))) this.sides.set(name, names);
      // Both sides drop messages across the partition, so it holds even when a node restarts and forgets it. Paused
      // nodes are skipped, because they receive nothing anyway.
      const awake = this.nodes.filter((name) => this.isAwake(name));
      await Promise.all(awake.map((name) => this.separate(name)));
    });
  }

  /**
   * Cuts a client off from all nodes until {@link heal}, as if the network of its instance had failed. Its connections
   * break, and new ones fail. It cannot release its locks or renew them, so they pass to other clients after their
   * `ttlMs`.
   * @param client - A client from this cluster's {@link connect}.
   * @throws TypeError for any other client.
   * @example
   * const q = cluster.connect();
   * await cluster.isolate(q);
   */
  isolate(client: Quorate, options?: CallOptions): Promise<void> {
    return this.act(options, async () => {
      const link = this.clients.get(client);
      if (link === undefined) {
        throw new TypeError("isolate takes a client from this cluster's connect(); to separate nodes, call cut");
      }
      link.cut();
    });
  }

  /**
   * Makes all operations on a node's disk hang until {@link heal}.
   * @throws RangeError for an unknown node, or QuorateError `refused` if the node has crashed or is paused.
   * @example
   * await cluster.stallDisk("n1");
   */
  stallDisk(name: string, options?: CallOptions): Promise<void> {
    return this.act(options, () => this.node(name).ask({ type: "disk", state: "stalled" }));
  }

  /**
   * Fills a node's disk: the next write fails and stops the node. {@link restart} starts it with free space.
   * @throws RangeError for an unknown node, or QuorateError `refused` if the node has crashed or is paused.
   * @example
   * await cluster.fillDisk("n1");
   */
  fillDisk(name: string, options?: CallOptions): Promise<void> {
    return this.act(options, () => this.node(name).ask({ type: "disk", state: "full" }));
  }

  /**
   * Ends all pauses, partitions and disk faults, and lets isolated clients reconnect. Crashed nodes stay down.
   * @throws QuorateError `unavailable` if a node stops during the call.
   * @example
   * await cluster.heal();
   */
  heal(options?: CallOptions): Promise<void> {
    return this.act(options, async () => {
      this.sides.clear();
      for (const link of this.clients.values()) link.heal();
      const running = [...this.byName.values()].filter(({ isRunning }) => isRunning);
      for (const node of running) node.resume();
      await Promise.all(running.map((node) => node.ask({ type: "disk", state: "well" })));
      await Promise.all(running.map((node) => node.ask({ type: "separate", members: [] })));
    });
  }

  /**
   * Closes the clients from {@link connect}, which have `timeoutMs` to finish their work. Without it, their signals
   * abort at once. Then it stops all nodes and deletes their data.
   * @throws QuorateError `storage` if the data cannot be deleted.
   * @example
   * await cluster.close();
   */
  async close(options: CloseOptions = {}): Promise<void> {
    closeTimeout(options, 0);
    await (this.closing ??= this.release(options));
  }

  /** The same as {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async release({ timeoutMs }: CloseOptions): Promise<void> {
    // A client that is cut off would keep trying to end its sessions, and so delay the end of the test.
    for (const link of this.clients.values()) link.heal();
    await Promise.allSettled(
      Array.from(this.clients.keys(), (client) =>
        // The second call aborts the signals at once, so that a holder which a test leaves behind does not delay it.
        Promise.all([client.close({ timeoutMs }), timeoutMs ?? client.close({ timeoutMs: 0 })]),
      ),
    );
    await Promise.all(Array.from(this.byName.values(), (node) => node.close()));
    await rm(this.directory, { recursive: true, force: true }).catch((cause: unknown) => {
      throw new QuorateError("storage", `cannot delete ${this.directory}`, "never", { cause });
    });
    directories.delete(this.directory);
  }

  private checkOpen(): void {
    if (this.closing !== undefined) throw new QuorateError("closed", "the cluster is closed");
  }

  /** Injects a fault or repairs one, and waits until that has taken effect. */
  private async act(options: CallOptions = {}, action: () => Promise<void>): Promise<void> {
    checkCall(options);
    this.checkOpen();
    await waitFor(action(), options, "the nodes have not answered", "unknown");
  }

  private async kill(name: string): Promise<void> {
    await this.node(name).kill();
    // Forget the node's leadership, because it can lead again only in a later term.
    for (const [service, known] of this.leaderships) {
      if (known.leader === name) this.leaderships.set(service, { ...known, leader: null });
    }
    await this.node(name).reservePorts();
  }

  private async launch(name: string): Promise<void> {
    const node = this.node(name);
    await node.start();
    this.exchangeAddresses(node);
    if (this.sides.size > 0) await this.separate(name);
  }

  /**
   * Returns the first configured service that has a replicated log. If `services` is `all`, it uses the first consensus
   * group that the nodes have reported, which they do before they serve.
   */
  private firstReplicated(): string {
    const names = [...this.services, ...this.leaderships.keys()];
    return names.find((name) => this.leaderships.has(name)) ?? names[0]!;
  }

  /** Tells the other nodes this node's ports, and tells this node theirs. */
  private exchangeAddresses(node: TestNode): void {
    for (const other of this.byName.values()) {
      if (other === node || !other.isRunning) continue;
      other.locate(node.name, node.addresses);
      node.locate(other.name, other.addresses);
    }
  }

  private onLeadership(leadership: Leadership): void {
    const { group, term, leader } = leadership;
    const known = this.leaderships.get(group);
    if (known !== undefined && known.term > term) return;
    // Within a term, ignore the report of a follower that knows no leader yet. In Paxos several nodes can claim to lead
    // the same round, and the one with the highest name wins.
    if (known?.term === term && (leader === null || leader < (known.leader ?? ""))) return;
    this.leaderships.set(group, leadership);
  }

  private isServing(name: string): boolean {
    return this.isAwake(name) && this.separatedFrom(name).length < this.nodes.length / 2;
  }

  private isAwake(name: string): boolean {
    const { isRunning, isPaused } = this.node(name);
    return isRunning && !isPaused;
  }

  private separatedFrom(name: string): readonly string[] {
    return this.nodes.filter((other) => this.sides.get(other) !== this.sides.get(name));
  }

  private separate(name: string): Promise<void> {
    // The nodes of a chain know each other by their addresses, and not by their names.
    const members = this.separatedFrom(name).map((other) => this.node(other).chainAddress ?? other);
    return this.node(name).ask({ type: "separate", members });
  }

  private node(name: string): TestNode {
    if (typeof name !== "string") throw new TypeError('a node is given by its name, such as "n1"');
    const node = this.byName.get(name);
    if (node === undefined) throw new RangeError(`no node ${name}; there are ${this.nodes.join(", ")}`);
    return node;
  }
}

/** The network between one client and the cluster. The client's connections last only as long as `signal`. */
class ClientLink {
  private controller = new AbortController();

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  cut(): void {
    this.controller.abort();
  }

  heal(): void {
    if (this.signal.aborted) this.controller = new AbortController();
  }
}
