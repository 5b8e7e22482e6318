/**
 * Measures each member's memory under a steady load, compared with a real etcd. 24 clients rewrite 32,000 keys of 500
 * bytes and take locks and leases. The history is compacted every minute. Memory that keeps growing points to a leak.
 *
 *     npm run bench -w bench -- etcd-soak
 *
 * `QUORATE_BENCH_MINUTES` is the duration for each system (default 20). `QUORATE_BENCH_RATE` is the number of key
 * requests per second (default 1,500). Both systems get the same rate, because a higher rate builds up more history
 * between compactions.
 */

import { setTimeout as pause } from "node:timers/promises";

import { type Cluster, hasEtcd, residentMegabytes, startEtcd, startQuorate } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { connect } from "./etcd-fill.ts";
import { SoakLoad } from "./etcd-soak-load.ts";

const MINUTES = Number(process.env["QUORATE_BENCH_MINUTES"] ?? 20);
const PER_SECOND = Number(process.env["QUORATE_BENCH_RATE"] ?? 1500);

/** The highest resident memory of each member in the next minute, sampled every second. */
async function peaksOfMinute(cluster: Cluster): Promise<readonly number[]> {
  const endMs = performance.now() + 60_000;
  let peaks = residentMegabytes(cluster.pids());
  while (performance.now() < endMs) {
    await pause(1000);
    const before = peaks;
    peaks = residentMegabytes(cluster.pids()).map((megabytes, i) => Math.max(megabytes, before[i]!));
  }
  return peaks;
}

/** Runs the load against one cluster, and returns a row of results for each minute. */
async function soak(cluster: Cluster): Promise<readonly Row[]> {
  const { name, ports } = cluster;
  const load = new SoakLoad(await Promise.all(ports.map((_, node) => connect(cluster, node))));
  const rows: Row[] = [];
  load.start(PER_SECOND);
  try {
    for (let minute = 1; minute <= MINUTES; minute++) {
      const { requests, events, errors } = load;
      const beganMs = performance.now();
      const peaks = (await peaksOfMinute(cluster)).join(" ");
      await load.compact().catch(() => load.errors++);
      const seconds = (performance.now() - beganMs) / 1000;
      rows.push({
        [`${name} MB`]: peaks,
        [`${name} requests/s`]: Math.round((load.requests - requests) / seconds),
        [`${name} events/s`]: Math.round((load.events - events) / seconds),
        [`${name} errors`]: load.errors - errors,
      });
      console.error(`${name}, minute ${minute} of ${MINUTES}: ${peaks} MB`);
    }
  } finally {
    await load.stop();
  }
  return rows;
}

const rows: Row[] = [];
for (const start of [() => startQuorate({ services: "etcd" }), startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    await cluster.ready;
    await cluster.leader();
    for (const [i, columns] of (await soak(cluster)).entries()) rows[i] = { minute: i + 1, ...rows[i], ...columns };
  } finally {
    await cluster.stop();
  }
}
report("Highest resident memory of each member in each minute of steady work", rows);
