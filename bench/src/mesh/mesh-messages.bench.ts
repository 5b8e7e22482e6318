/**
 * Measures the processor time and the delay of a delivered message, in the mesh and with Redis.
 *
 * All members or clients run in this process, over real connections, and every one subscribes and publishes messages of
 * 100 bytes at a steady rate. Redis's cost includes its server and its `ioredis` clients, without TLS. The delays
 * leave out what a member delivers to itself, because the mesh needs no network for that. Each figure is the
 * median of five rounds, in which the two take turns. `--rates 5,200` chooses how many messages each member publishes in a
 * second, `--members 3,12` the sizes, and `--quick` runs one short round.
 *
 *     npm run bench -w bench -- mesh-messages
 */

import { createRequire } from "node:module";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";

import { ownAddress } from "@quorate/testkit/addresses";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { percentile } from "../report.ts";
import { OURS, Samples, setting } from "../samples.ts";
import { closeAll, cpuMsOf, meshOf } from "./local-mesh.ts";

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
const PADDING = "x".repeat(56);

interface Message {
  readonly sentMs: number;
  /** The index of the publisher. */
  readonly from: number;
}

interface Bus {
  readonly publishers: readonly ((message: Message) => void)[];
  /** The processor time in ms that a server outside this process has used so far. */
  serverMs(): Promise<number>;
  close(): Promise<unknown>;
}

/** The part of `ioredis` that this benchmark uses. */
interface RedisClient {
  publish(channel: string, message: string): Promise<unknown>;
  subscribe(channel: string): Promise<unknown>;
  on(event: "message", listener: (channel: string, message: string) => void): void;
  info(section: string): Promise<string>;
  quit(): Promise<unknown>;
}

let delaysMs: number[] = [];
let delivered = 0;

function onMessage(to: number, { from, sentMs }: Message): void {
  delivered++;
  if (to !== from) delaysMs.push(performance.now() - sentMs);
}

async function meshBus(size: number): Promise<Bus> {
  const members = await meshOf(size);
  // The cast is safe because only the publishers below use this topic.
  for (const [at, mesh] of members.entries()) mesh.subscribe("news", (message) => onMessage(at, message as Message));
  const publishers = members.map((mesh) => (message: Message) => mesh.publish("news", message));
  return { publishers, serverMs: () => Promise.resolve(0), close: () => closeAll(members) };
}

async function redisBus(size: number): Promise<Bus> {
  const host = ownAddress();
  const server = new Program(peerFile("redis", "env/bin/redis-server"), ["--bind", host, "--save", ""]);
  await server.prints(/Ready to accept/);
  const Redis = createRequire(`${peerFile("redis-adapter", "node_modules")}/`)("ioredis") as new (
    options: object,
  ) => RedisClient;
  const clients = Array.from({ length: 2 * size }, () => new Redis({ host }));
  for (const [at, client] of clients.slice(size).entries()) {
    client.on("message", (_channel, text) => onMessage(at, JSON.parse(text) as Message));
    await client.subscribe("news");
  }
  return {
    publishers: clients
      .slice(0, size)
      .map((client) => (message) => void client.publish("news", JSON.stringify(message))),
    async serverMs() {
      const times = (await clients[0]!.info("cpu")).matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm);
      return [...times].reduce((sum, [, seconds]) => sum + 1000 * Number(seconds), 0);
    },
    close: () => Promise.all(clients.map((client) => client.quit())).then(() => server.killed()),
  };
}

/** Publishes for one round, and waits for every delivery. The members publish in turn, so that they are evenly spread. */
async function round(bus: Bus, rate: number): Promise<{ us: number; medianMs: number; p99Ms: number }> {
  const { publishers } = bus;
  const total = Math.ceil((ROUND_MS / 1000) * rate) * publishers.length;
  [delaysMs, delivered] = [[], 0];
  const serverMs = await bus.serverMs();
  const ownMs = await cpuMsOf(async () => {
    const startMs = performance.now();
    for (let i = 0; i < total; i++) {
      const waitMs = startMs + (i * ROUND_MS) / total - performance.now();
      if (waitMs > 0) await setTimeout(waitMs);
      const message = { sentMs: performance.now(), from: i % publishers.length, padding: PADDING };
      publishers[message.from]!(message);
    }
    await until("all messages are delivered", () => delivered === total * publishers.length);
  });
  const us = (1000 * (ownMs + (await bus.serverMs()) - serverMs)) / delivered;
  const sorted = Float64Array.from(delaysMs);
  return { us, medianMs: percentile(sorted, 0.5), p99Ms: percentile(sorted, 0.99) };
}

for (const peer of ["redis", "redis-adapter"]) installPeer(peer);
const samples = new Samples();
for (const size of SIZES) {
  const buses = Object.entries({ [OURS]: await meshBus(size), Redis: await redisBus(size) });
  // These rounds warm the compiler up.
  for (const [, bus] of buses) for (let i = 0; i < 3; i++) await round(bus, 200);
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
  for (const [, bus] of buses) await bus.close();
}
samples.print("One delivered message");
