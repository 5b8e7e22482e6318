/**
 * Measures `replicate` on three processes with synced writes. Needs Linux.
 *
 * - `callers`: the throughput of three callers on three instances, divided by their throughput on one instance.
 * - `queue`: the time for `push` and `shift` on 10,000 items, divided by the time on 10 items.
 * - `pause`: the longest time for which any instance's event loop is blocked. The state is 100 MB in a million records
 *   (`QUORATE_BENCH_MB` sets another size). Two instances write checkpoints, while the third restarts and receives a
 *   snapshot.
 *
 *     npm run bench -w bench -- replicate [--only callers|queue|pause] [--quick] [--beside CHECKOUT]
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";

import { OTHER_CHECKOUT } from "../beside.ts";
import { report, type Row } from "../report.ts";
import type { Command, Order } from "./replicate-instance.ts";

const NAMES = ["n1", "n2", "n3"] as const;
const IS_QUICK = process.argv.includes("--quick");
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? (IS_QUICK ? 200 : 700));
const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? (IS_QUICK ? 1 : 3));
const STATE_MB = Number(process.env["QUORATE_BENCH_MB"] ?? (IS_QUICK ? 5 : 100));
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
  async start(name: string): Promise<void> {
    const program = fileURLToPath(new URL("replicate-instance.js", import.meta.url));
    const child = fork(program, [this.checkout, name, path.join(this.directory, name), JSON.stringify(this.cluster)]);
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

/**
 * Returns the median result of each measurement. The measurements take turns, so that changes in the machine's load
 * affect all equally.
 */
async function medians(...measurements: readonly (() => Promise<number>)[]): Promise<number[]> {
  const samples = measurements.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, measure] of measurements.entries()) samples[at]!.push(await measure());
  }
  return samples.map((each) => each.toSorted((a, b) => a - b)[each.length >> 1]!);
}

async function measureCallers(instances: Instances): Promise<Row> {
  // Warm up first, because the JIT compiler needs a few thousand commands.
  await instances.rate(NAMES, 1, COUNT, 4 * ROUND_MS);
  const [leader = "", follower = ""] = await instances.byRole();
  const [onLeader = 0, onFollower = 0, spread = 0] = await medians(
    () => instances.rate([leader], 3, COUNT),
    () => instances.rate([follower], 3, COUNT),
    () => instances.rate(NAMES, 1, COUNT),
  );
  return {
    "all on the leader": Math.round(onLeader),
    "all on a follower": Math.round(onFollower),
    "one on each": Math.round(spread),
    "ratio to the leader": (spread / onLeader).toFixed(2),
    "ratio to the mean instance": ((3 * spread) / (onLeader + 2 * onFollower)).toFixed(2),
  };
}

async function measureQueue(instances: Instances): Promise<Row> {
  const [leader = ""] = await instances.byRole();
  const commandMs = async (length: number): Promise<number> => {
    await instances.ask(leader, { type: "execute", command: { type: "queue", length } });
    return 1000 / (await instances.rate([leader], 1, { type: "rotate" }));
  };
  await commandMs(10);
  const [short = 0, long = 0] = await medians(
    () => commandMs(10),
    () => commandMs(10_000),
  );
  return { "10 items, ms": short.toFixed(2), "10,000 items, ms": long.toFixed(2), ratio: (long / short).toFixed(2) };
}

async function measurePause(instances: Instances): Promise<Row> {
  const longestMs = async (by: "processor" | "clock"): Promise<number> => {
    return Math.round(
      Math.max(...(await Promise.all(NAMES.map((name) => instances.ask(name, { type: "pause", by }))))),
    );
  };
  const [leader = "", , last = ""] = await instances.byRole();
  for (let part = 0; part < STATE_MB * 10; part++) {
    await instances.ask(leader, { type: "execute", command: { type: "fill", part, records: 1000 } });
  }
  const whileFilling = await longestMs("processor");
  await longestMs("clock");
  await instances.kill(last);
  // Write enough to force a checkpoint, which deletes the earlier log. A checkpoint is due once the log has grown by
  // the size of the state.
  for (let part = 0; part < STATE_MB * 10; part++) {
    await instances.ask(leader, { type: "execute", command: { type: "scribble", bytes: 250_000 } });
  }
  await instances.start(last);
  return {
    "state, MB": STATE_MB,
    "longest turn, ms": await longestMs("processor"),
    "by the clock, ms": await longestMs("clock"),
    "while it grew, ms": whileFilling,
  };
}

const PARTS = {
  callers: ["Commands per second of three callers", measureCallers],
  queue: ["Time of a command with push and shift", measureQueue],
  pause: ["The longest turn of the event loop, in processor time", measurePause],
} as const;

const only = process.argv.includes("--only") ? process.argv[process.argv.indexOf("--only") + 1] : undefined;
const checkouts = {
  this: fileURLToPath(new URL("../../..", import.meta.url)),
  ...(OTHER_CHECKOUT && { other: OTHER_CHECKOUT }),
};
for (const [part, [title, measure]] of Object.entries(PARTS)) {
  if (only !== undefined && only !== part) continue;
  const rows: Row[] = [];
  for (const [checkout, directory] of Object.entries(checkouts)) {
    const instances = new Instances(directory);
    try {
      await Promise.all(NAMES.map((name) => instances.start(name)));
      rows.push({ checkout, ...(await measure(instances)) });
    } finally {
      await instances.stop();
    }
  }
  report(title, rows);
}
