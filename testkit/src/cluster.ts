/**
 * A cluster of real processes on this machine, three unless a test needs more, for tests with faults. It has a directory and
 * an address of its own, which are released at the end of the test. The logs of a failed test are
 * kept.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { NODE_PORTS, ownAddress, PORT_BASE } from "./addresses.ts";
import { COMMAND, NodeProcess } from "./node-process.ts";
import { Security } from "./security.ts";
import { until, DEADLINE_MS } from "./wait.ts";
import { Wires } from "./proxy.ts";

export const NAMES = ["n1", "n2", "n3"] as const;
export type NodeName = (typeof NAMES)[number] | "n4";

/** The part of `/status` about the replicated group that tests use. */
interface GroupStatus {
  readonly engine: string;
  readonly generation: number;
  readonly role: string;
  readonly term: number;
  readonly leader: NodeName | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly stats: Readonly<Record<string, number>>;
}

export interface NodeStatus {
  readonly name: NodeName;
  readonly pid: number;
  readonly healthy: boolean;
  readonly peers: Readonly<Record<string, boolean>>;
  readonly group: GroupStatus;
}

/** Protocols that can replicate the store. */
export const ENGINES = ["raft", "paxos", "zab"] as const;
export type EngineName = (typeof ENGINES)[number];

let turn = 0;

/** Adds a test for each protocol with `--long`; else for one, and the next test uses another. */
export function testOnEngines(
  title: string,
  body: (engine: EngineName, context: TestContext) => Promise<void>,
): void {
  const isLong = process.env["QUORATE_SEEDS"] === undefined;
  const engines = isLong ? ENGINES : [ENGINES[turn++ % ENGINES.length]!];
  for (const engine of engines) void test(`on ${engine}, ${title}`, (t) => body(engine, t));
}

export interface ClusterOptions {
  /** Default: three. */
  readonly names?: readonly NodeName[];
  /** The protocol that replicates the store. Default: `QUORATE_TEST_ENGINE`, or `raft`. */
  readonly engine?: EngineName;
  /** Default: `etcd,serf`. */
  readonly services?: string;
  /** Further flags of `quorate serve`, for every node. */
  readonly flags?: readonly string[];
  /** Whether the nodes are connected through {@link Wires} only. */
  readonly wires?: boolean;
  /** Whether all connections use TLS with certificates at both ends. */
  readonly tls?: boolean;
  /** The `quorate` command of the first start; default: that of this checkout. */
  readonly program?: string;
  /** Called before the nodes start for the first time. */
  readonly prepare?: (cluster: Cluster) => void;
}

/** Flags of a node with their values; undefined removes one. */
type Flags = Readonly<Record<string, string | undefined>>;

/** A paused node does not answer. */
const STATUS_MS = 1000;

export class Cluster {
  readonly names: readonly NodeName[];
  readonly directory: string;
  /** The certificates, in a cluster with TLS. */
  readonly security: Security | undefined;
  readonly host: string = ownAddress();
  /** The protocol that replicates the store. */
  readonly engine: EngineName;
  /** The `quorate` command of the nodes that start from now on. */
  program: string;
  private readonly flags: readonly string[];
  private readonly processes = new Map<NodeName, NodeProcess>();
  private readonly peerWires: Wires<NodeName> | undefined;

  constructor(options: ClusterOptions) {
    const { flags = [], engine, services, wires = false, tls = false } = options;
    this.names = options.names ?? NAMES;
    this.program = options.program ?? COMMAND;
    // The variable contains the name of one of them.
    this.engine =
      engine ?? (process.env["QUORATE_TEST_ENGINE"] as EngineName | undefined) ?? "raft";
    this.flags = [
      "--consensus",
      `etcd=${this.engine}`,
      "--services",
      services ?? (wires ? "etcd" : "etcd,serf"),
      ...(tls ? ["--client-cert-auth"] : []),
      ...flags,
    ];
    this.directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
    this.security = tls ? new Security(this.directory, this.host) : undefined;
    this.peerWires = wires
      ? new Wires(this.names, (name) => ({ host: this.host, port: this.base(name) + 1 }))
      : undefined;
  }

  /** The network between the nodes. Clients do not use it. */
  get wires(): Wires<NodeName> {
    assert.ok(this.peerWires, "the cluster has wires");
    return this.peerWires;
  }

  dataDir(name: NodeName): string {
    return path.join(this.directory, name);
  }

  /** `host:port` of a port of the node. */
  http(name: NodeName): string {
    return `${this.host}:${this.base(name)}`;
  }

  peer(name: NodeName): string {
    return `${this.host}:${this.base(name) + 1}`;
  }

  etcd(name: NodeName): string {
    return `${this.host}:${this.base(name) + 2}`;
  }

  /** The etcd ports of all nodes, that of `name` first. */
  endpoints(name: NodeName = "n1"): readonly string[] {
    return [name, ...this.names.filter((other) => other !== name)].map((each) => this.etcd(each));
  }

