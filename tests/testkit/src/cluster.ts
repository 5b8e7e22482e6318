/**
 * Runs a cluster of real node processes on this machine, for tests that inject faults. It has three nodes unless a test
 * asks for more. Each cluster has its own directory and address, which are released when the test ends. A failed test's
 * logs are kept.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { NODE_PORTS, PORT_BASE } from "./addresses.ts";
import type { Hosts } from "./hosts.ts";
import { type NameAnswers, NameTable } from "./name-table.ts";
import { Network } from "./network.ts";
import { COMMAND, NodeProcess } from "./node-process.ts";
import { argumentsOf, type Flags } from "./programs.ts";
import { Security } from "./security.ts";
import { Servers, withServers } from "./servers.ts";
import { until, DEADLINE_MS } from "./wait.ts";

export const NAMES = ["n1", "n2", "n3"] as const;
export type NodeName = `n${number}`;

/** The fields that tests use from a consensus group's entry in `/status`. */
interface GroupStatus {
  readonly name: string;
  readonly engine: string;
  readonly generation: number;
  readonly role: string;
  readonly term: number;
  readonly leader: NodeName | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly stats: Readonly<Record<string, number>>;
  /** The size of the group's state and its quota, if it has one. */
  readonly size?: { readonly bytes: number; readonly maxBytes: number };
}

export interface NodeStatus {
  readonly name: NodeName;
  readonly pid: number;
  readonly clusterId: string;
  readonly healthy: boolean;
  /** Why the node is not healthy, or "". */
  readonly reason: string;
  readonly peers: Readonly<Record<string, boolean>>;
  readonly groups: readonly GroupStatus[];
  /** The first entry of `groups`. */
  readonly group: GroupStatus;
}

/** Protocols that can replicate the store. */
export const ENGINES = ["raft", "paxos", "zab"] as const;
export type EngineName = (typeof ENGINES)[number];

let turn = 0;

/**
 * Registers a test for the consensus engines. It runs on every engine, unless `QUORATE_SEEDS` asks for a short run.
 * Then it runs on one, and successive tests rotate through the engines.
 */
export function testOnEngines(title: string, body: (engine: EngineName, context: TestContext) => Promise<void>): void {
  const isLong = process.env["QUORATE_SEEDS"] === undefined;
  const engines = isLong ? ENGINES : [ENGINES[turn++ % ENGINES.length]!];
  for (const engine of engines) void test(`on ${engine}, ${title}`, (t) => body(engine, t));
}

export interface ClusterOptions {
  /** The names of the founding nodes. Default: `n1`, `n2` and `n3`. */
  readonly names?: readonly NodeName[];
  /** The protocol that replicates the store. Default: `QUORATE_TEST_ENGINE`, or `raft`. */
  readonly engine?: EngineName;
  /** The services that the nodes run. Default: `etcd`. */
  readonly services?: string;
  /** Further flags of `quorate serve`, for every node. */
  readonly flags?: readonly string[];
  /** Returns flags that differ from node to node. Nodes that are added later get them, too. */
  readonly flagsOf?: (name: NodeName, cluster: Cluster) => readonly string[];
  /**
   * Whether all traffic between nodes passes through a {@link Network} of proxies, so that the test can inject network
   * faults.
   */
  readonly proxied?: boolean;
  /**
   * Runs each node on the simulated host of the same name, which the caller must add. These nodes listen on all
   * addresses, without TLS.
   */
  readonly hosts?: Hosts | undefined;
  /** Whether all connections use TLS with certificates at both ends. */
  readonly tls?: boolean;
  /** Path of the `quorate` command with which the nodes first start. Defaults to this checkout's command. */
  readonly program?: string;
  /** The address on which the nodes listen. Defaults to a new loopback address. */
  readonly host?: string;
  /** The first port of `n1`. */
  readonly portBase?: number;
  /** Whether the first node that is launched may found the cluster, as after `quorate init`. Default true. */
  readonly initializes?: boolean;
  /** Whether the nodes report their memory to {@link Cluster.usedBytes}. Their caches are then as small as possible. */
  readonly hasMemoryProbes?: boolean;
  /** Whether the nodes form no cluster, and find each other by their other flags. See `chainBy`. */
  readonly isIndependent?: boolean;
  /** Called before the nodes start for the first time. */
  readonly prepare?: (cluster: Cluster) => void;
}

