/** Helpers for the tests that partition the network. */

import { type Cluster, type EngineName, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { Load } from "../etcd/load.ts";

/** Runs a load while `body` changes the network. The history must be linearizable. */
export function underLoad(engine: EngineName, body: (cluster: Cluster, load: Load) => Promise<void>): Promise<string> {
  return withCluster({ engine, proxied: true }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(100);
    await body(cluster, load);
    cluster.network.repair("late");
    await load.moves(100);
    await cluster.caughtUp(...NAMES);
    await load.stop();
    return load.check();
  });
}

/** Waits until another node leads. */
export function replaced(cluster: Cluster, leader: NodeName): Promise<boolean> {
  return until(`another node than ${leader} leads`, async () => {
    return (await cluster.leader()) !== leader;
  });
}
