/** The servers on which the suites run: a node of ours in this process, and real ones of etcd and ZooKeeper. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";

import { nodeSettings, RunningNode } from "@quorate/server";
import { ownAddress } from "@quorate/transactions/testing";

import { connect, type ConnectOptions, type Quorate } from "../index.ts";
import { Cluster } from "quorate/testing";

export interface Server {
  /** For {@link connect}. */
  readonly address: string;
  /** A new client, which is closed after the test. */
  readonly client: (options?: ConnectOptions) => Quorate;
}

/** Runs a new server until the test has ended. */
export type StartServer = (t: TestContext) => Promise<Server>;

/** What the suites about faults need of a cluster, as `Cluster` has it. */
export interface FaultyCluster {
  readonly nodes: readonly string[];
  /** For {@link connect}. */
  readonly endpoints: readonly string[];
  readonly leader: () => Promise<string>;
  readonly crash: (name: string) => Promise<void>;
  readonly restart: (name: string) => Promise<void>;
  readonly cut: (name: string) => Promise<void>;
  readonly stop: () => Promise<void>;
}

export const startNode: StartServer = (t) => startService(t, "etcd");

/** A node of ours with ZooKeeper's protocol. */
export const startZooKeeperNode: StartServer = (t) => startService(t, "zookeeper");

/** A node of ours with Chubby, which has the HTTP port. */
export const startLockNode: StartServer = (t) => startService(t, "chubby");

async function startService(
  t: TestContext,
  service: "etcd" | "zookeeper" | "chubby",
): Promise<Server> {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), "quorate-client-"));
  const node = new RunningNode({
    settings: nodeSettings({
      flags: { name: "n1", dataDir, services: service, portBase: 0, logLevel: "fatal" },
    }),
    onFatal: (error) => {
      throw error;
    },
  });
  const addresses = await node.start();
  const address = {
    etcd: addresses["etcd"]!,
    zookeeper: `zookeeper://${addresses["zookeeper"]}`,
    chubby: `chubby://${addresses["http"]}`,
  }[service];
  return serverAt(t, address, async () => {
    await node.stop();
    await rm(dataDir, { recursive: true });
  });
}

export async function startEtcd(t: TestContext): Promise<Server> {
  const cluster = await EtcdCluster.start(1);
  return serverAt(t, cluster.endpoints[0]!, () => cluster.stop());
}

/** An ensemble of ours. */
export const startZooKeeperCluster = (): Promise<FaultyCluster> => {
  return startCluster("zookeeper", "zookeeper");
};

/** A cell of Chubby. */
export const startLockCluster = (): Promise<FaultyCluster> => {
  // Only the master answers, so a client of one node needs it to stay the master on a busy machine.
  return startCluster("chubby", "http", { electionMs: 1000 });
};

async function startCluster(
  service: "zookeeper" | "chubby",
  port: string,
  flags: Readonly<Record<string, unknown>> = {},
): Promise<FaultyCluster> {
  const cluster = await Cluster.start({ services: [service], flags });
  const { nodes } = cluster;
  return {
    nodes,
    endpoints: nodes.map((name) => `${service}://${cluster.address(name, port)}`),
    leader: () => cluster.leader(),
    crash: (name) => cluster.crash(name),
    restart: (name) => cluster.restart(name),
    cut: (name) => cluster.cut(name),
    stop: () => cluster.stop(),
  };
}

/** Apache ZooKeeper, from Debian's package. */
export async function startZooKeeper(t: TestContext): Promise<Server> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-zookeeper-"));
  const host = ownAddress();
  const settings = {
    tickTime: 1000,
    dataDir: directory,
    clientPort: 2181,
    clientPortAddress: host,
    "admin.enableServer": false,
  };
  const file = path.join(directory, "zoo.cfg");
  const lines = Object.entries(settings).map((setting) => `${setting.join("=")}\n`);
  await writeFile(file, lines.join(""));
  const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
  const server = spawn("java", ["-cp", "/usr/share/java/*", main, file], { stdio: "ignore" });
  const address = `zookeeper://${host}:2181`;
  const started = serverAt(t, address, async () => {
    await killed(server);
    await rm(directory, { recursive: true });
  });
  await started.client({ timeoutMs: 60_000 }).get("ready");
  return started;
}

