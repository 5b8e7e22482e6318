/**
 * Compares every product with what its users would use instead, by running other benchmarks. It first installs the
 * systems to compare with, and then takes about two hours on two cores. The rows with a network need root.
 *
 *     npm run bench -w bench -- summary [--write] [--only locks,etcd]
 *
 * `--write` also updates README.md, bench/README.md and the plot after each product. It refuses to do so while the
 * machine has other work, or if a `QUORATE_BENCH_*` variable has changed the rounds. The results are kept in
 * bench/summary.json, so `--only` can repeat some products and leave the others as they are.
 *
 * The products are locks, postgres-locks, postgres-jobs, postgres-schedules, client, etcd, key-value, round-trips,
 * large-state, etcd-lists, zookeeper, fleet, serf, chubby, raft, postgres-documents, documents, transactions, mesh,
 * crdts, browser, ethereum, simulate, simulated-nodes, pgbouncer, contention, replicate and ethereum-attack.
 */

import os from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";

import { installPeer } from "@quorate/testkit/peers/installed";

import { PRODUCTS } from "./products.ts";
import { publish } from "./publish.ts";
import { measure } from "./results.ts";
import { tablesOf } from "./tables.ts";

/** The machine counts as idle while all its processes together use less than this share of one core. */
const IDLE_CORES = 0.2;
const SAMPLE_MS = 500;
/** Number of samples to wait for an idle machine, because the previous benchmark's servers take a moment to exit. */
const SAMPLES = 10;

const { values: flags } = parseArgs({
  strict: false,
  options: { only: { type: "string" }, write: { type: "boolean" }, json: { type: "boolean" } },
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

for (const name of names) {
  if (!Object.hasOwn(PRODUCTS, name))
    fail(`--only: there is no product ${name}, only ${Object.keys(PRODUCTS).join(", ")}`);
}
const changed = Object.keys(process.env).find((variable) => variable.startsWith("QUORATE_BENCH_"));
if (flags.write && changed !== undefined) fail(`--write publishes only full rounds, so unset ${changed}`);
for (const peer of new Set(names.flatMap((name) => PRODUCTS[name]!.needs))) installPeer(peer);
if (flags.write) await requireIdleMachine(names);
const failed: string[] = [];
for (const [i, name] of names.entries()) {
  try {
    const startMs = performance.now();
    const result = measure(name);
    console.error(`\n${PRODUCTS[name]!.name} took ${Math.round((performance.now() - startMs) / 1000)} s\n`);
    console.log(flags.json ? JSON.stringify(result) : tablesOf(result));
    if (!flags.write) continue;
    // Check again, so that a result is dropped if other work has started during its measurement.
    await requireIdleMachine([...failed, ...names.slice(i)]);
    publish(result);
  } catch (error) {
    // One failure should not waste the minutes that the other products take.
    console.error(`${name} failed: ${String(error)}`);
    failed.push(name);
  }
}
if (failed.length > 0) fail(`Some products failed. Repeat them with --only ${failed.join(",")}`);
