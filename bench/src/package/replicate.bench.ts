/**
 * Measures `replicate` on three processes with synced writes. Needs Linux.
 *
 * - `callers`: the throughput of three callers on three instances and on a follower, beside their throughput on the
 *   leader.
 * - `queue`: the time for `push` and `shift` on 10,000 items, beside the time on 10 items.
 * - `scan`: the time for `findIndex` over 100,000 objects, beside the time on a plain array.
 * - `pause`: the longest time for which any instance's event loop is blocked, while two instances write checkpoints and
 *   the third restarts and receives a snapshot. The state is 100 MB in a million records (`QUORATE_BENCH_MB` sets
 *   another size), beside a state of 5 MB.
 * - `migration`: the time for which commands wait while a restarted instance migrates such a state.
 *
 *     npm run bench -w bench -- replicate [--only callers|queue|scan|pause|migration] [--quick] [--beside CHECKOUT]
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";

import { BASELINE, OURS, Samples, setting } from "../samples.ts";
import { CHECKOUTS } from "./installed.ts";
import type { Command, Order } from "./replicate-instance.ts";

const NAMES = ["n1", "n2", "n3"] as const;
const IS_QUICK = process.argv.includes("--quick");
const ROUND_MS = setting("MS", IS_QUICK ? 200 : 700);
const ROUNDS = setting("ROUNDS", IS_QUICK ? 1 : 3);
const SMALL_MB = 5;
const LARGE_MB = setting("MB", IS_QUICK ? 10 : 100);
const COUNT: Command = { type: "count" };

class Instances {
  private readonly checkout: string;
  private readonly directory = mkdtempSync(path.join(os.tmpdir(), "quorate-bench-"));
  private readonly cluster = Object.fromEntries(NAMES.map((name) => [name, `${ownAddress()}:7501`]));
  private readonly processes = new Map<string, ChildProcess>();

  constructor(checkout: string) {
    this.checkout = checkout;
  }

  /** Starts an instance, and resolves when it has executed a command. */
  async start(name: string, version: number = 1): Promise<void> {
    const program = fileURLToPath(new URL("replicate-instance.js", import.meta.url));
    const dataDir = path.join(this.directory, name);
    const child = fork(program, [this.checkout, name, dataDir, JSON.stringify(this.cluster), String(version)]);
    this.processes.set(name, child);
    child.on("exit", (status) => child.killed || child.emit("error", new Error(`${name} has ended with ${status}`)));
    await once(child, "message");
    await this.ask(name, { type: "execute", command: COUNT });
  }

  async ask(name: string, order: Order): Promise<number> {
    const child = this.processes.get(name)!;
    child.send(order);
    return ((await once(child, "message")) as [number])[0];
  }

  /** Returns the instances' names, with the leader first. */
  async byRole(): Promise<readonly string[]> {
    const leads = await Promise.all(NAMES.map((name) => this.ask(name, { type: "leads" })));
    return NAMES.toSorted((a, b) => leads[NAMES.indexOf(b)]! - leads[NAMES.indexOf(a)]!);
  }

  /** Commands per second with this number of callers on each of these instances. */
  async rate(names: readonly string[], callers: number, command: Command, ms = ROUND_MS): Promise<number> {
    const beganMs = performance.now();
    const counts = await Promise.all(names.map((name) => this.ask(name, { type: "repeat", command, callers, ms })));
    return (1000 * counts.reduce((sum, count) => sum + count)) / (performance.now() - beganMs);
  }

  async kill(name: string): Promise<void> {
    const child = this.processes.get(name)!;
    if (child.kill("SIGKILL")) await once(child, "exit");
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.processes.keys(), (name) => this.kill(name)));
    rmSync(this.directory, { recursive: true });
  }
}

async function withInstances<T>(checkout: string, use: (instances: Instances) => Promise<T>): Promise<T> {
  const instances = new Instances(checkout);
  try {
    await Promise.all(NAMES.map((name) => instances.start(name)));
    return await use(instances);
  } finally {
    await instances.stop();
  }
}

async function measureCallers(instances: Instances, samples: Samples): Promise<void> {
  // Warm up first, because the JIT compiler needs a few thousand commands.
  await instances.rate(NAMES, 1, COUNT, 20 * ROUND_MS);
  const [leader = "", follower = ""] = await instances.byRole();
  for (let round = 0; round < ROUNDS; round++) {
    const onLeader = await instances.rate([leader], 3, COUNT);
    for (const [where, names] of Object.entries({ "a follower": [follower], "three instances": NAMES })) {
      const what = `commands, 3 callers on ${where} instead of the leader`;
      samples.add(OURS, what, await instances.rate(names, 3 / names.length, COUNT), "/s");
      samples.add(BASELINE, what, onLeader, "/s");
    }
  }
}

