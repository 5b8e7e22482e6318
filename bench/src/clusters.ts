/** A common interface for Quorate and etcd clusters, and helpers that measure their processes' CPU time and memory. */

import { readFileSync } from "node:fs";

import { ownAddress } from "@quorate/testkit/addresses";
import { type ClusterOptions, Cluster as Nodes } from "@quorate/testkit/cluster";
import { commandIn } from "@quorate/testkit/node-process";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { hasPeer } from "@quorate/testkit/peers/installed";
import type { Servers } from "@quorate/testkit/servers";

import { OURS } from "./samples.ts";

/** The address of all clusters of this benchmark. */
export const HOST: string = ownAddress();

let lastPortBase = 7500;

export interface Cluster {
  readonly name: string;
  /** Client ports, in the order of the nodes. */
  readonly ports: readonly number[];
  /** Resolves when all processes serve. */
  readonly ready: Promise<unknown>;
  /** Returns the index of the leader. */
  readonly leader: () => Promise<number>;
  readonly pids: () => readonly number[];
  /** Number of durable writes to the logs of all nodes. */
  readonly syncs: () => Promise<number>;
  /** Kills a node with SIGKILL. */
  readonly kill: (node: number) => void;
  /** Stops all processes and starts them again with their data. Resolves once they have been started. */
  readonly restart: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** Reserves 200 unused ports at {@link HOST} and returns the first one. */
export function nextPortBase(): number {
  return (lastPortBase += 200);
}

/** Returns the `host:port` of each member's etcd API. */
export function addressesOf({ ports }: Cluster): readonly string[] {
  return ports.map((port) => `${HOST}:${port}`);
}

export function hasEtcd(): boolean {
  return hasPeer("etcd");
}

/** Starts nodes at {@link HOST}, without waiting until they serve. */
export function launchNodes(options: ClusterOptions): Nodes {
  const nodes = new Nodes({ ...options, host: HOST, portBase: nextPortBase() });
  for (const name of nodes.names) nodes.launch(name);
  return nodes;
}

/** @param checkout - Another checkout of this repository whose `quorate` command runs instead of ours. */
export function startQuorate(options: ClusterOptions = {}, checkout?: string): Cluster {
  const nodes = launchNodes({ ...options, ...(checkout !== undefined && { program: commandIn(checkout) }) });
  return clusterOf(nodes, options.engine ?? (checkout === undefined ? OURS : "beside"));
}

/** Wraps freshly launched nodes in the benchmarks' `Cluster` interface. */
export function clusterOf(nodes: Nodes, title: string): Cluster {
  const { names } = nodes;
  // Wait for each node's log message instead of polling its port, because polling would take CPU time from its startup.
  const started = Promise.all(names.map((name) => nodes.process(name).serves("http")));
  return {
    ...controlsOf(nodes),
    name: title,
    ports: names.map((name) => nodes.base(name) + 2),
    ready: started.then(() => nodes.serving(...names)),
    syncs: () =>
      counted(
        names.map((name) => `http://${nodes.http(name)}`),
        "quorate_log_syncs_total",
      ),
  };
}

export function startEtcd(members = 3): Cluster {
  const flags = ["--log-level", "error"];
  const etcd = new EtcdCluster({ members, flags, host: HOST, portBase: nextPortBase() });
  for (const name of etcd.names) etcd.launch(name);
  const urls = etcd.names.map((name) => `http://${etcd.endpoint(name)}`);
  return {
    ...controlsOf(etcd),
    name: "etcd",
    ports: etcd.names.map((name) => etcd.port(name)),
    ready: Promise.resolve(),
    syncs: () => counted(urls, "etcd_disk_wal_fsync_duration_seconds_count"),
  };
}

interface Members<Name extends string> extends Servers<Name> {
  readonly names: readonly Name[];
  readonly launch: (name: Name) => void;
  readonly leader: () => Promise<Name>;
}

function controlsOf<Name extends string>(members: Members<Name>) {
  const { names } = members;
  return {
    leader: async () => names.indexOf(await members.leader()),
    pids: () => members.pids,
    kill: (node: number) => members.process(names[node]!).kill(),
    restart: async () => {
      await Promise.all(names.map((name) => members.process(name).terminate()));
      for (const name of names) members.launch(name);
    },
    stop: () => members.stop(),
  };
}

/** The sum of a counter over several nodes. */
async function counted(urls: readonly string[], counter: string): Promise<number> {
  const values = urls.map(async (url) => {
    const text = await (await fetch(`${url}/metrics`)).text();
    const line = text.split("\n").find((each) => each.startsWith(`${counter} `));
    if (line === undefined) throw new Error(`${url} has no counter ${counter}`);
    return Number(line.slice(counter.length));
  });
  return (await Promise.all(values)).reduce((sum, value) => sum + value, 0);
}

/** CPU time of some processes in seconds, user and system. */
export function cpuSeconds(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids) {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ");
    ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks / 100;
}

/** CPU time in seconds of a server that forks, as PostgreSQL does. It includes the children that have ended. */
export function cpuSecondsWithChildren(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ");
  try {
    return cpuSeconds([pid, ...children]) + (Number(fields[13]) + Number(fields[14])) / 100;
  } catch {
    // A child has just ended, so its time has moved to the parent's count.
    return cpuSecondsWithChildren(pid);
  }
}

/** Resident memory (RSS) of each process. */
export function residentMegabytes(pids: readonly number[]): readonly number[] {
  return pids.map((pid) => {
    const [, kilobytes] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
    return Math.round(Number(kilobytes) / 1024);
  });
}
