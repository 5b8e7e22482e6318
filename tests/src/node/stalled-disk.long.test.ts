/** A follower with a disk that hangs still answers, but cannot store anything. */

import assert from "node:assert/strict";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { works } from "../etcd/checks.ts";
import { type Cluster, type ClusterOptions, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { mountFreezable, moveToDisk } from "./disk.ts";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { post, zookeeperAt } from "./requests.ts";

type Freezable = NonNullable<ReturnType<typeof mountFreezable>>;

/** The status of `/health` at the http port and at the etcd port, with the reasons. */
async function health(cluster: Cluster, name: NodeName): Promise<readonly string[]> {
  const ports = [cluster.http(name), cluster.etcd(name)];
  const answers = ports.map(async (port) => {
    const response = await fetch(`http://${port}/health`);
    return `${response.status} ${await response.text()}`;
  });
  return Promise.all(answers);
}

/** Runs `body` with a follower on a disk that it can freeze. */
function withFreezable(
  t: TestContext,
  options: ClusterOptions,
  body: (cluster: Cluster, victim: NodeName, disk: Freezable) => Promise<void>,
): Promise<void> {
  return withCluster(options, async (cluster) => {
    const victim = cluster.others(await cluster.leader())[0]!;
    const dataDir = cluster.dataDir(victim);
    await cluster.process(victim).killed();
    const image = path.join(cluster.directory, "image");
    const disk = moveToDisk(dataDir, () => mountFreezable(image, dataDir));
    if (disk === undefined) return t.skip("this user may not mount a disk");
    try {
      await cluster.start(victim);
      await body(cluster, victim, disk);
    } finally {
      disk.thaw();
      await cluster.process(victim).killed();
      disk.unmount();
    }
  });
}

test("a voter with a disk that hangs is not part of a quorum, and both health checks name the disk", (t) =>
  withFreezable(t, {}, async (cluster, victim, disk) => {
    disk.freeze();
    await works(cluster, await cluster.leader());
    await until("both ports report the disk", async () => {
      const hangs = `the disk of ${cluster.dataDir(victim)} has not completed a write for`;
      const answers = await health(cluster, victim);
      return answers.every((answer) => answer.startsWith("503") && answer.includes(hangs));
    });
    const { stdout } = await quorate("status", ...cluster.endpointsFor("status"));
    assert.match(stdout, /2 of 3 voters available/);
    disk.thaw();
    await cluster.serving(victim);
    for (const answer of await health(cluster, victim)) assert.match(answer, /^200/);
  }));

test("a follower with a disk that hangs behaves like one without a leader, and serves again afterwards", (t) =>
  withFreezable(t, { services: "etcd,zookeeper" }, async (cluster, victim, disk) => {
    const other = cluster.others(victim)[0]!;
    const [etcd, key] = [`${cluster.etcd(victim)}/v3`, btoa("a")];
    const body = JSON.stringify({ create_request: { key } });
    const watch = await fetch(`http://${etcd}/watch`, {
      method: "POST",
      body,
      headers: { "Grpc-Metadata-hasleader": "true" },
    });
    let events = "";
    void watch.text().then((text) => (events = text), String);
    const session = await zookeeperAt(t, cluster, victim);

    disk.freeze();
    await zookeeperAt(t, cluster, other);
    await post(`${cluster.etcd(other)}/v3/kv/put`, { key: btoa("b") });
    await until("the watch and the connection end", () => events !== "" && session.isClosed);
    assert.match(events, /no leader/);
    await assert.rejects(post(`${etcd}/kv/range`, { key }), /request timed out/);
    await post(`${etcd}/kv/range`, { key, serializable: true });
    await assert.rejects(RawClient.connect(t, cluster.base(victim) + 3, { host: cluster.host }));

    disk.thaw();
    await cluster.serving(victim);
    await Promise.all([works(cluster, victim), zookeeperAt(t, cluster, victim)]);
  }));
