/**
 * Runs continuous puts from 64 clients and measures them in short intervals, compared with a real etcd. Slow intervals
 * reveal checkpoints and other background work. The `etcd` benchmark hides these, because it reports only its median
 * round.
 *
 *     npm run bench -w bench -- etcd-sustained [--beside DIR]
 *
 * With `--beside`, Quorate in another built checkout of this repository is measured too. `QUORATE_BENCH_MS` is the
 * length of the measurement (default 40,000).
 */

import { OTHER_CHECKOUT } from "../beside.ts";
import { type Cluster, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { percentile, report, type Row } from "../report.ts";
import { measure, type Measured } from "./etcd-load.ts";

const DURATION_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 40_000);
const WARM_UP_MS = 10_000;
const INTERVAL_MS = 250;
const CLIENTS = 64;

async function sustain(cluster: Cluster): Promise<Row> {
  await cluster.ready;
  await measure(cluster, "put", CLIENTS, WARM_UP_MS);
  const intervals: Measured[] = [];
  for (let ms = 0; ms < DURATION_MS; ms += INTERVAL_MS) {
    intervals.push(await measure(cluster, "put", CLIENTS, INTERVAL_MS));
  }
  const valuesOf = (field: keyof Measured) => Float64Array.from(intervals, (each) => each[field]);
  const sum = (field: keyof Measured) => valuesOf(field).reduce((a, b) => a + b);
  return {
    server: cluster.name,
    "mean per s": Math.round(sum("perSecond") / intervals.length),
    "median per s": Math.round(percentile(valuesOf("perSecond"), 0.5)),
    "slow per s": Math.round(percentile(valuesOf("perSecond"), 0.05)),
    "slow p50 ms": percentile(valuesOf("p50"), 0.95).toFixed(1),
    "slow p99 ms": percentile(valuesOf("p99"), 0.95).toFixed(1),
    errors: sum("errors"),
  };
}

const starts = [() => startQuorate()];
if (OTHER_CHECKOUT !== undefined) starts.push(() => startQuorate({}, OTHER_CHECKOUT));
if (hasEtcd()) starts.push(startEtcd);
const rows: Row[] = [];
for (const start of starts) {
  const cluster = start();
  try {
    rows.push(await sustain(cluster));
  } finally {
    await cluster.stop();
  }
}
report(`Puts in intervals of ${INTERVAL_MS} ms; one in 20 is worse than "slow"`, rows);
