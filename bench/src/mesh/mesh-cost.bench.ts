/**
 * Measures what the mesh costs on real processes:
 *
 * - the memory of 100,000 counters or registers, compared with Redis, and the longest pause of a new member's event
 *   loop while it receives them;
 * - the processor time of one increment, summed over 24 members that each write ten times a second, and how long a
 *   write then takes to arrive.
 *
 * `--beside` also measures the mesh of another checkout, which must be built. `--only memory` and `--only cpu`
 * run one part, and `--quick` makes both smaller. Redis is installed on first use.
 *
 *     npm run bench -w bench -- mesh-cost [--beside DIR]
 */

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import { createRequire } from "node:module";
import path from "node:path";
import { parseArgs } from "node:util";

import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { CHECKOUTS } from "../package/installed.ts";
import { percentile } from "../report.ts";
import { Samples, setting } from "../samples.ts";
import { Controlled } from "./controlled.ts";
import type { Commands, Filling } from "./mesh-member.ts";

const { values: flags } = parseArgs({
  strict: false,
  options: { only: { type: "string" }, quick: { type: "boolean" } },
});
const KEYS = flags.quick ? 10_000 : 100_000;
const MEMBERS = flags.quick ? 6 : 24;
/** The increments of each member: first to warm the compiler up and to let the broadcast tree settle, then measured. */
const [WARM_UP, MEASURED] = flags.quick ? [10, 20] : [100, 100];
const VALUE = "x".repeat(100);
const ROUNDS = setting("ROUNDS", 3);

const modules = CHECKOUTS.map(
  ([name, checkout]) => [name, createRequire(path.join(checkout, "package.json")).resolve("quorate/mesh")] as const,
);

function startMember(module: string): Controlled<Commands> {
  return new Controlled(new URL("mesh-member.js", import.meta.url), [module]);
}

/** Returns by how many bytes the keys raise Redis's `used_memory`. */
async function redisBytes(type: Filling): Promise<number> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "redis-"));
  const socket = path.join(directory, "socket");
  const server = new Program(peerFile("redis", "env/bin/redis-server"), [
    "--port",
    "0",
    "--save",
    "",
    "--unixsocket",
    socket,
  ]);
  await until("Redis listens", () => fs.existsSync(socket));
  const cli = (args: string[], input = ""): string =>
    execFileSync(peerFile("redis", "env/bin/redis-cli"), ["-s", socket, ...args], { input, encoding: "utf8" });
  const used = (): number => Number(/used_memory:(\d+)/.exec(cli(["info", "memory"]))![1]);
  const before = used();
  const command = (i: number): string =>
    ({
      counters: `INCR key:${i}\r\n`,
      "expiring counters": `INCR key:${i}\r\nEXPIRE key:${i} 3600\r\n`,
      registers: `SET key:${i} ${VALUE}\r\n`,
    })[type];
  cli(["--pipe"], Array.from({ length: KEYS }, (_, i) => command(i)).join(""));
  const bytes = used() - before;
  await server.killed();
  fs.rmSync(directory, { recursive: true });
  return bytes;
}

/** Fills a mesh of two members and adds a third. Returns the growth of the member that grew most, with its buffers. */
async function meshMemory(module: string, type: Filling): Promise<{ bytes: number; pauseMs: number }> {
  const [writer, reader, late] = [startMember(module), startMember(module), startMember(module)];
  const { address } = await writer.call("join", []);
  await reader.call("join", [address]);
  const measure = (): Promise<number[]> => Promise.all([writer, reader].map((member) => member.call("usedBytes")));
  const before = await measure();
  await writer.call("fill", type, KEYS, VALUE);
  const bytes = Math.max(...(await measure()).map((after, at) => after - before[at]!));
  const { pauseMs } = await late.call("join", [address]);
  for (const member of [writer, reader, late]) member.stop();
  return { bytes, pauseMs };
}

async function incrementCost(module: string): Promise<{ cpuMs: number; latenciesMs: Float64Array }> {
  const members = Array.from({ length: MEMBERS }, () => startMember(module));
  const all = <T>(call: (member: Controlled<Commands>) => Promise<T>): Promise<T[]> => Promise.all(members.map(call));
  const { address } = await members[0]!.call("join", []);
  await Promise.all(members.slice(1).map((member) => member.call("join", [address])));
  await until("all have joined", async () =>
    (await all((member) => member.call("members"))).every((n) => n === MEMBERS),
  );
  await all((member) => member.call("write", WARM_UP));
  const usedMs = await all((member) => member.call("write", MEASURED));
  // Latency is measured afterwards under the same load, so that its listeners add nothing to the processor time.
  await all((member) => member.call("listen"));
  await Promise.all([all((member) => member.call("write", 30)), members[MEMBERS >> 1]!.call("stamp", 8)]);
  const total = MEMBERS * (WARM_UP + MEASURED + 30);
  await until("all have counted", async () => (await all((member) => member.call("hits"))).every((n) => n === total));
  const latenciesMs = Float64Array.from((await all((member) => member.call("latencies"))).flat());
  for (const member of members) member.stop();
  return { cpuMs: usedMs.reduce((sum, ms) => sum + ms) / (MEMBERS * MEASURED), latenciesMs };
}

const samples = new Samples();

async function compareMemory(type: Filling): Promise<void> {
  const keys = `${KEYS.toLocaleString("en")} ${type}`;
  for (const [name, module] of modules) {
    const { bytes, pauseMs } = await meshMemory(module, type);
    samples.add(name, `memory for ${keys}`, bytes / 1e6, "MB");
    samples.addDetail(name, `longest pause of a new member, ${keys}`, pauseMs, "ms");
  }
  samples.add("Redis", `memory for ${keys}`, (await redisBytes(type)) / 1e6, "MB");
}

async function compareIncrements(): Promise<void> {
  for (const [name, module] of modules) {
    const { cpuMs, latenciesMs } = await incrementCost(module);
    samples.addDetail(name, `CPU time of an increment, ${MEMBERS} members`, cpuMs, "ms");
    samples.addDetail(name, "median delay of a write", percentile(latenciesMs, 0.5), "ms");
    samples.addDetail(name, "p99 delay of a write", percentile(latenciesMs, 0.99), "ms");
  }
}

installPeer("redis");
for (let round = 0; round < ROUNDS; round++) {
  if (flags.only !== "cpu") {
    for (const type of ["counters", "expiring counters", "registers"] as const) await compareMemory(type);
  }
  if (flags.only !== "memory") await compareIncrements();
}
samples.print("The cost of shared data in the mesh");
