/**
 * Measures puts and linearizable gets over gRPC with 1, 64 and 512 clients, compared with a real etcd. Each system runs
 * as three processes with synced writes, and is warmed up first. The two take turns, so that a busy machine affects
 * both.
 *
 *     npm run bench -w bench -- etcd [--beside DIR] [--network]
 *
 * The clients call the leader. `--network` spreads them over the members instead, and adds a round trip of 2 ms and a
 * flush of 1 ms. It needs root, and leaves out the load with 512 clients.
 *
 * With `--beside`, we compare with Quorate in another built checkout of this repository instead of etcd.
 * `QUORATE_BENCH_ROUNDS` is the number of rounds (default 5), and `QUORATE_BENCH_MS` is the length of a round (1,000).
 */

import { OTHER_CHECKOUT } from "../beside.ts";
import { type Cluster, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { enterNetwork, HAS_NETWORK, rowName, verified } from "../network/network.ts";
import { counted, Samples, setting } from "../samples.ts";
import { measure, type Operation } from "./etcd-load.ts";

const ROUNDS = setting("ROUNDS", 5);
const ROUND_MS = setting("MS", 1000);
/**
 * Warm-up time for each operation. On two busy cores, three processes take about this long to JIT-compile their hot
 * paths.
 */
const WARM_UP_MS = { put: 20 * ROUND_MS, get: 3 * ROUND_MS };
const WHERE = HAS_NETWORK ? "spread" : "leader";

if (HAS_NETWORK) await enterNetwork();
const samples = new Samples();

async function compare(clusters: readonly Cluster[], operation: Operation): Promise<void> {
  for (const cluster of clusters) {
    const warmUp = () => measure(cluster, operation, 64, WARM_UP_MS[operation], WHERE);
    await (operation === "put" ? verified(cluster.name, cluster.pids(), warmUp) : warmUp());
  }
  for (const clients of HAS_NETWORK ? [1, 64] : [1, 64, 512]) {
    const what = rowName(`${operation === "put" ? "writes" : "linearizable reads"}, ${counted(clients, "client")}`);
    for (let round = 0; round < ROUNDS; round++) {
      for (const cluster of clusters) {
        const { perSecond, perCpuSecond, p99, errors } = await measure(cluster, operation, clients, ROUND_MS, WHERE);
        if (errors > 0) console.error(`${cluster.name}, ${what}: ${errors} calls failed, and do not count`);
        samples.add(cluster.name, what, perSecond, "/s");
        samples.addDetail(cluster.name, `${what}: CPU time`, 1e6 / perCpuSecond, "µs");
        samples.add(cluster.name, `${what}: p99 latency`, p99, "ms");
      }
    }
  }
}

const clusters = [startQuorate()];
try {
  await clusters[0]!.ready;
  if (OTHER_CHECKOUT !== undefined) clusters.push(startQuorate({}, OTHER_CHECKOUT));
  else if (hasEtcd()) clusters.push(startEtcd());
  else console.error("etcd is not installed, so there is no comparison with it");
  await clusters.at(-1)!.ready;
  await compare(clusters, "put");
  await compare(clusters, "get");
  samples.print(
    `etcd API: three processes, synced writes, 256-byte values, asked on ${HAS_NETWORK ? "all members" : "the leader"}`,
  );
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}
