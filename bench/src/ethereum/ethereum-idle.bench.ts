/**
 * Measures how much disk a validator of an idle chain uses in a day, with the default settings.
 *
 *     npm run bench -w bench -- ethereum-idle --beside ../earlier
 *
 * The result is the product of two measurements, because a real day would take a day:
 *
 * - The bytes of an empty block: how much the chain's database grows on one of four validators that are told to make an
 *   empty block every second. The consensus log is left out, because its checkpoints keep it from growing.
 * - The blocks of an idle day: a validator with the default settings has its clock set ahead in steps, until it makes a
 *   block. We count the last age at which the head had no successor, so the result errs on the high side.
 *
 * `QUORATE_BENCH_BLOCKS` is the number of empty blocks that are measured (30).
 */

import { readdirSync, statSync } from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { Cluster, type ClusterOptions } from "@quorate/testkit/cluster";
import { commandIn } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { OTHER_CHECKOUT } from "../beside.ts";
import { HOST, nextPortBase } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { EthereumNode } from "./ethereum-nodes.ts";

const BLOCKS = Number(process.env["QUORATE_BENCH_BLOCKS"] ?? 30);
const DAY_S = 86_400;
/** A new chain makes some blocks before it becomes idle. One that has made this many never does. */
const FIRST_BLOCKS = 20;
/** A node passes its clock to the consensus engine every 5 s, so it has reacted to a step after this time. */
const REACTION_MS = 6_000;
const STEP_S = 90;
const DEADLINE_MS = 600_000;

interface Head {
  readonly number: number;
  readonly timestamp: number;
}

/** Starts validators, and runs `work` with a function that reads the first one's head. */
async function withChain<T>(
  options: ClusterOptions,
  work: (cluster: Cluster, head: () => Promise<Head>) => Promise<T>,
): Promise<T> {
  const cluster = new Cluster({ ...options, services: "ethereum", host: HOST, portBase: nextPortBase() });
  try {
    cluster.setClock("n1", 0);
    for (const name of cluster.names) cluster.launch(name);
    const node = new EthereumNode("n1", `http://${HOST}:${cluster.base("n1") + 7}`, 0, () => Promise.resolve());
    const head = async (): Promise<Head> => {
      // The cast is safe because every block has these fields.
      const block = (await node.call("eth_getBlockByNumber", "latest", false)) as Record<keyof Head, string>;
      return { number: Number(block.number), timestamp: Number(block.timestamp) };
    };
    await until("the chain has begun", async () => (await head().catch(() => undefined)) !== undefined, DEADLINE_MS);
    return await work(cluster, head);
  } finally {
    await cluster.stop();
  }
}

function bytesIn(directory: string): number {
  return readdirSync(directory).reduce((sum, name) => sum + statSync(path.join(directory, name)).size, 0);
}

function blockBytes(options: ClusterOptions): Promise<number> {
  return withChain({ ...options, names: ["n1", "n2", "n3", "n4"] }, async (cluster, head) => {
    const sample = async (height: number) => {
      while ((await head()).number < height) await pause(100);
      return { number: (await head()).number, bytes: bytesIn(path.join(cluster.dataDir("n1"), "ethereum")) };
    };
    const first = await sample(2);
    const last = await sample(first.number + BLOCKS);
    return (last.bytes - first.bytes) / (last.number - first.number);
  });
}

function idlePeriodS(options: ClusterOptions): Promise<number> {
  return withChain({ ...options, names: ["n1"] }, async (cluster, head) => {
    const first = await head();
    let last = first;
    for (let before = -1; last.number > before; last = await head()) {
      if (last.number > FIRST_BLOCKS) return (last.timestamp - first.timestamp) / (last.number - first.number);
      before = last.number;
      await pause(REACTION_MS);
    }
    for (let ageS = STEP_S; ; ageS += STEP_S) {
      cluster.setClock("n1", (last.timestamp + ageS) * 1000 - Date.now());
      await pause(REACTION_MS);
      if ((await head()).number > last.number) return Math.max(REACTION_MS / 1000, ageS - STEP_S);
    }
  });
}

async function measure(name: string, kind: string, checkout?: string): Promise<Row> {
  const program = checkout === undefined ? {} : { program: commandIn(checkout) };
  const flags = ["--chain", kind];
  // Pass the period for empty blocks only to a chain that needs it, because an earlier checkout may lack the flag.
  const periodS = await idlePeriodS({ ...program, flags });
  const bytes = await blockBytes({ ...program, flags: periodS < 2 ? flags : [...flags, "--empty-block-period", "1"] });
  const blocks = Math.round(DAY_S / periodS);
  return {
    chain: name,
    "bytes per empty block": Math.round(bytes),
    "blocks per day": blocks,
    "MB per day": ((bytes * blocks) / 1e6).toFixed(1),
  };
}

const rows = await Promise.all([
  measure("bft", "bft"),
  measure("proof of stake", "proof-of-stake"),
  ...(OTHER_CHECKOUT === undefined ? [] : [measure("proof of stake, beside", "proof-of-stake", OTHER_CHECKOUT)]),
]);
report("disk of one validator for an idle day", rows);
