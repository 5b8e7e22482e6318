/**
 * Measures how the cost of a real member grows with the mesh: its sockets and its processor time at rest, and the
 * processor time that all members together spend on a join and on a write.
 *
 * All members run in this process, and talk over TLS on the loopback interface. Each has written and published before,
 * as in an application. `--sizes 12,25` chooses the sizes, and `--quick` takes two small ones and rests only briefly.
 *
 *     npm run bench -w bench -- mesh-scale
 */

import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";

import { until } from "@quorate/testkit/wait";
import type { Mesh } from "quorate/mesh";

import { percentile, report } from "../report.ts";
import { closeAll, cpuMsOf, joined, meshOf } from "./local-mesh.ts";

const { values: flags } = parseArgs({
  strict: false,
  options: { sizes: { type: "string" }, quick: { type: "boolean" } },
});
const SIZES = String(flags.sizes ?? (flags.quick ? "3,18" : "12,25,100,250"))
  .split(",")
  .map(Number);
/** The rest outlasts the 30 s after which a member closes the connections that it has needed only for joining. */
const [REST_MS, IDLE_MS] = flags.quick ? [500, 500] : [45_000, 30_000];
/** The time after a join in which its news spreads, and whose processor time counts towards it. */
const SPREAD_MS = flags.quick ? 200 : 5000;
const [JOINS, WRITES] = flags.quick ? [1, 3] : [3, 50];

const socketCount = (): number => process.getActiveResourcesInfo().filter((type) => type === "TCPSocketWrap").length;

/** Returns the processor time of `work` in ms, without what the members would have used at rest meanwhile. */
async function extraMs(idleMsPerMs: number, work: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  return (await cpuMsOf(work)) - idleMsPerMs * (performance.now() - startMs);
}

async function measure(size: number) {
  const members = await meshOf(size);
  for (const mesh of members) {
    mesh.counter("starts").increment();
    mesh.publish("news", "started");
  }
  await setTimeout(REST_MS);
  const sockets = socketCount() / size;
  const idleMsPerMs = (await cpuMsOf(() => setTimeout(IDLE_MS))) / IDLE_MS;

  const delaysMs: number[] = [];
  const writeMs = await extraMs(idleMsPerMs, async () => {
    for (let i = 0; i < WRITES; i++) {
      delaysMs.push(await timeOfWrite(members, i));
      await setTimeout(50);
    }
  });

  /** Returns the cost of one join through these seeds. */
  const joinMs = async (seeds: readonly Mesh[]): Promise<number> => {
    const usedMs = await extraMs(idleMsPerMs, async () => {
      for (let i = 0; i < JOINS; i++) {
        members.push(await joined(seeds));
        await setTimeout(SPREAD_MS);
      }
    });
    return Math.round(usedMs / JOINS);
  };
  const [fewMs, allMs] = [await joinMs(members.slice(0, 3)), await joinMs(members.slice(0, size))];
  await until("all know each other", () => members.every((mesh) => mesh.members.length === members.length), 120_000);
  await closeAll(members);
  return { size, sockets, idleMs: (1000 * idleMsPerMs) / size, writeMs: writeMs / WRITES, delaysMs, fewMs, allMs };
}

/** Writes on one member, and returns the time until all have the write. */
async function timeOfWrite(members: readonly Mesh[], number: number): Promise<number> {
  const startMs = performance.now();
  const arrivals = members.map((mesh) => new Promise((resolve) => mesh.once("change", resolve)));
  members[number % members.length]!.register("price").set(number);
  await Promise.all(arrivals);
  return performance.now() - startMs;
}

const results = [];
for (const size of SIZES) results.push(await measure(size));
const baseMs = results[0]!.idleMs;
report(
  "The cost of a member",
  results.map(({ size, sockets, idleMs, writeMs, delaysMs, fewMs, allMs }) => ({
    members: size,
    sockets: Math.round(sockets),
    "at rest, ms/s": idleMs.toFixed(2),
    ratio: (idleMs / baseMs).toFixed(2),
    "write, µs per member": Math.round((1000 * writeMs) / size),
    "until all have it, ms": percentile(Float64Array.from(delaysMs), 0.5).toFixed(1),
    "join by 3 seeds, ms": fewMs,
    "join by all, ms": allMs,
  })),
);
