/**
 * Measures the time until a cluster of three processes serves writes again after SIGKILL to its leader, beside etcd
 * with its default timeouts. Each round has a new cluster.
 *
 *     npm run bench -w bench -- failover
 */

import { type Cluster, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { Samples, setting } from "../samples.ts";
import { firstWrite } from "./first-write.ts";

const ROUNDS = setting("ROUNDS", 5);

async function failoverMs(cluster: Cluster): Promise<number> {
  try {
    await firstWrite(cluster.ports);
    await cluster.ready;
    // Waits until the cluster is stable.
    await new Promise((resolve) => setTimeout(resolve, 2000));
    const leader = await cluster.leader();
    cluster.kill(leader);
    const killed = performance.now();
    const survivors = cluster.ports.filter((_, node) => node !== leader);
    return (await firstWrite(survivors)) - killed;
  } finally {
    await cluster.stop();
  }
}

const samples = new Samples();
for (let round = 0; round < ROUNDS; round++) {
  for (const start of hasEtcd() ? [startQuorate, startEtcd] : [startQuorate]) {
    const cluster = start();
    samples.add(cluster.name, "first write after `kill -9` of the leader", await failoverMs(cluster), "ms");
  }
}
samples.print("Failover among three servers");