async function measureQueue(instances: Instances, samples: Samples): Promise<void> {
  const [leader = ""] = await instances.byRole();
  const commandMs = async (length: number): Promise<number> => {
    await instances.ask(leader, { type: "execute", command: { type: "queue", length } });
    return 1000 / (await instances.rate([leader], 1, { type: "rotate" }));
  };
  await commandMs(10);
  const what = "`push` and `shift`, 10,000 items instead of 10";
  for (let round = 0; round < ROUNDS; round++) {
    samples.add(OURS, what, await commandMs(10_000), "ms");
    samples.add(BASELINE, what, await commandMs(10), "ms");
  }
}

async function measureScan(instances: Instances, samples: Samples): Promise<void> {
  const [leader = ""] = await instances.byRole();
  await instances.ask(leader, { type: "execute", command: { type: "queue", length: 100_000 } });
  const what = "`findIndex` over 100,000 objects, instead of a plain array";
  for (let round = 0; round < 5 * ROUNDS; round++) {
    samples.add(OURS, what, await instances.ask(leader, { type: "scan", isPlain: false }), "ms");
    samples.add(BASELINE, what, await instances.ask(leader, { type: "scan", isPlain: true }), "ms");
  }
}

async function fill(instances: Instances, leader: string, megabytes: number): Promise<void> {
  for (let part = 0; part < megabytes * 10; part++) {
    await instances.ask(leader, { type: "execute", command: { type: "fill", part, records: 1000 } });
  }
}

async function measurePause(instances: Instances, samples: Samples, system: string, megabytes: number): Promise<void> {
  const longestMs = async (by: "processor" | "clock"): Promise<number> =>
    Math.max(...(await Promise.all(NAMES.map((name) => instances.ask(name, { type: "pause", by })))));
  const [leader = "", , last = ""] = await instances.byRole();
  await fill(instances, leader, megabytes);
  // Asking for the longest pause also starts the next measurement.
  samples.addDetail(system, "longest pause while the state grows, CPU time", await longestMs("processor"), "ms");
  await longestMs("clock");
  await instances.kill(last);
  // Write enough to force a checkpoint, which deletes the earlier log. A checkpoint is due once the log has grown by
  // the size of the state.
  for (let part = 0; part < megabytes * 10; part++) {
    await instances.ask(leader, { type: "execute", command: { type: "scribble", bytes: 250_000 } });
  }
  await instances.start(last);
  const what = `longest pause, a state of ${LARGE_MB} MB instead of ${SMALL_MB} MB`;
  samples.addDetail(system, `${what}, CPU time`, await longestMs("processor"), "ms");
  samples.add(system, what, await longestMs("clock"), "ms");
}

async function measureMigration(
  instances: Instances,
  samples: Samples,
  system: string,
  megabytes: number,
): Promise<void> {
  const [leader = "", other = "", last = ""] = await instances.byRole();
  await fill(instances, leader, megabytes);
  await instances.kill(last);
  await instances.ask(other, { type: "pause", by: "processor" });
  await instances.start(last, 2);
  const what = `commands wait for a migration, ${LARGE_MB} MB instead of ${SMALL_MB} MB`;
  samples.add(system, what, await instances.ask(last, { type: "sinceMigration" }), "ms");
  await instances.ask(other, { type: "leads" });
  const pauseMs = await instances.ask(other, { type: "pause", by: "processor" });
  samples.addDetail(system, "longest pause of another instance in a migration, CPU time", pauseMs, "ms");
}

const isWanted = (part: string): boolean => !process.argv.includes("--only") || process.argv.includes(part);
for (const [name, checkout] of CHECKOUTS) {
  const samples = new Samples();
  if (isWanted("callers")) await withInstances(checkout, (instances) => measureCallers(instances, samples));
  if (isWanted("queue")) await withInstances(checkout, (instances) => measureQueue(instances, samples));
  if (isWanted("scan")) await withInstances(checkout, (instances) => measureScan(instances, samples));
  for (const [part, measure] of Object.entries({ pause: measurePause, migration: measureMigration })) {
    for (let round = 0; isWanted(part) && round < ROUNDS; round++) {
      await withInstances(checkout, (instances) => measure(instances, samples, OURS, LARGE_MB));
      await withInstances(checkout, (instances) => measure(instances, samples, BASELINE, SMALL_MB));
    }
  }
  samples.print(`replicate on three processes (${name})`);
}