/** Timeout of a status request. It is needed because a paused node never answers. */
const STATUS_MS = 1000;

export class Cluster extends Servers<NodeName, NodeProcess> {
  /** The founding nodes of the cluster. */
  readonly names: readonly NodeName[];
  /** The certificates, in a cluster with TLS. */
  readonly security: Security | undefined;
  /** The protocol that replicates the store. */
  readonly engine: EngineName;
  /** The `quorate` command of the nodes that start from now on. */
  program: string;
  /** The hosts of the nodes, unless they share a loopback address. */
  readonly hosts: Hosts | undefined;
  readonly isIndependent: boolean;
  private readonly flags: readonly string[];
  private readonly flagsOf: ClusterOptions["flagsOf"];
  private readonly portBase: number;
  private initializes: boolean;
  private readonly hasMemoryProbes: boolean;
  private readonly clockFiles = new Map<NodeName, string>();
  private readonly nameTables = new Map<NodeName, NameTable>();
  private readonly proxies: Network<NodeName> | undefined;

  /** Sets up the cluster without starting any node. */
  constructor(options: ClusterOptions) {
    super(options.host);
    this.portBase = options.portBase ?? PORT_BASE;
    const { flags = [], engine, services, proxied = false, tls = false } = options;
    this.names = options.names ?? NAMES;
    this.hosts = options.hosts;
    this.flagsOf = options.flagsOf;
    this.isIndependent = options.isIndependent ?? false;
    this.hasMemoryProbes = options.hasMemoryProbes ?? false;
    this.program = options.program ?? COMMAND;
    // Benchmarks also run checkouts from before `quorate init`, whose nodes found a cluster by themselves.
    const checkout = path.resolve(this.program, "../../../..");
    const isOld =
      fs.existsSync(`${checkout}/protocols`) && !fs.existsSync(`${checkout}/protocols/consensus/src/admission`);
    this.initializes = options.initializes ?? !isOld;
    // The cast relies on the environment variable naming one of the engines.
    this.engine = engine ?? (process.env["QUORATE_TEST_ENGINE"] as EngineName | undefined) ?? "raft";
    const served = services ?? "etcd";
    const consensus = served.includes("etcd") ? ["--consensus", `etcd=${this.engine}`] : [];
    this.flags = [...consensus, "--services", served, ...flags];
    this.security = tls ? new Security(this.directory, this.host) : undefined;
    this.proxies = proxied ? new Network(this.names) : undefined;
  }

  /** The network between the nodes. Clients do not use it. */
  get network(): Network<NodeName> {
    assert.ok(this.proxies, "the cluster is proxied");
    return this.proxies;
  }

  /** The IP address at which clients reach a node. */
  hostOf(name: NodeName): string {
    return this.hosts?.clientAddress(name) ?? this.host;
  }

  /** Returns the `host:port` of a node's HTTP port. */
  http(name: NodeName): string {
    return `${this.hostOf(name)}:${this.base(name)}`;
  }

  peer(name: NodeName): string {
    return `${this.hosts?.dnsName(name) ?? this.host}:${this.base(name) + 1}`;
  }

  etcd(name: NodeName): string {
    return `${this.hostOf(name)}:${this.base(name) + 2}`;
  }

  /** Returns the etcd endpoints of all nodes, starting with the node `name`. */
  endpoints(name: NodeName = "n1"): readonly string[] {
    return [name, ...this.names.filter((other) => other !== name)].map((each) => this.etcd(each));
  }

  /** `--endpoints` for a `quorate` command. */
  endpointsFor(command: string): readonly string[] {
    const port = command === "kv" ? "etcd" : "http";
    return ["--endpoints", this.names.map((name) => this[port](name)).join(",")];
  }