function serverAt(t: TestContext, address: string, stop: () => Promise<void>): Server {
  const clients: Quorate[] = [];
  t.after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await stop();
  });
  const client = (options?: ConnectOptions): Quorate => {
    const made = connect(address, options);
    clients.push(made);
    return made;
  };
  return { address, client };
}

interface Member {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
  process: ChildProcess | undefined;
}

/** Members of a real etcd, in processes of their own. */
export class EtcdCluster implements FaultyCluster {
  private readonly directory: string;
  private readonly members: readonly Member[];

  private constructor(directory: string, members: readonly Member[]) {
    this.directory = directory;
    this.members = members;
  }

  static async start(count: number): Promise<EtcdCluster> {
    const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-etcd-"));
    const members = Array.from({ length: count }, (_, index) => {
      const host = ownAddress();
      const addresses = { client: `${host}:2379`, peer: `${host}:2380` };
      return { name: `n${index + 1}`, ...addresses, process: undefined };
    });
    const cluster = new EtcdCluster(directory, members);
    await Promise.all(members.map(({ name }) => cluster.launch(name)));
    return cluster;
  }

  get nodes(): readonly string[] {
    return this.members.map(({ name }) => name);
  }

  get endpoints(): readonly string[] {
    return this.members.map(({ client }) => client);
  }

  async leader(): Promise<string> {
    for (;;) {
      for (const { name, client, process } of this.members) {
        if (process === undefined) continue;
        const { stdout } = await etcdctl(client, "endpoint", "status", "-w", "json").catch(() => ({
          stdout: "[]",
        }));
        const [answer] = JSON.parse(stdout) as readonly {
          readonly Status: { readonly leader: number; readonly header: { member_id: number } };
        }[];
        const status = answer?.Status;
        if (status !== undefined && status.leader === status.header.member_id) return name;
      }
    }
  }

  async crash(name: string): Promise<void> {
    const member = this.member(name);
    const { process } = member;
    member.process = undefined;
    if (process !== undefined) await killed(process);
  }

  async restart(name: string): Promise<void> {
    await this.crash(name);
    await this.launch(name);
  }

  /** The member stands still, with open connections: neither the others nor clients get an answer. */
  cut(name: string): Promise<void> {
    this.member(name).process?.kill("SIGSTOP");
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((name) => this.crash(name)));
    await rm(this.directory, { recursive: true, force: true });
  }

  private async launch(name: string): Promise<void> {
    const member = this.member(name);
    const { client, peer } = member;
    const flags = {
      "--name": name,
      "--data-dir": path.join(this.directory, name),
      "--listen-client-urls": `http://${client}`,
      "--advertise-client-urls": `http://${client}`,
      "--listen-peer-urls": `http://${peer}`,
      "--initial-advertise-peer-urls": `http://${peer}`,
      "--initial-cluster": this.members.map((each) => `${each.name}=http://${each.peer}`).join(","),
    };
    member.process = spawn("etcd", Object.entries(flags).flat(), { stdio: "ignore" });
    const q = connect(client, { timeoutMs: 60_000 });
    await q.get("ready");
    await q.close();
  }

  private member(name: string): Member {
    return this.members.find((member) => member.name === name)!;
  }
}

async function killed(process: ChildProcess): Promise<void> {
  const ended = new Promise((resolve) => process.once("exit", resolve));
  process.kill("SIGKILL");
  await ended;
}

/** Runs `etcdctl` at an endpoint. */
function etcdctl(
  endpoint: string,
  ...args: readonly string[]
): Promise<{ readonly stdout: string }> {
  const env = { ...process.env, ETCDCTL_API: "3" };
  return promisify(execFile)("etcdctl", ["--endpoints", endpoint, ...args], { env });
}
