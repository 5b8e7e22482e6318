/** Locks of Quorate, etcd and ZooKeeper, as their clients use them, for benchmarks. */

import type { Cluster } from "../clusters.ts";
import { HOST } from "../clusters.ts";
import { lockRequest, unlockRequest } from "../etcd/etcd-requests.ts";
import { runLoad } from "../etcd/h2-load.ts";
import type { ZooKeeperServers } from "../zookeeper/zookeeper-servers.ts";
import { create, createTicket, getChildren, remove, ZooKeeperSession } from "../zookeeper/zookeeper-session.ts";
import { beginSession, LockClient } from "./lock-client.ts";

/** Acquires a lock and releases it. */
type Pair = () => Promise<void>;

/** The ports of the lock service. */
function lockPorts({ ports }: Cluster): readonly number[] {
  return ports.map((port) => port - 2);
}

/** Number of clients that share one connection, as the benchmark's etcd clients also do. */
const CLIENTS_PER_CONNECTION = 32;

/**
 * Measures how many times per second the clients acquire and release a Quorate lock.
 *
 * @param usesOnce - Open and close the lock's file for every acquisition, as `cell.lock` does, instead of opening it
 *   once.
 */
export async function quoratePairs(
  cluster: Cluster,
  clients: number,
  ms: number,
  usesOnce: boolean = false,
): Promise<number> {
  const ports = lockPorts(cluster);
  const { client: first, session, master } = await beginSession(ports);
  const connections = Array.from({ length: Math.ceil(clients / CLIENTS_PER_CONNECTION) }, () => {
    return LockClient.open(ports[master]!);
  });
  const pairs = Array.from({ length: clients }, async (_, index): Promise<Pair> => {
    const client = await connections[index % connections.length]!;
    const call = async (name: string, handle: number, more: string, expected: string): Promise<void> => {
      const answer = await client.send(name, `{"session":"${session}","handle":${handle}${more}}`);
      if (!answer.includes(expected)) throw new Error(answer.toString());
    };
    let handle = index + 1;
    const open = () => call("open", handle, `,"path":"/locks/${index}","create":"may"`, '"opened"');
    if (usesOnce) {
      return async () => {
        handle += clients;
        await open();
        await call("acquire", handle, ',"sequence":1', '"held"');
        await call("close", handle, "", '"done"');
      };
    }
    await open();
    let sequence = 0;
    return async () => {
      await call("acquire", handle, `,"sequence":${++sequence}`, '"held"');
      await call("release", handle, `,"sequence":${++sequence}`, '"done"');
    };
  });
  const rate = await repeated(await Promise.all(pairs), ms);
  await first.ask("end", { session });
  for (const connection of [first, ...(await Promise.all(connections))]) connection.close();
  return rate;
}

/**
 * Measures how many times per second the clients lock and unlock with etcd's lock service. They share a few
 * connections.
 */
export async function etcdPairs(cluster: Cluster, clients: number, ms: number): Promise<number> {
  const port = cluster.ports[await cluster.leader()]!;
  const lease = await grantLease(port);
  const callsOf = (client: number) => {
    const name = `lock-${client}`;
    return [
      { path: "/v3lockpb.Lock/Lock", request: lockRequest(name, lease) },
      { path: "/v3lockpb.Lock/Unlock", request: unlockRequest(`${name}/${lease.toString(16)}`) },
    ];
  };
  const load = { host: HOST, port, clients, durationMs: ms, callsOf };
  const { calls, errors, seconds } = await runLoad(load);
  if (errors > 0) throw new Error(`${errors} calls failed`);
  return calls / seconds / 2;
}

/** Gets an etcd lease for the locks through the JSON gateway, and returns its id. */
async function grantLease(port: number): Promise<bigint> {
  const body = JSON.stringify({ TTL: 600 });
  const response = await fetch(`http://${HOST}:${port}/v3/lease/grant`, { method: "POST", body });
  const { ID } = (await response.json()) as { readonly ID: string };
  return BigInt(ID);
}

/** Measures ZooKeeper's lock recipe, in which a client creates an ephemeral sequential node and lists its siblings. */
export async function zooKeeperPairs({ host, ports }: ZooKeeperServers, clients: number, ms: number): Promise<number> {
  const run = Math.round(performance.now());
  const pairs = Array.from({ length: clients }, async (_, index): Promise<Pair> => {
    const session = await ZooKeeperSession.open(host, ports[index % ports.length]!);
    const lock = `/lock-${run}-${index}`;
    await session.call(create(lock, 0));
    return async () => {
      const ticket = await session.created(createTicket(`${lock}/ticket-`));
      await session.call(getChildren(lock));
      await session.call(remove(ticket));
    };
  });
  return repeated(await Promise.all(pairs), ms);
}

/** Runs each acquire-and-release pair in a loop for `ms`, and returns the number of completed pairs per second. */
async function repeated(pairs: readonly Pair[], ms: number): Promise<number> {
  const began = performance.now();
  let count = 0;
  const repeat = async (pair: Pair): Promise<void> => {
    for (; performance.now() - began < ms; count++) await pair();
  };
  await Promise.all(pairs.map(repeat));
  return (count / (performance.now() - began)) * 1000;
}
