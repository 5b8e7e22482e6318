/**
 * Measures puts and linearizable gets over gRPC with 1, 64 and 512 clients, compared with a real etcd. Each system runs
 * as three processes with synced writes, and is warmed up first. The two take turns, so that a busy machine affects
 * both, and each one's median round counts.
 *
 *     npm run bench -w bench -- etcd [--beside DIR]
 *
 * With `--beside`, we compare with Quorate in another built checkout of this repository instead of etcd.
 * `QUORATE_BENCH_ROUNDS` is the number of rounds (default 5), and `QUORATE_BENCH_MS` is the length of a round (2,000).
 * `--quick` measures only puts with 1 and 64 clients, after a warm-up as long as twelve rounds.
 */

import { OTHER_CHECKOUT } from "../beside.ts";
import { type Cluster, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { measure, type Measured, type Operation, typical } from "./etcd-load.ts";

const IS_QUICK = process.argv.includes("--quick");
const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 5);
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 2000);
/**
 * Warm-up time for each operation. On two busy cores, three processes take about this long to JIT-compile their hot
 * paths.
 */
const WARM_UP_MS = { put: IS_QUICK ? 12 * ROUND_MS : 30_000, get: 5000 };
const OPERATIONS: readonly Operation[] = IS_QUICK ? ["put"] : ["put", "get"];
const CLIENTS = IS_QUICK ? [1, 64] : [1, 64, 512];

async function compare(clusters: readonly Cluster[]): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const cluster of clusters) {
    for (const operation of OPERATIONS) {
      await measure(cluster, operation, 64, WARM_UP_MS[operation]);
    }
  }
  for (const operation of OPERATIONS) {
    for (const clients of CLIENTS) {
      const rounds = clusters.map((): Measured[] => []);
      for (let round = 0; round < ROUNDS; round++) {
        for (const [i, cluster] of clusters.entries()) {
          rounds[i]!.push(await measure(cluster, operation, clients, ROUND_MS));
        }
      }
      const results = rounds.map(typical);
      for (const [i, cluster] of clusters.entries()) {
        rows.push(row(cluster, operation, clients, results[i]!, results.at(-1)!));
      }
    }
  }
  return rows;
}

function row(cluster: Cluster, operation: Operation, clients: number, measured: Measured, peer: Measured): Row {
  return {
    operation,
    clients,
    server: cluster.name,
    "per s": Math.round(measured.perSecond),
    ratio: (measured.perSecond / peer.perSecond).toFixed(2),
    "per CPU s": Math.round(measured.perCpuSecond),
    "CPU ratio": (measured.perCpuSecond / peer.perCpuSecond).toFixed(2),
    "p50 ms": measured.p50.toFixed(2),
    "p99 ms": measured.p99.toFixed(2),
    "p99 ratio": (measured.p99 / peer.p99).toFixed(2),
    errors: measured.errors,
  };
}

const clusters = [startQuorate()];
try {
  await clusters[0]!.ready;
  if (OTHER_CHECKOUT !== undefined) clusters.push(startQuorate({}, OTHER_CHECKOUT));
  else if (hasEtcd()) clusters.push(startEtcd());
  else console.error("etcd is not installed, so there is no comparison with it");
  await clusters.at(-1)!.ready;
  report("etcd API: three processes, synced writes, 256-byte values, asked on the leader", await compare(clusters));
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}
