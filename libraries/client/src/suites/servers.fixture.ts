/** The servers that the suites run against: a Quorate node in this process, and real etcd and ZooKeeper servers. */

import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { after, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { nodeSettings, RunningNode } from "@quorate/server";
import { atEnd } from "@quorate/testkit/cleanup";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { TcpProxy } from "@quorate/testkit/proxy";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";
import { Cluster } from "quorate/testing";

import { connect, type ConnectOptions, type Quorate } from "../index.ts";

export interface Server {
  /** The server's address, as {@link connect} takes it. */
  readonly address: string;
  /** A new client, which is closed after the test. */
  readonly client: (options?: ConnectOptions) => Quorate;
}

/** Runs a new server until the test has ended. */
export type StartServer = (t: TestContext) => Promise<Server>;

/** The part of `Cluster` that the fault suites need. */
export interface FaultyCluster {
  readonly nodes: readonly string[];
  /** The nodes' addresses, as {@link connect} takes them. */
  readonly endpoints: readonly string[];
  readonly leader: () => Promise<string>;
  readonly crash: (name: string) => Promise<void>;
  readonly restart: (name: string) => Promise<void>;
  readonly cut: (name: string) => Promise<void>;
  /** Freezes all nodes for some time. */
  readonly freeze: (ms: number) => Promise<void>;
  readonly stop: () => Promise<void>;
}

export const startNode: StartServer = (t) => startService(t, "etcd");

/** Starts a Quorate node that speaks ZooKeeper's protocol. */
export const startZooKeeperNode: StartServer = (t) => startService(t, "zookeeper");

async function startService(t: TestContext, service: "etcd" | "zookeeper"): Promise<Server> {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), "quorate-client-"));
  const node = new RunningNode({
    settings: nodeSettings({ flags: { name: "n1", dataDir, services: service, portBase: 0, logLevel: "fatal" } }),
    onFatal: (error) => {
      throw error;
    },
  });
  const addresses = await node.start();
  const address = { etcd: addresses["etcd"]!, zookeeper: `zookeeper://${addresses["zookeeper"]}` }[service];
  return serverAt(t, address, async () => {
    await node.stop();
    await rm(dataDir, { recursive: true });
  });
}

export async function startEtcd(t: TestContext): Promise<Server> {
  const cluster = await EtcdCluster.start();
  return serverAt(t, cluster.endpoint(), () => cluster.stop());
}

/** Starts a Quorate cluster that speaks ZooKeeper's protocol. */
export const startZooKeeperCluster = (): Promise<FaultyCluster> => startCluster("zookeeper");

/** Starts a Quorate cluster with one service. */
export async function startCluster(service: "etcd" | "zookeeper"): Promise<FaultyCluster> {
  const cluster = await Cluster.start({ services: [service] });
  const { nodes } = cluster;
  return {
    nodes,
    endpoints: nodes.map((name) => `${service}://${cluster.address(name, service)}`),
    leader: () => cluster.leader(),
    crash: (name) => cluster.crash(name),
    restart: (name) => cluster.restart(name),
    cut: (name) => cluster.cut(name),
    async freeze(ms) {
      for (const name of nodes) await cluster.pause(name);
      await pause(ms);
      await cluster.heal();
    },
    stop: () => cluster.close(),
  };
}

/** Starts one server of Apache ZooKeeper for the tests of a file, since Java starts slowly. Each test has a chroot. */
export function sharedZooKeeper(): StartServer {
  const server = new Ensemble({ apache: "3.8", size: 1 });
  let starting: Promise<void> | undefined;
  let tests = 0;
  after(() => server.stop());
  return async (t) => {
    await (starting ??= server.start());
    const started = serverAt(t, `zookeeper://${server.servers}/test-${++tests}`, async () => {});
    await started.client({ timeoutMs: 60_000 }).get("ready");
    return started;
  };
}

/** Closes a client, and aborts the signals of its running work at once. */
export async function interrupt(client: Quorate): Promise<void> {
  await Promise.all([client.close(), client.close({ timeoutMs: 0 })]);
}

/** A server whose clients are closed after the test, before `stop` is called. */
export function serverAt(t: TestContext, address: string, stop: () => Promise<void>): Server {
  const clients: Quorate[] = [];
  atEnd(t, async () => {
    await Promise.all(clients.map(interrupt));
    await stop();
  });
  const client = (options?: ConnectOptions): Quorate => {
    const made = connect(address, options);
    clients.push(made);
    return made;
  };
  return { address, client };
}

/** Three members of a real etcd. */
export async function startEtcdCluster(): Promise<FaultyCluster> {
  const cluster = await EtcdCluster.start({ members: 3 });
  return {
    nodes: cluster.names,
    endpoints: cluster.names.map((name) => cluster.endpoint(name)),
    leader: () => cluster.leader(),
    crash: (name) => cluster.kill(name),
    restart: async (name) => {
      await cluster.kill(name);
      cluster.launch(name);
      await cluster.serving(name);
    },
    // Pausing the member leaves its connections open, but neither peers nor clients get an answer.
    cut: (name) => Promise.resolve(cluster.process(name).pause()),
    freeze: (ms) => freeze(cluster.pids, ms),
    stop: () => cluster.stop(),
  };
}

/** Three servers of Apache ZooKeeper. */
export async function startZooKeeperEnsemble(): Promise<FaultyCluster> {
  const ensemble = new Ensemble({ apache: "3.8" });
  await ensemble.start();
  return {
    nodes: ensemble.ids.map(String),
    endpoints: ensemble.servers.split(",").map((server) => `zookeeper://${server}`),
    leader: async () => String(await ensemble.leader()),
    crash: (name) => ensemble.kill(Number(name)),
    restart: (name) => ensemble.restart(Number(name)),
    cut: (name) => Promise.resolve(ensemble.signal(Number(name), "SIGSTOP")),
    freeze: (ms) => freeze(ensemble.pids, ms),
    stop: () => ensemble.stop(),
  };
}

async function freeze(pids: readonly number[], ms: number): Promise<void> {
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  await pause(ms);
  for (const pid of pids) process.kill(pid, "SIGCONT");
}

/** A proxy in front of a server, and a client that uses it. Both are closed after the test. */
export async function startProxy(t: TestContext, address: string): Promise<TcpProxy & { client: Quorate }> {
  const [host, port] = address.replace(/^\w+:\/\//, "").split(/[:/]/);
  const proxy = await TcpProxy.open({ host: host!, port: Number(port) });
  const client = connect(address.replace(`${host}:${port}`, proxy.address));
  atEnd(t, async () => {
    await interrupt(client);
    await proxy.close();
  });
  return Object.assign(proxy, { client });
}