  /** `--endpoints` for a `quorate` command. */
  endpointsFor(command: string): readonly string[] {
    const port = command === "kv" ? "etcd" : "http";
    return ["--endpoints", this.names.map((name) => this[port](name)).join(",")];
  }

  base(name: NodeName): number {
    return PORT_BASE + this.names.indexOf(name) * NODE_PORTS;
  }

  others(name: NodeName): readonly NodeName[] {
    return this.names.filter((other) => other !== name);
  }

  process(name: NodeName): NodeProcess {
    const process = this.processes.get(name);
    assert.ok(process, `${name} was started`);
    return process;
  }

  /** Starts a node; `flags` replace others with the same names. Does not wait until it serves. */
  launch(name: NodeName, flags: Flags = {}): NodeProcess {
    assert.ok(this.processes.get(name)?.alive !== true, `${name} does not run`);
    const process = this.launchAside(name, flags);
    this.processes.set(name, process);
    return process;
  }

  /** Starts a second process for a node. */
  launchAside(name: NodeName, flags: Flags = {}): NodeProcess {
    const address = (each: NodeName): string =>
      (each === name ? undefined : this.peerWires?.address(name, each)) ?? this.peer(each);
    const cluster = this.names.map((each) => `${each}=${address(each)}`).join(",");
    const settings: Flags = {
      "--name": name,
      "--data-dir": this.dataDir(name),
      "--host": this.host,
      "--cluster": cluster,
      // Otherwise the other nodes derive this URL from the address of a wire.
      "--etcd-advertise-urls":
        this.peerWires && `${this.security ? "https" : "http"}://${this.etcd(name)}`,
      ...this.security?.nodeFlags(name),
      ...flags,
    };
    const given = Object.entries(settings).flatMap(([flag, value]) => {
      return value === undefined ? [] : [flag, value];
    });
    return new NodeProcess({
      program: this.program,
      arguments: [...given, ...this.flags],
      log: path.join(this.directory, `${name}.log`),
    });
  }

  /** Starts nodes and waits until they serve. */
  async start(...names: readonly NodeName[]): Promise<void> {
    for (const name of names) this.launch(name);
    await this.serving(...names);
  }

  /** Waits until nodes serve under a leader. */
  async serving(...names: readonly NodeName[]): Promise<void> {
    for (const name of names) {
      await until(`${name} serves`, async () => {
        const process = this.process(name);
        if (!process.alive) throw new Error(process.errorLines.join("; "));
        return (await this.status(name)).healthy;
      });
    }
  }

  /** @throws Error if the node does not answer. */
  async status(name: NodeName): Promise<NodeStatus> {
    // The format of the response is tested with the `status` command.
    const { groups, ...rest } = (await this.ask(this.http(name))) as Omit<NodeStatus, "group"> & {
      readonly groups: readonly GroupStatus[];
    };
    return { ...rest, group: groups[0]! };
  }

  /** The response of a node at `host:port` to `/status`. @throws Error if there is none. */
  async ask(http: string): Promise<unknown> {
    if (this.security !== undefined) {
      return this.security.get(`https://${http}/status`, STATUS_MS);
    }
    const response = await fetch(`http://${http}/status`, {
      signal: AbortSignal.timeout(STATUS_MS),
    });
    return response.json();
  }

  /** Waits for a leader that a majority of all nodes follows in the same term. */
  leader(deadlineMs: number = DEADLINE_MS): Promise<NodeName> {
    return until(
      "a majority follows one leader",
      async () => {
        const answers = await Promise.allSettled(this.names.map((name) => this.status(name)));
        const statuses = answers.flatMap((answer) =>
          answer.status === "fulfilled" ? [answer.value] : [],
        );
        return statuses.find(
          ({ name, group }) =>
            group.role === "leader" &&
            statuses.filter((each) => each.group.leader === name && each.group.term === group.term)
              .length *
              2 >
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

  /** Kills all nodes. */
  async stop(): Promise<void> {
    await Promise.all([...this.processes.values()].map((process) => process.killed()));
    await this.peerWires?.close();
  }

  /** Copies the nodes' logs to a directory that is not removed. */
  keepLogs(): string {
    const kept = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-failed-"));
    for (const file of fs.readdirSync(this.directory)) {
      if (/\.(log|jsonl)$/.test(file)) {
        fs.copyFileSync(path.join(this.directory, file), path.join(kept, file));
      }
    }
    return kept;
  }
}

/** Runs a test on a cluster of three serving nodes, and cleans up after it. */
export async function withCluster<T>(
  options: ClusterOptions,
  body: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = new Cluster(options);
  try {
    if (options.wires === true) await cluster.wires.open();
    options.prepare?.(cluster);
    await cluster.start(...cluster.names);
    return await body(cluster);
  } catch (error) {
    // The logs are complete once the nodes have ended.
    await cluster.stop();
    console.error(`the nodes' logs are in ${cluster.keepLogs()}`);
    throw error;
  } finally {
    await cluster.stop();
    fs.rmSync(cluster.directory, { recursive: true, force: true });
  }
}
