/**
 * A cluster for tests: real nodes with real ports and disks, each in a thread of the test's process. A thread can be
 * stopped without a shutdown, so crashes and pauses are real from the node's point of view. A test that blocks its own
 * thread does not block the cluster.
 */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";

import type { Leadership } from "@quorate/server";

import { connect, type Quorate } from "../entries/index.ts";
import { TestNode } from "./test-node.ts";

export interface ClusterOptions {
  /** Number of nodes, called `n1`, `n2` and so on. Default 3. */
  readonly nodes?: number;
  /** The services to run, as in `quorate up --services`. Default `etcd`, which {@link Cluster.connect} uses. */
  readonly services?: readonly string[];
  /** Further flags of `quorate serve` in camel case: `{ quotaBytes: 1_048_576 }`. */
  readonly flags?: Readonly<Record<string, unknown>>;
}

/** Timeouts that make elections fast, but do not trigger one when a busy machine briefly delays a thread. */
const TIMES = { electionMs: 300, heartbeatMs: 20 };
const OWN_FLAGS = ["name", "dataDir", "cluster", "join", "rejoin"];
const LEADER_MS = 30_000;
const POLL_MS = 5;

/** Directories of clusters that have not been stopped. They are deleted when the process exits. */
const directories = new Set<string>();
process.on("exit", () => {
  for (const directory of directories) rmSync(directory, { recursive: true, force: true });
});

/** A cluster of real nodes for tests. Each node runs in a thread of the test's process. */
export class Cluster {
  private readonly directory: string;
  private readonly byName: ReadonlyMap<string, TestNode>;
  private readonly services: readonly string[];
  private readonly clients: Quorate[] = [];
  /** The leader of each service in the latest term that any node has reported. */
  private readonly leaderships = new Map<string, Leadership>();
  /**
   * The current network partition. It maps each node that was passed to {@link cut} to all nodes on its side. The
   * remaining nodes together form one more side.
   */
  private readonly sides = new Map<string, readonly string[]>();

