/**
 * A common interface for three-member etcd and ZooKeeper clusters, run either by Quorate or by the original server.
 * Members are numbered from 0.
 */

import { Cluster } from "@quorate/testkit/cluster";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import type { Program } from "@quorate/testkit/programs";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { etcd } from "./etcd-clients.ts";
import type { Protocol } from "./protocol.ts";
import { zookeeper } from "./zookeeper-clients.ts";

export interface System {
  readonly protocol: Protocol;
  readonly endpoints: readonly string[];
  process(member: number): Program;
  leader(): Promise<number>;
  /** Restarts a member whose process has exited, and waits until it serves. */
  start(member: number): Promise<void>;
  keepLogs(): string;
  stop(): Promise<void>;
}

export const SYSTEMS: Readonly<
  Record<"etcd" | "zookeeper", Readonly<Record<"quorate" | "original", () => Promise<System>>>>
> = {
  etcd: { quorate: ourEtcd, original: originalEtcd },
  zookeeper: { quorate: () => ensemble(new Ensemble()), original: () => ensemble(new Ensemble({ apache: "3.9" })) },
};

async function ourEtcd(): Promise<System> {
  const cluster = new Cluster({ services: "etcd" });
  await cluster.start(...cluster.names);
  const members = numbered(cluster, cluster.names, (name) => cluster.start(name));
  return { ...members, protocol: etcd, endpoints: cluster.endpoints() };
}

async function originalEtcd(): Promise<System> {
  const flags = ["--log-level", "error"];
  const cluster = await EtcdCluster.start({ members: 3, flags });
  const members = numbered(cluster, cluster.names, (name) => {
    cluster.launch(name);
    return cluster.serving(name);
  });
  const endpoints = cluster.names.map((name) => cluster.endpoint(name));
  return { ...members, protocol: etcd, endpoints };
}

async function ensemble(servers: Ensemble): Promise<System> {
  await servers.start("tickTime=2000", "maxClientCnxns=0");
  const members = numbered(servers, servers.ids, (id) => servers.restart(id));
  return { ...members, protocol: zookeeper, endpoints: servers.servers.split(",") };
}

function numbered<Name>(
  servers: Pick<System, "keepLogs" | "stop"> & { process(name: Name): Program; leader(): Promise<Name> },
  names: readonly Name[],
  start: (name: Name) => Promise<void>,
): Omit<System, "protocol" | "endpoints"> {
  return {
    process: (member) => servers.process(names[member]!),
    leader: async () => names.indexOf(await servers.leader()),
    start: (member) => start(names[member]!),
    keepLogs: () => servers.keepLogs(),
    stop: () => servers.stop(),
  };
}
