/**
 * Fills a three-member cluster with a million keys, each with a value of 100 bytes. Measures the members' memory and
 * how long they take to serve again after a restart, compared with a real etcd.
 *
 *     npm run bench -w bench -- etcd-million
 *
 * `QUORATE_BENCH_KEYS` is the number of keys.
 */

import { setTimeout as pause } from "node:timers/promises";

import { METHODS } from "@quorate/etcd/wire";

import { type Cluster, hasEtcd, residentMegabytes, startEtcd, startQuorate } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { connect, fill, keyOf } from "./etcd-fill.ts";

const KEYS = Number(process.env["QUORATE_BENCH_KEYS"] ?? 1_000_000);
const VALUE_BYTES = 100;
const SETTLE_MS = 5000;

/** Restarts the cluster, and returns the milliseconds until every member has answered a linearizable read. */
async function restart(cluster: Cluster): Promise<number> {
  await cluster.restart();
  const began = performance.now();
  await Promise.all(cluster.ports.map((_, node) => answers(cluster, node)));
  return performance.now() - began;
}

async function answers(cluster: Cluster, node: number): Promise<void> {
  for (;;) {
    try {
      const connection = await connect(cluster, node);
      const request = METHODS.range.request.create({ key: keyOf(1) });
      const { response } = await connection.unary(METHODS.range, request, { timeoutMs: 1000 });
      connection.close();
      if (response?.count === 1) return;
    } catch {
      // The member is not listening yet, so try again.
    }
    await pause(20);
  }
}

const rows: Row[] = [];
for (const start of [() => startQuorate({ services: "etcd" }), startEtcd]) {
  if (start === startEtcd && !hasEtcd()) continue;
  const cluster = start();
  try {
    await cluster.ready;
    const began = performance.now();
    await fill(cluster, KEYS, VALUE_BYTES);
    const seconds = (performance.now() - began) / 1000;
    await pause(SETTLE_MS);
    rows.push({
      server: cluster.name,
      "written in s": seconds.toFixed(1),
      "MB of each member": residentMegabytes(cluster.pids()).join(" "),
      "restart in s": ((await restart(cluster)) / 1000).toFixed(1),
    });
  } finally {
    await cluster.stop();
  }
}
report(`${KEYS} keys with values of ${VALUE_BYTES} bytes, on three members`, rows);
