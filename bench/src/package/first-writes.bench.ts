/**
 * Measures the writes of one caller in the first seconds of a new cluster, beside etcd. The other benchmarks warm the
 * servers up until V8 has compiled their code, and an application does not.
 *
 *     npm run bench -w bench -- first-writes [--beside CHECKOUT]
 *
 * The servers and the client come from the packed package. Each round starts three new servers and a new process for
 * the client, which is the same for both systems.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { run } from "@quorate/testkit/programs";

import { OTHER_CHECKOUT } from "../beside.ts";
import { type Cluster, clusterOf, cpuSeconds, HOST, launchNodes, startEtcd } from "../clusters.ts";
import { firstWrite } from "../etcd/first-write.ts";
import { percentile, report } from "../report.ts";
import { install, ROOT } from "./installed.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 5);
const MS = Number(process.env["QUORATE_BENCH_MS"] ?? 4000);

const CLIENT = `import { connect } from "quorate";
const q = connect(process.argv[2]);
await q.get("key");
let writes = 0;
for (const end = performance.now() + ${MS}; performance.now() < end; writes++) await q.put("key", String(writes));
console.log(writes);
await q.close();`;

const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const client = path.join(scratch, "quorate", "client.mjs");

/** Resolves to the number of writes, and to the processor time in milliseconds that the servers took for each. */
async function measure(cluster: Cluster, round: number): Promise<readonly [writes: number, cpuMs: number]> {
  try {
    await cluster.ready;
    await firstWrite(cluster.ports);
    // A write through a follower takes longer, so both systems get the same turns: the leader first, then the others.
    const port = cluster.ports[((await cluster.leader()) + round) % cluster.ports.length]!;
    const before = cpuSeconds(cluster.pids());
    const { status, stdout, stderr } = await run(process.execPath, [client, `${HOST}:${port}`], "", MS + 30_000);
    if (status !== 0) throw new Error(stderr);
    return [Number(stdout), (1000 * (cpuSeconds(cluster.pids()) - before)) / Number(stdout)];
  } finally {
    await cluster.stop();
  }
}

function subjectOf(name: string, start: () => Cluster) {
  return { name, start, writes: new Float64Array(ROUNDS), cpuMs: new Float64Array(ROUNDS) };
}

try {
  const checkouts = { quorate: ROOT, ...(OTHER_CHECKOUT && { "other checkout": OTHER_CHECKOUT }) };
  const subjects = Object.entries(checkouts).map(([name, checkout]) => {
    const program = install(checkout, path.join(scratch, name));
    return subjectOf(name, () => clusterOf(launchNodes({ program }), name));
  });
  const etcd = subjectOf("etcd", startEtcd);
  subjects.push(etcd);
  writeFileSync(client, CLIENT);
  for (let round = 0; round < ROUNDS; round++) {
    for (const { start, writes, cpuMs } of subjects) [writes[round], cpuMs[round]] = await measure(start(), round);
  }
  const rateOf = (writes: number): number => Math.round((1000 * writes) / MS);
  report(
    `One caller's writes in the first ${MS / 1000} s of a new cluster (median of ${ROUNDS} rounds)`,
    subjects.map(({ name, writes, cpuMs }) => ({
      server: name,
      "per s": rateOf(percentile(writes, 0.5)),
      range: `${rateOf(Math.min(...writes))} to ${rateOf(Math.max(...writes))}`,
      "to etcd": (percentile(writes, 0.5) / percentile(etcd.writes, 0.5)).toFixed(2),
      "servers' CPU ms per write": percentile(cpuMs, 0.5).toFixed(2),
    })),
  );
} finally {
  rmSync(scratch, { recursive: true });
}
