/**
 * Compares every product with its original, by running short forms of the other benchmarks. It takes about eight
 * minutes on two cores, and needs the peers that `npm run peers -- debian etcd hocuspocus redis redlock solidity` installs.
 *
 *     npm run bench -w bench -- summary [--write] [--only etcd,serf]
 *
 * `--write` also updates the tables in README.md and bench/README.md, and the plot. It refuses to do so while the
 * machine has other work. Each product's result is kept in bench/summary.json, so `--only` can repeat some products and
 * leave the others as they are. The products are locks, etcd, zookeeper, serf, chubby, raft, documents, transactions, mesh,
 * crdts and ethereum.
 */

import os from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";

import { report } from "../report.ts";
import { PRODUCTS } from "./products.ts";
import { publish } from "./publish.ts";
import { advantage, type Result, verdict } from "./results.ts";

/** The machine counts as idle while all its processes together use less than this share of one core. */
const IDLE_CORES = 0.2;
const SAMPLE_MS = 500;
/** Number of samples to wait for an idle machine, because the previous benchmark's servers take a moment to exit. */
const SAMPLES = 10;

const { values: flags } = parseArgs({
  strict: false,
  options: { only: { type: "string" }, write: { type: "boolean" } },
});
const names = typeof flags.only === "string" ? flags.only.split(",") : Object.keys(PRODUCTS);

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

/** Exits unless the machine is idle. The load average cannot tell, because it still counts the previous benchmark. */
async function requireIdleMachine(remaining: readonly string[]): Promise<void> {
  const busyMs = (): number => os.cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  let cores = 0;
  for (let sample = 0; sample < SAMPLES; sample++) {
    const before = busyMs();
    await pause(SAMPLE_MS);
    cores = (busyMs() - before) / SAMPLE_MS;
    if (cores < IDLE_CORES) return;
  }
  fail(
    `Other work keeps ${cores.toFixed(1)} cores busy, which would distort the results. Stop it, and continue with --write --only ${remaining.join(",")}`,
  );
}

function measure(name: string): Result {
  const { name: product, peer, measure: run } = PRODUCTS[name]!;
  const startMs = performance.now();
  const machine = `${os.availableParallelism()} cores with Node ${process.versions.node}`;
  const result = { product, comparisons: run(), peer: peer(), date: new Date().toISOString().slice(0, 10), machine };
  const rows = result.comparisons.map((each) => ({
    measurement: each.what,
    Quorate: Number(each.ours.toPrecision(3)),
    other: Number(each.theirs.toPrecision(3)),
    unit: each.unit,
    "Quorate is": verdict(advantage(each)),
  }));
  report(`${product} vs. ${result.peer} (took ${Math.round((performance.now() - startMs) / 1000)} s)`, rows);
  return result;
}

for (const name of names) {
  if (!Object.hasOwn(PRODUCTS, name))
    fail(`--only: there is no product ${name}, only ${Object.keys(PRODUCTS).join(", ")}`);
}
if (flags.write) await requireIdleMachine(names);
const failed: string[] = [];
for (const [i, name] of names.entries()) {
  try {
    const result = measure(name);
    if (!flags.write) continue;
    // Check again, so that a result is dropped if other work has started during its measurement.
    await requireIdleMachine([...failed, ...names.slice(i)]);
    publish(result);
  } catch (error) {
    // One missing peer should not waste the minutes that the other products take.
    console.error(`${name} failed: ${String(error)}`);
    failed.push(name);
  }
}
if (failed.length > 0) fail(`Some products failed. Repeat them with --only ${failed.join(",")}`);
