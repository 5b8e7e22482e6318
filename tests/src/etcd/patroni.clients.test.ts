/**
 * Tests Patroni, which manages PostgreSQL failover, with a Quorate cluster in place of etcd. Patroni uses the JSON
 * gateway.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { bothRun, type Member, members, primaryOf, PatroniServer } from "@quorate/testkit/peers/patroni";
import { until } from "@quorate/testkit/wait";

/**
 * Returns the Quorate node that Patroni is using. Patroni picks a node at random, and switches to another after a
 * failure.
 */
function nodeOf(cluster: Cluster, { log }: PatroniServer): NodeName {
  const last = [...log.matchAll(/Selected new etcd server http:\/\/(\S+)/g)].at(-1)?.[1];
  return cluster.names.find((name) => cluster.etcd(name) === last) ?? assert.fail(log);
}

/** Transfers leadership to the node that Patroni uses, so that a fault on that node also forces an election. */
function leadingNodeOf(cluster: Cluster, replica: PatroniServer): Promise<NodeName> {
  return until(`the node of ${replica.name} leads`, async () => {
    const leader = await cluster.leader();
    const node = nodeOf(cluster, replica);
    if (node === leader) return node;
    const etcdctl = new Etcdctl(cluster.etcd(leader));
    const list = await etcdctl.do(["member", "list"]);
    const [, id = ""] = new RegExp(`^(\\w+), started, ${node},`, "m").exec(list) ?? [];
    await etcdctl.do(["move-leader", id]);
    return undefined;
  });
}

/** Waits until the PostgreSQL primary has stopped using `node` and has renewed its lease through another node. */
function renewsWithout(cluster: Cluster, primary: PatroniServer, node: NodeName): Promise<boolean> {
  return until(`${primary.name} renews its lease without ${node}`, () => {
    if (nodeOf(cluster, primary) === node) return false;
    const since = primary.log.split("Selected new etcd server").at(-1)!;
    return since.includes("the leader with the lock");
  });
}

/** The revision at which the primary took the leader key. It changes if the lease has expired. */
async function electedAt(cluster: Cluster): Promise<number> {
  const etcdctl = new Etcdctl(cluster.etcd(await cluster.leader()));
  const { kvs } = await etcdctl.json("get", "/service/demo/leader");
  return kvs?.[0]?.create_revision ?? assert.fail("the leader key is missing");
}

async function survivesFaults(cluster: Cluster, primary: PatroniServer): Promise<void> {
  const elected = await electedAt(cluster);
  const killed = await leadingNodeOf(cluster, primary);
  await cluster.process(killed).killed();
  await renewsWithout(cluster, primary, killed);
  await cluster.start(killed);

  const paused = await leadingNodeOf(cluster, primary);
  cluster.process(paused).pause();
  await renewsWithout(cluster, primary, paused);
  cluster.process(paused).resume();

  const isolated = await leadingNodeOf(cluster, primary);
  cluster.network.isolate(isolated);
  await renewsWithout(cluster, primary, isolated);
  cluster.network.repair("late");

  assert.equal(primaryOf(await members(primary, "both still run", bothRun)), primary.name);
  assert.equal(await electedAt(cluster), elected);
}

test("the primary stays while its node is killed, paused and cut off, and a replica takes over while its own node is cut off", () =>
  withCluster({ proxied: true }, async (cluster) => {
    const store = { etcd3: { hosts: cluster.endpoints().join(",") } };
    const replicas = [1, 2].map((number) => new PatroniServer(cluster.host, number, store));
    try {
      const first = primaryOf(await members(replicas[0]!, "both servers run", bothRun));
      const primary = replicas.find(({ name }) => name === first)!;
      const other = replicas.find(({ name }) => name !== first)!;
      await survivesFaults(cluster, primary);

      await primary.remove();
      // Isolate the Quorate node that the PostgreSQL replica uses. The replica's watch stays open, but the isolated
      // node never reports that Patroni's leader key has expired.
      cluster.network.isolate(await leadingNodeOf(cluster, other));
      const hasFailedOver = (list: readonly Member[]): boolean => primaryOf(list) === other.name;
      await members(other, `${other.name} is the primary`, hasFailedOver);
    } catch (error) {
      for (const { name, log } of replicas) {
        fs.writeFileSync(path.join(cluster.directory, `${name}.log`), log);
      }
      throw error;
    } finally {
      await Promise.all(replicas.map((replica) => replica.remove()));
    }
  }));
