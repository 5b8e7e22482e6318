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

import { type Cluster, clusterOf, cpuSeconds, HOST, launchNodes, startEtcd } from "../clusters.ts";
import { firstWrite } from "../etcd/first-write.ts";
import { OURS, Samples, setting } from "../samples.ts";
import { CHECKOUTS, install } from "./installed.ts";

const ROUNDS = setting("ROUNDS", 3);
const MS = setting("MS", 4000);

const CLIENT = `import { connect } from "quorate";
const q = connect(process.argv[2]);
await q.get("key");
let writes = 0;
for (const end = performance.now() + ${MS}; performance.now() < end; writes++) await q.put("key", String(writes));
console.log(writes);
await q.close();`;

const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const client = path.join(scratch, OURS, "client.mjs");

const samples = new Samples();

async function measure(cluster: Cluster, round: number): Promise<void> {
  try {
    await cluster.ready;
    await firstWrite(cluster.ports);
    // A write through a follower takes longer, so both systems get the same turns: the leader first, then the others.
    const port = cluster.ports[((await cluster.leader()) + round) % cluster.ports.length]!;
    const before = cpuSeconds(cluster.pids());
    const { status, stdout, stderr } = await run(process.execPath, [client, `${HOST}:${port}`], "", MS + 30_000);
    if (status !== 0) throw new Error(stderr);
    const [writes, cpuMs] = [Number(stdout), 1000 * (cpuSeconds(cluster.pids()) - before)];
    samples.add(cluster.name, `\`q.put\`, one caller, first ${MS / 1000} s of a cluster`, (1000 * writes) / MS, "/s");
    samples.addDetail(cluster.name, "servers' CPU time per write", cpuMs / writes, "ms");
  } finally {
    await cluster.stop();
  }
}

try {
  const starts = CHECKOUTS.map(([name, checkout]) => {
    const program = install(checkout, path.join(scratch, name));
    return () => clusterOf(launchNodes({ program }), name);
  });
  writeFileSync(client, CLIENT);
  for (let round = 0; round < ROUNDS; round++) {
    for (const start of [...starts, startEtcd]) await measure(start(), round);
  }
  samples.print("One caller's writes to a new cluster");
} finally {
  rmSync(scratch, { recursive: true });
}