  base(name: NodeName): number {
    return this.portBase + (Number(name.slice(1)) - 1) * NODE_PORTS;
  }

  others(name: NodeName): readonly NodeName[] {
    return this.names.filter((other) => other !== name);
  }

  /**
   * Shifts a node's clock by `aheadMs` relative to the machine's; a negative value sets it behind. The first call for a
   * node takes effect at its next start, and later calls within a tenth of a second.
   */
  setClock(name: NodeName, aheadMs: number): void {
    const file = `${this.dataDir(name)}.clock`;
    fs.writeFileSync(`${file}.next`, String(aheadMs));
    fs.renameSync(`${file}.next`, file);
    this.clockFiles.set(name, file);
  }

  /**
   * Sets what a node finds when it looks up names that end in `.test`. The first call for a node takes effect at its
   * next start.
   */
  setNames(name: NodeName, answers: NameAnswers): void {
    this.nameTables.set(name, new NameTable(`${this.dataDir(name)}.names`, answers));
  }

  /** Starts a node; `flags` replace others with the same names. Does not wait until it serves. */
  launch(name: NodeName, flags: Flags = {}): NodeProcess {
    return this.add(name, this.launchAside(name, flags));
  }

  /** Allows a node to found the cluster, as `quorate init` does. The first launch does this for its node. */
  init(name: NodeName): void {
    this.initializes = false;
    fs.mkdirSync(this.dataDir(name), { recursive: true });
    fs.writeFileSync(`${this.dataDir(name)}/INIT`, "");
  }

  /** Starts a second process for a node, without replacing the process that the cluster has on record. */
  launchAside(name: NodeName, flags: Flags = {}): NodeProcess {
    if (this.isIndependent) {
      const ofMembers = {
        "--peer-cert-file": undefined,
        "--peer-key-file": undefined,
        "--peer-trusted-ca-file": undefined,
      };
      return this.serve(name, { "--port-base": String(this.base(name)), ...ofMembers, ...flags }, this.flags);
    }
    const cluster = this.names.map((each) => `${each}=${this.peer(each)}`).join(",");
    if (this.initializes) this.init(name);
    return this.serve(name, { "--cluster": cluster, ...flags }, this.flags);
  }

  /**
   * Starts a node that is not a founding member, with default settings. Unless it has joined before, it joins through
   * `contact`, which is a member's peer address.
   */
  launchAdded(name: NodeName, contact: string = this.peer("n1"), flags: readonly string[] = []): void {
    const settings = { "--port-base": String(this.base(name)), "--join": contact };
    this.add(name, this.serve(name, settings, flags));
  }

  /** Starts nodes and waits until they serve. */
  async start(...names: readonly NodeName[]): Promise<void> {
    for (const name of names) this.launch(name);
    await this.serving(...names);
  }

  /** Waits until nodes serve under a leader. */
  async serving(...names: readonly NodeName[]): Promise<void> {
    for (const name of names) {
      await this.process(name).until(`${name} serves`, async () => {
        const { healthy, reason } = await this.status(name);
        // Throw, so that the error after the deadline says what the node was waiting for.
        if (!healthy) throw new Error(reason);
        return true;
      });
    }
  }

  /** Waits until a node is healthy and is a voter (or a learner, as `part` says) in all groups. */
  async takesPart(name: NodeName, part: "voters" | "learners"): Promise<void> {
    await this.process(name).until(`${name} is among the ${part}`, async () => {
      const { healthy, groups } = await this.status(name);
      return healthy && groups.every((group) => group[part].includes(name));
    });
  }

  /**
   * Fetches a node's `/status`.
   * @throws Error if the node does not answer.
   */
  async status(name: NodeName): Promise<NodeStatus> {
    // The cast is safe because the tests of the `status` command check the response's format.
    const status = (await this.ask(this.http(name))) as Omit<NodeStatus, "group">;
    return { ...status, group: status.groups[0]! };
  }

