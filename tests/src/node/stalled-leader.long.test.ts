/** A leader whose heartbeats get through while its entries do not, as with a wrong MTU on its host. */

import assert from "node:assert/strict";

import { type Cluster, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { works } from "../etcd/checks.ts";
import { post } from "./requests.ts";

/**
 * The election timeout is far above the pauses of a busy machine. A still higher one would slow the test down, because
 * detecting a stalled leader would take longer.
 */
const FLAGS = ["--election-ms", "1000"];

function put(cluster: Cluster, name: NodeName, bytes: number): Promise<unknown> {
  return post(`${cluster.etcd(name)}/v3/kv/put`, { key: btoa("a"), value: btoa("x".repeat(bytes)) });
}

testOnEngines("a leader whose large packets are lost says so, and lets another member lead", (engine) =>
  withCluster({ engine, proxied: true, flags: FLAGS }, async (cluster) => {
    const leader = await cluster.leader();
    const [follower = leader, other = leader] = cluster.others(leader);
    await works(cluster, leader);
    for (const to of [follower, other]) cluster.network.wire(leader, to).mtu = 1400;
    // Ignore the result of this write. Its outcome is unknown to the client, and does not matter here.
    const large = put(cluster, leader, 5000).catch(() => {});

    await until("the health check fails", async () => {
      const response = await fetch(`http://${cluster.etcd(leader)}/health`);
      return /"health":"false"/.test(await response.text());
    });
    await works(cluster, follower);
    assert.notEqual(await cluster.leader(), leader);
    await put(cluster, follower, 5000);
    assert.match(cluster.log(leader), /cannot commit entry \d+: n\d and n\d did not acknowledge/);
    assert.match(cluster.log(leader), /steps down so that another member can lead/);
    await until("the blocked connections are reported", () => /large packets may be lost/.test(cluster.log(leader)));
    await large;

    for (const to of [follower, other]) cluster.network.wire(leader, to).mtu = Infinity;
    await works(cluster, leader);
  }),
);

testOnEngines("a leader keeps leading while one entry takes ten seconds to cross a slow link", (engine) =>
  withCluster({ engine, proxied: true, flags: FLAGS }, async (cluster) => {
    const leader = await cluster.leader();
    await works(cluster, leader);
    const { term, commitIndex } = (await cluster.status(leader)).group;
    cluster.network.throttle({ bitsPerSecond: 160e3 });
    // The request times out before its entry is committed.
    await put(cluster, leader, 200_000).catch(() => {});
    await until("the entry is committed", async () => {
      return (await cluster.status(leader)).group.commitIndex > commitIndex;
    });
    assert.equal((await cluster.status(leader)).group.term, term);
    assert.doesNotMatch(cluster.log(leader), /cannot commit/);
  }),
);