  private constructor({ nodes = 3, services = ["etcd"], flags = {}, ...others }: ClusterOptions) {
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) {
      throw new RangeError(`${unknown} is not an option; settings of the nodes belong in flags`);
    }
    if (!Number.isInteger(nodes) || nodes < 1) throw new RangeError("nodes must be a whole number, at least 1");
    const own = OWN_FLAGS.find((flag) => flag in flags);
    if (own !== undefined)
      throw new RangeError(`flags must not contain ${own}: the test cluster sets it for each node`);
    this.services = services;
    this.directory = mkdtempSync(path.join(os.tmpdir(), "quorate-test-"));
    directories.add(this.directory);
    const names = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
    const common = {
      cluster: names.map((name) => `${name}=127.0.0.1:0`).join(","),
      services: services.join(","),
      portBase: 0,
      logLevel: "silent",
      ...TIMES,
      ...flags,
    };
    const onLeader = (leadership: Leadership): void => this.learn(leadership);
    const onListening = (node: TestNode): void => this.locate(node);
    this.byName = new Map(
      names.map((name) => {
        const dataDir = path.join(this.directory, name);
        mkdirSync(dataDir);
        return [name, new TestNode({ name, dataDir, flags: common, onLeader, onListening })];
      }),
    );
  }

  /**
   * Starts the nodes, and resolves when they serve and have elected a leader.
   * @throws RangeError for an invalid option, the error of a node that cannot start, or Error if there is no leader within 30
   *   s. All nodes are stopped then.
   * @example
   * await using cluster = await Cluster.start({ nodes: 3 });
   */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(options);
    try {
      await Promise.all(cluster.nodes.map((name) => cluster.launch(name)));
      if (cluster.node("n1").isReplicated) await cluster.leader();
      return cluster;
    } catch (error) {
      await cluster.stop();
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
   * Returns a client for keys and locks that can use all nodes. It is closed when the cluster stops.
   * @example
   * await cluster.connect().put("a", "1");
   */
  connect(): Quorate {
    const client = connect(this.endpoints);
    this.clients.push(client);
    return client;
  }

  /**
   * Waits until a service has a leader that runs and is connected to a majority, and returns that node's name.
   * @param service - Default: the first service with a replicated log.
   * @throws Error if there is no such leader within 30 s.
   * @example
   * const name = await cluster.leader();
   */
  async leader(service: string = this.firstReplicated()): Promise<string> {
    const deadline = performance.now() + LEADER_MS;
    while (performance.now() < deadline) {
      const name = this.leaderships.get(service)?.leader;
      if (typeof name === "string" && this.isServing(name)) return name;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    throw new Error(`the cluster has elected no leader within ${LEADER_MS / 1000} s`);
  }

  /**
   * Kills a node, as `kill -9` does.
   * @throws RangeError for an unknown node.
   * @example
   * await cluster.crash(await cluster.leader());
   */
  async crash(name: string): Promise<void> {
    await this.node(name).kill();
    // Forget the node's leadership, because it can lead again only in a later term.
    for (const [service, known] of this.leaderships) {
      if (known.leader === name) this.leaderships.set(service, { ...known, leader: null });
    }
  }

  /**
   * Starts a node again, with its data and its addresses. If it is running, it is crashed first.
   * @throws RangeError for an unknown node, or the error with which the node fails to start.
   * @example
   * await cluster.restart("n1");
   */
  async restart(name: string): Promise<void> {
    await this.crash(name);
    await this.launch(name);
  }

  /**
   * Freezes a node as SIGSTOP does, until {@link heal}. Its connections stay open.
   * @throws RangeError for an unknown node, or Error if the node has crashed.
   * @example
   * await cluster.pause("n1");
   */
  async pause(name: string): Promise<void> {
    await this.node(name).pause();
  }

  /**
   * Partitions the network until {@link heal}: the named nodes reach each other, but no other node. Clients still reach all
   * nodes. Each call makes another side of the partition.
   * @throws RangeError for an unknown node.
   * @example
   * await cluster.cut("n1", "n2");
   */
  async cut(...names: readonly string[]): Promise<void> {
    for (const { name } of names.map((each) => this.node(each))) this.sides.set(name, names);
    // Both sides drop messages across the partition, so it holds even when a node restarts and forgets it. Paused nodes
    // are skipped, because they receive nothing anyway.
    const awake = this.nodes.filter((name) => this.isAwake(name));
    await Promise.all(awake.map((name) => this.separate(name)));
  }

  /**
   * Makes all operations on a node's disk hang until {@link heal}.
   * @throws RangeError for an unknown node, or Error if the node has crashed or is paused.
   * @example
   * await cluster.stallDisk("n1");
   */
  async stallDisk(name: string): Promise<void> {
    await this.node(name).ask({ type: "disk", state: "stalled" });
  }

  /**
   * Fills a node's disk: the next write fails and stops the node. {@link restart} starts it with free space.
   * @throws RangeError for an unknown node, or Error if the node has crashed or is paused.
   * @example
   * await cluster.fillDisk("n1");
   */
  async fillDisk(name: string): Promise<void> {
    await this.node(name).ask({ type: "disk", state: "full" });
  }

  /**
   * Ends all pauses, partitions and disk faults. Crashed nodes stay down.
   * @throws Error if a node stops during the call.
   * @example
   * await cluster.heal();
   */
  async heal(): Promise<void> {
    this.sides.clear();
    const running = [...this.byName.values()].filter(({ isRunning }) => isRunning);
    for (const node of running) node.resume();
    await Promise.all(running.map((node) => node.ask({ type: "disk", state: "well" })));
    await Promise.all(running.map((node) => node.ask({ type: "separate", members: [] })));
  }

  /**
   * Stops all nodes and deletes their data.
   * @throws the system's error if the data cannot be deleted.
   * @example
   * await cluster.stop();
   */
  async stop(): Promise<void> {
    await Promise.all(Array.from(this.clients, (client) => client.close()));
    await Promise.all(Array.from(this.byName.values(), (node) => node.kill()));
    await rm(this.directory, { recursive: true, force: true });
    directories.delete(this.directory);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private async launch(name: string): Promise<void> {
    const node = this.node(name);
    await node.start();
    this.locate(node);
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
  private locate(node: TestNode): void {
    for (const other of this.byName.values()) {
      if (other === node || !other.isRunning) continue;
      other.locate(node.name, node.addresses);
      node.locate(other.name, other.addresses);
    }
  }

  private learn(leadership: Leadership): void {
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
    return this.node(name).ask({ type: "separate", members: this.separatedFrom(name) });
  }

  private node(name: string): TestNode {
    const node = this.byName.get(name);
    if (node === undefined) throw new RangeError(`no node ${name}; there are ${this.nodes.join(", ")}`);
    return node;
  }
}