  /** The response of a node at `host:port` to `/status`. @throws Error if there is none. */
  async ask(http: string): Promise<unknown> {
    if (this.security !== undefined) {
      return this.security.get(`https://${http}/status`, STATUS_MS);
    }
    const response = await fetch(`http://${http}/status`, { signal: AbortSignal.timeout(STATUS_MS) });
    return response.json();
  }

  /** Waits for a leader that a majority of all nodes follows in the same term. */
  leader(deadlineMs: number = DEADLINE_MS): Promise<NodeName> {
    return until(
      "a majority follows one leader",
      async () => {
        const answers = await Promise.allSettled(this.names.map((name) => this.status(name)));
        const statuses = answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
        return statuses.find(
          ({ name, group }) =>
            group.role === "leader" &&
            statuses.filter((each) => each.group.leader === name && each.group.term === group.term).length * 2 >
              this.names.length,
        )?.name;
      },
      deadlineMs,
    );
  }

  /** Waits until these nodes have applied the highest commit index that any node has now. */
  async caughtUp(...names: readonly NodeName[]): Promise<void> {
    const statuses = await Promise.all(names.map((name) => this.status(name)));
    const goal = Math.max(...statuses.map(({ group }) => group.commitIndex));
    for (const name of names) {
      await until(`${name} has applied ${goal} entries`, async () => {
        const { group } = await this.status(name);
        return group.appliedIndex >= goal;
      });
    }
  }

  /** Bytes of the heaps and byte arrays that all threads of a node use, after collecting their garbage. */
  async usedBytes(name: NodeName): Promise<{ readonly total: number; readonly arrays: number }> {
    const probes = fs.readdirSync(this.directory).filter((file) => file.startsWith(`${this.process(name).pid}-`));
    assert.ok(probes.length > 0, "the cluster has memory probes");
    const answers = await Promise.all(probes.map((file) => text(net.connect(path.join(this.directory, file)))));
    const sumOf = (field: number): number => answers.reduce((sum, each) => sum + Number(each.split(" ")[field]), 0);
    return { total: sumOf(0), arrays: sumOf(1) };
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.proxies?.close();
  }

  private serve(name: NodeName, settings: Flags, more: readonly string[]): NodeProcess {
    const { program, security, proxies, hosts } = this;
    const host = hosts === undefined ? this.host : "0.0.0.0";
    const own = { "--name": name, "--data-dir": this.dataDir(name), "--host": host };
    const given = argumentsOf({ ...own, ...security?.nodeFlags(name), ...settings });
    const secure = security === undefined ? [] : ["--client-cert-auth"];
    const insecure = hosts === undefined ? [] : ["--insecure"];
    // Earlier releases admit everybody to documents without this flag, and do not know it.
    const anonymous = program === COMMAND ? ["--documents-anonymous"] : [];
    const proxied = this.names.includes(name) ? this.others(name) : [];
    return new NodeProcess({
      program,
      runner: hosts?.runOn(name),
      arguments: [...more, ...(this.flagsOf?.(name, this) ?? []), ...given, ...secure, ...insecure, ...anonymous],
      log: this.logFile(name),
      clockFile: this.clockFiles.get(name),
      probeDirectory: this.hasMemoryProbes ? this.directory : undefined,
      namesFile: this.nameTables.get(name)?.file,
      redirects: proxies && Object.fromEntries(proxied.map((to) => [this.peer(to), proxies.address(name, to)])),
    });
  }
}

/** Runs a test on a cluster of three serving nodes, and cleans up after it. */
export function withCluster<T>(options: ClusterOptions, body: (cluster: Cluster) => Promise<T>): Promise<T> {
  return withServers(new Cluster(options), async (cluster) => {
    if (options.proxied === true) {
      await cluster.network.open((name) => ({ host: cluster.host, port: cluster.base(name) + 1 }));
    }
    options.prepare?.(cluster);
    await cluster.start(...cluster.names);
    return body(cluster);
  });
}
