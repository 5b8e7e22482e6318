/**
 * Measures how a backup affects writes, compared with a real etcd. Sixteen clients send puts just before and during a
 * backup of half a million keys from the leader. The backup command runs on the same machine. The results cover all
 * puts of five rounds.
 *
 *     npm run bench -w bench -- etcd-backup [--beside DIR]
 *
 * With `--beside`, Quorate in another built checkout of this repository is measured too. Needs etcd and etcdctl.
 */

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";

import { METHODS } from "@quorate/etcd/wire";
import { COMMAND } from "@quorate/testkit/node-process";
import { etcdProgram } from "@quorate/testkit/peers/installed";

import { OTHER_CHECKOUT } from "../beside.ts";
import { type Cluster, hasEtcd, startEtcd, startQuorate, HOST } from "../clusters.ts";
import { percentile, report, type Row } from "../report.ts";
import { connect, fill } from "./etcd-fill.ts";
import { putRequest } from "./etcd-requests.ts";
import { type LoadResult, runLoad } from "./h2-load.ts";

const KEYS = 500_000;
const KEY_VALUE_BYTES = 256;
const LOAD = { path: "/etcdserverpb.KV/Put", request: putRequest("bench-key", 8), clients: 16 };
const ROUNDS = 5;
const WARM_UP_MS = 10_000;
const BEFORE_MS = 3000;
const INTERVAL_MS = 200;
const CALL = { timeoutMs: 120_000 };

/** Commands that save a backup from the member with this etcd port. */
const COMMANDS = {
  "etcdctl snapshot save": (port: number, file: string) => {
    return [etcdProgram("etcdctl"), `--endpoints=${HOST}:${port}`, "snapshot", "save", file];
  },
  "quorate backup": (port: number, file: string) => {
    return [process.execPath, COMMAND, "backup", file, `--endpoints=${HOST}:${port - 2}`];
  },
};
type Command = keyof typeof COMMANDS;

/** Runs the load until `work` has ended. */
async function loadDuring(port: number, work: Promise<unknown>): Promise<readonly LoadResult[]> {
  const state = { isRunning: true };
  const results: LoadResult[] = [];
  const load = async (): Promise<void> => {
    while (state.isRunning) {
      const result = await runLoad({ ...LOAD, host: HOST, port, durationMs: INTERVAL_MS });
      if (result.errors > 0) throw new Error(`${result.errors} puts have failed`);
      // Copy the latencies, so that the load generator's large buffer can be freed.
      results.push({ ...result, latencies: result.latencies.slice() });
    }
  };
  await Promise.all([load(), work.finally(() => (state.isRunning = false))]);
  return results;
}

function summarize(results: readonly LoadResult[]) {
  const latencies = Float64Array.from(results.flatMap((each) => Array.from(each.latencies)));
  const seconds = results.reduce((sum, each) => sum + each.seconds, 0);
  return { seconds, perSecond: latencies.length / seconds, p99: percentile(latencies, 0.99) };
}

/** Removes the history, so that all backups have about the same content. */
async function compact(cluster: Cluster): Promise<void> {
  const connection = await connect(cluster, await cluster.leader());
  const { range, compact: compaction } = METHODS;
  const { response } = await connection.unary(range, range.request.create({ key: Buffer.from("a") }), CALL);
  const request = compaction.request.create({ revision: response!.header!.revision, physical: true });
  const compacted = await connection.unary(compaction, request, CALL);
  connection.close();
  if (compacted.response === undefined) throw new Error(`${cluster.name}: ${compacted.message}`);
}

async function measure(cluster: Cluster, command: Command, file: string): Promise<Row> {
  const port = cluster.ports[await cluster.leader()]!;
  const [program = "", ...args] = COMMANDS[command](port, file);
  const results = { before: [] as LoadResult[], during: [] as LoadResult[] };
  for (let round = 0; round < ROUNDS; round++) {
    await compact(cluster);
    results.before.push(...(await loadDuring(port, pause(BEFORE_MS))));
    results.during.push(...(await loadDuring(port, promisify(execFile)(program, args))));
  }
  const [before, during] = [summarize(results.before), summarize(results.during)];
  return {
    server: cluster.name,
    command,
    seconds: (during.seconds / ROUNDS).toFixed(1),
    "per s before": Math.round(before.perSecond),
    "per s during": Math.round(during.perSecond),
    "p99 ms before": before.p99.toFixed(1),
    "p99 ms during": during.p99.toFixed(1),
    "p99 ratio": (during.p99 / before.p99).toFixed(2),
  };
}

async function measureAll(cluster: Cluster, commands: readonly Command[]): Promise<readonly Row[]> {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
  try {
    await cluster.ready;
    await fill(cluster, KEYS, KEY_VALUE_BYTES);
    await loadDuring(cluster.ports[await cluster.leader()]!, pause(WARM_UP_MS));
    const rows: Row[] = [];
    for (const each of commands) rows.push(await measure(cluster, each, path.join(directory, "backup")));
    return rows;
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

if (hasEtcd()) {
  const both = Object.keys(COMMANDS) as Command[];
  const rows = [...(await measureAll(startQuorate(), both))];
  if (OTHER_CHECKOUT !== undefined) {
    rows.push(...(await measureAll(startQuorate({}, OTHER_CHECKOUT), both)));
  }
  rows.push(...(await measureAll(startEtcd(), ["etcdctl snapshot save"])));
  report("Puts during a backup from the leader", rows);
} else console.error("etcd is not installed");
