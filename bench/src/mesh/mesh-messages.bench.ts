/**
 * Measures the processor time and the delay of a delivered message, in the mesh and with Redis.
 *
 * Each member, and each pair of `ioredis` clients, is a process of its own, as the instances of an application are.
 * Every one subscribes, and publishes messages of 100 bytes at a steady rate. Redis runs without TLS.
 *
 * A dozen busy processes need more cores than a small machine has, and a delay would then show the queue for a core. So
 * only two of them are measured, and the others run at the lowest priority and supply the load. The delay is that of
 * the messages between those two. The processor time is theirs, plus their share of the Redis server's, for each
 * message that they receive.
 *
 * Each figure is the median of five rounds, in which the two systems take turns. `--rates 5,200` chooses how many
 * messages each member publishes in a second, `--members 3,12` the sizes, and `--quick` runs one short round.
 *
 *     npm run bench -w bench -- mesh-messages
 */

import os from "node:os";
import { parseArgs } from "node:util";

import { ownAddress } from "@quorate/testkit/addresses";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { percentile } from "../report.ts";
import { OURS, Samples, setting } from "../samples.ts";
import type { Commands } from "./bus-member.ts";
import { Controlled } from "./controlled.ts";

const { values: flags } = parseArgs({
  strict: false,
  options: { members: { type: "string" }, rates: { type: "string" }, quick: { type: "boolean" } },
});
const RATES = String(flags.rates ?? (flags.quick ? "200" : "5,40,200,500"))
  .split(",")
  .map(Number);
const SIZES = String(flags.members ?? "3,12")
  .split(",")
  .map(Number);
const [ROUNDS, ROUND_MS] = flags.quick ? [1, 300] : [setting("ROUNDS", 5), setting("MS", 1000)];
/** The number of members that keep their priority, and are measured. */
const MEASURED = 2;
/** The members begin a round this long after they are told to, so that all have heard of it by then. */
const NOTICE_MS = 50;

interface Bus {
  readonly members: readonly Controlled<Commands>[];
  readonly server?: Program;
}

function startMembers(size: number): Controlled<Commands>[] {
  return Array.from({ length: size }, () => new Controlled<Commands>(new URL("bus-member.js", import.meta.url)));
}

async function meshBus(size: number): Promise<Bus> {
  const [members, seeds] = [startMembers(size), [] as string[]];
  for (const member of members) seeds.push(await member.call("joinMesh", seeds.slice(0, 3)));
  for (const member of members) await until("all know each other", async () => (await member.call("members")) === size);
  return { members };
}

async function redisBus(size: number): Promise<Bus> {
  const host = ownAddress();
  const server = new Program(peerFile("redis", "env/bin/redis-server"), ["--bind", host, "--save", ""]);
  await server.prints(/Ready to accept/);
  const members = startMembers(size);
  await Promise.all(members.map((member) => member.call("connectToRedis", host)));
  return { members, server };
}

/**
 * Publishes for one round, and waits for every delivery. The members publish in turn, so that they are evenly spread.
 */
async function round({ members }: Bus, rate: number): Promise<{ us: number; medianMs: number; p99Ms: number }> {
  const [size, count, intervalMs] = [members.length, Math.ceil((ROUND_MS / 1000) * rate), 1000 / rate];
  const serverMs = await members[0]!.call("serverMs");
  const startMs = (await members[0]!.call("nowMs")) + NOTICE_MS;
  const results = await Promise.all(
    members.map((member, index) => {
      const firstMs = startMs + (index * intervalMs) / size;
      return member.call("run", { index, firstMs, intervalMs, count, expected: size * count, timed: MEASURED });
    }),
  );
  const measured = results.slice(0, MEASURED);
  const shareMs = ((await members[0]!.call("serverMs")) - serverMs) * (MEASURED / size);
  const us = (1000 * measured.reduce((sum, { cpuMs }) => sum + cpuMs, shareMs)) / (MEASURED * size * count);
  const delaysMs = Float64Array.from(measured.flatMap((result) => result.delaysMs));
  return { us, medianMs: percentile(delaysMs, 0.5), p99Ms: percentile(delaysMs, 0.99) };
}

for (const peer of ["redis", "redis-adapter"]) installPeer(peer);
const samples = new Samples();
for (const size of SIZES) {
  const buses = Object.entries({ [OURS]: await meshBus(size), Redis: await redisBus(size) });
  for (const [, bus] of buses) {
    // These rounds warm the compiler up.
    for (let i = 0; i < 6; i++) await round(bus, 500);
    for (const { pid } of bus.members.slice(MEASURED)) os.setPriority(pid, os.constants.priority.PRIORITY_LOW);
  }
  for (const rate of RATES) {
    const load = `${size} members that each publish ${rate} /s`;
    for (let i = 0; i < ROUNDS; i++) {
      for (const [name, bus] of buses) {
        const { us, medianMs, p99Ms } = await round(bus, rate);
        samples.add(name, `CPU time per message, ${load}`, us, "µs");
        samples.add(name, `median delay, ${load}`, medianMs, "ms");
        samples.addDetail(name, `p99 delay, ${load}`, p99Ms, "ms");
      }
    }
  }
  for (const [, { members, server }] of buses) {
    for (const member of members) member.stop();
    await server?.killed();
  }
}
samples.print("One delivered message");
