/**
 * Runs one test on real nodes and in the simulator. For one minute, three clients take turns under a lock on three
 * nodes, and the leader crashes halfway.
 *
 *     npm run bench -w bench -- simulate
 *
 * `QUORATE_BENCH_SECONDS` shortens the minute.
 */

import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";

import { type Quorate, QuorateError } from "quorate";
import { Cluster, simulate } from "quorate/testing";

import { BASELINE, OURS, Samples, setting } from "../samples.ts";

/** The controls that the real and the simulated cluster have in common. */
interface AnyCluster {
  connect(): Quorate;
  leader(): Promise<string>;
  crash(name: string): unknown;
}

const DURATION_MS = 1000 * setting("SECONDS", 60);
const ROUNDS = setting("ROUNDS", 3);
const WARM_SEEDS = 20;

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Each client issues about two invoices a second. Returns the number of invoices. */
async function invoices(
  cluster: AnyCluster,
  threeTimes: (client: () => Promise<void>) => Promise<unknown>,
): Promise<number> {
  const issued: number[] = [];
  const end = Date.now() + DURATION_MS;
  const clients = threeTimes(async () => {
    const q = cluster.connect();
    while (Date.now() < end) {
      try {
        await q.lock("invoices", async (lock) => {
          const number = Number((await q.get("last-invoice")) ?? 0) + 1;
          await lock.put("last-invoice", String(number));
          issued.push(number);
        });
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
      }
      await sleep(500);
    }
  });
  await sleep(DURATION_MS / 2);
  await cluster.crash(await cluster.leader());
  const before = issued.length;
  await clients;
  assert.ok(issued.length > before, "invoices are issued after the crash");
  assert.equal(new Set(issued).size, issued.length);
  return issued.length;
}

async function onRealNodes(): Promise<number> {
  const cluster = await Cluster.start({ nodes: 3 });
  try {
    return await invoices(cluster, (client) => Promise.all([client(), client(), client()]));
  } finally {
    await cluster.close();
  }
}

async function simulated(seeds: number): Promise<number> {
  let count = 0;
  await simulate({ seeds, faults: [] }, async ({ cluster, hosts }) => {
    count = await invoices(cluster, (client) => hosts(3, client));
  });
  return count;
}

interface Measured {
  readonly count: number;
  readonly seconds: number;
}

async function measure(run: () => Promise<number>, runs: number): Promise<Measured> {
  const begin = performance.now();
  const count = await run();
  return { count, seconds: (performance.now() - begin) / 1000 / runs };
}

if (process.argv.includes("--round")) {
  const cold = await measure(() => simulated(1), 1);
  const warm = await measure(() => simulated(WARM_SEEDS), WARM_SEEDS);
  process.send!([cold, warm, await measure(onRealNodes, 1)]);
} else {
  const samples = new Samples();
  for (let round = 0; round < ROUNDS; round++) {
    // Each round has a new process, because only a process's first seed pays for loading and compiling the code.
    const child = fork(new URL(import.meta.url), ["--round"]);
    const [cold, warm, real]: [Measured, Measured, Measured] = (await once(child, "message"))[0];
    for (const [seed, { seconds }] of Object.entries({ "first seed of a process": cold, "each later seed": warm })) {
      samples.add(OURS, `time of the test, ${seed}`, seconds, "s");
      samples.add(BASELINE, `time of the test, ${seed}`, real.seconds, "s");
    }
    samples.addDetail(OURS, "invoices in the test's own time", (1000 * warm.count) / DURATION_MS, "/s");
    samples.addDetail(BASELINE, "invoices in the test's own time", (1000 * real.count) / DURATION_MS, "/s");
  }
  samples.print(`${DURATION_MS / 1000} s with three nodes, three clients and a leader's crash`);
}
