/**
 * Measures what it costs to repair and to detect damaged data. For repair, it counts the bytes that cross the network
 * to restore one value, in stores of two sizes. For detection, it compares the rate of puts while the background scrub
 * runs continuously with that of a cluster without a scrub.
 *
 *     npm run bench -w bench -- damage [--quick]
 */

import fs from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { METHODS } from "@quorate/etcd/wire";
import { GrpcConnection } from "@quorate/grpc/client";
import type { Cluster as Nodes } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";

import { type Cluster, clusterOf, launchNodes } from "../clusters.ts";
import { fill } from "../etcd/etcd-fill.ts";
import { measure } from "../etcd/etcd-load.ts";
import { percentile, report, type Row } from "../report.ts";

const IS_QUICK = process.argv.includes("--quick");
const VALUE_BYTES = 10_000;
const STORES_MB = IS_QUICK ? [2] : [10, 200];
const SCRUBBED_MB = IS_QUICK ? 2 : 100;
const ROUNDS = IS_QUICK ? 1 : 15;
const ROUND_MS = 1000;
const CLIENTS = 64;
const CALL = { timeoutMs: 30_000 };
const KEY = Buffer.from("damaged");
const MARKER = "<this value is damaged>";

async function filled(megabytes: number, scrubMs: number): Promise<{ nodes: Nodes; cluster: Cluster }> {
  const nodes = launchNodes({ flags: ["--scrub-ms", String(scrubMs)] });
  const cluster = clusterOf(nodes, "quorate");
  await cluster.ready;
  await fill(cluster, (megabytes * 1e6) / VALUE_BYTES, VALUE_BYTES);
  return { nodes, cluster };
}

async function counter(nodes: Nodes, name: string): Promise<number> {
  const lines = (await (await fetch(`http://${nodes.http("n1")}/metrics`)).text()).split("\n");
  return Number(lines.find((line) => line.startsWith(`quorate_${name} `))?.split(" ")[1] ?? 0);
}

function flipBit(dataDir: string): void {
  const directory = path.join(dataDir, "values");
  for (const name of fs.readdirSync(directory).filter((each) => each.endsWith(".mdb"))) {
    const bytes = fs.readFileSync(path.join(directory, name));
    if (!bytes.includes(MARKER)) continue;
    bytes[bytes.indexOf(MARKER)]! ^= 1;
    fs.writeFileSync(path.join(directory, name), bytes);
  }
}

/**
 * Damages a value on one member and reads it there. Counts every byte that the member receives from the others during
 * the read, including heartbeats.
 */
async function repair(megabytes: number): Promise<Row> {
  const { nodes, cluster } = await filled(megabytes, 0);
  const { put, range } = METHODS;
  try {
    const value = Buffer.from(MARKER.padEnd(VALUE_BYTES, "x"));
    let connection = await GrpcConnection.open(nodes.etcd("n1"), CALL);
    await connection.unary(put, put.request.create({ key: KEY, value }), CALL);
    connection.close();
    // Force a checkpoint, so that the restart does not undo the damage by replaying the value from the log.
    await quorate("consensus", "defrag", "etcd", "--endpoints", nodes.http("n1"));
    await nodes.process("n1").terminate();
    flipBit(nodes.dataDir("n1"));
    await nodes.start("n1");
    await nodes.caughtUp(...nodes.names);
    connection = await GrpcConnection.open(nodes.etcd("n1"), CALL);
    const [before, startMs] = [await counter(nodes, "peers_received_bytes_total"), performance.now()];
    const { response } = await connection.unary(range, range.request.create({ key: KEY }), CALL);
    const ms = performance.now() - startMs;
    connection.close();
    const repairs = await counter(nodes, 'events_total{group="etcd",type="valueRepaired"}');
    if (repairs !== 1 || !value.equals(response!.kvs[0]!.value)) throw new Error("the value was not repaired");
    const bytes = (await counter(nodes, "peers_received_bytes_total")) - before;
    return { "store MB": megabytes, "value bytes": VALUE_BYTES, "bytes received": bytes, "get ms": ms.toFixed(1) };
  } finally {
    await cluster.stop();
  }
}

/**
 * Measures puts with and without the scrub. The two clusters take turns, and the idle one is paused so that its scrub
 * takes no CPU time from the other.
 */
async function scrub(): Promise<readonly Row[]> {
  const both = [await filled(SCRUBBED_MB, 0), await filled(SCRUBBED_MB, 1)];
  const signal = (index: number, name: NodeJS.Signals): void => {
    for (const pid of both[index]!.cluster.pids()) process.kill(pid, name);
  };
  const rates: number[][] = [[], []];
  const read = [0, 0];
  try {
    // Round -1 warms the clusters up.
    for (let round = -1; round < ROUNDS; round++) {
      for (const [index, { nodes, cluster }] of both.entries()) {
        signal(1 - index, "SIGSTOP");
        signal(index, "SIGCONT");
        await pause(300);
        const before = await counter(nodes, "scrub_read_bytes_total");
        const { perSecond } = await measure(cluster, "put", CLIENTS, ROUND_MS);
        if (round < 0) continue;
        rates[index]!.push(perSecond);
        read[index]! += (await counter(nodes, "scrub_read_bytes_total")) - before;
      }
    }
  } finally {
    for (const index of [0, 1]) signal(index, "SIGCONT");
    await Promise.all(both.map(({ cluster }) => cluster.stop()));
  }
  const medians = rates.map((each) => percentile(Float64Array.from(each), 0.5));
  return medians.map((median, index) => ({
    scrub: index === 0 ? "off" : "always running",
    "MB read per s": (read[index]! / ROUNDS / ROUND_MS / 1000).toFixed(1),
    "puts per s": Math.round(median),
    ratio: (median / medians[0]!).toFixed(3),
  }));
}

const repairs: Row[] = [];
for (const megabytes of STORES_MB) repairs.push(await repair(megabytes));
report("The repair of one value", repairs);
report("Puts beside the scrub", await scrub());
