import assert from "node:assert/strict";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { create } from "../../../services/zookeeper/dist/client/requests.js";
import { connect } from "../etcd/client.ts";
import { post, zookeeperAt } from "./requests.ts";

/** The election timeout is so long that no election begins while the node is cut off. */
const OPTIONS = { services: "etcd,zookeeper,chubby", flags: ["--election-ms", "10000"], proxied: true };

test("after SIGTERM a node answers the calls that it has accepted, and ends those that wait for a lock", (t) =>
  withCluster(OPTIONS, async (cluster) => {
    const groupAt = async (node: (typeof cluster.names)[number], index: number) => {
      return (await cluster.status(node)).groups[index]!;
    };
    const name = await until("Chubby has a master", async () => {
      const { leader } = await groupAt("n1", 2);
      return leader !== null && (await groupAt(leader, 2)).stats["isMaster"] === 1 && leader;
    });
    const [http, json] = [cluster.http(name), `${cluster.etcd(name)}/v3`];
    const etcd = connect(cluster.etcd(name));
    t.after(() => etcd.close());
    const zookeeper = await zookeeperAt(t, cluster, name);
    const lock = { name: btoa("lock") };
    await post(`${json}/lock/lock`, lock);
    const waiting = assert.rejects(post(`${json}/lock/lock`, lock), /server stopped/);
    await until("the second call waits", async () => (await etcd.getAll().prefix("lock").count()) === 2);

    cluster.network.isolate(name);
    const { op, record } = create("/a");
    zookeeper.begin(op, record);
    const calls = Promise.all([
      zookeeper.reply().then(({ code }) => assert.equal(code, 0)),
      post(`${http}/chubby/v1/begin`, {}),
      post(`${json}/kv/put`, { key: btoa("json") }),
      etcd.put("grpc").value("1").exec(),
    ]);
    await until("the calls are accepted", async () => (await groupAt(name, 0)).stats["pending"] === 2);
    const ended = cluster.process(name).terminate();
    // Delay the network, so that the stop signal reaches the node before the other nodes' responses do.
    cluster.network.throttle({ delayMs: 30 });
    cluster.network.repair("late");
    await calls;
    await waiting;
    assert.equal(await ended, 0);
  }));
