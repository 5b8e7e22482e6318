/**
 * One instance of an application that publishes and subscribes, with the mesh or with Redis. `mesh-messages.bench.ts`
 * controls it.
 */

import { createRequire } from "node:module";
import { setTimeout } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import type { Mesh } from "quorate/mesh";

import { serveCalls } from "./controlled.ts";
import { cpuMsOf, joinedAt } from "./local-mesh.ts";

export interface Round {
  /** This member's number. */
  readonly index: number;
  /** When to publish the first of `count` messages, by {@link Commands.nowMs}. */
  readonly firstMs: number;
  readonly intervalMs: number;
  readonly count: number;
  /** The round ends when this many messages have arrived, including this member's own. */
  readonly expected: number;
  /** The delays are those of the messages from other members whose numbers are below this one. */
  readonly timed: number;
}

export interface Commands {
  /** Returns the member's address. */
  joinMesh(seeds: string[]): Promise<string>;
  members(): number;
  connectToRedis(host: string): Promise<void>;
  /** Returns the processor time that the Redis server has used so far, or 0 in a mesh. */
  serverMs(): Promise<number>;
  /** Reads a clock that all processes of this machine share. */
  nowMs(): number;
  run(round: Round): Promise<{ cpuMs: number; delaysMs: number[] }>;
}

interface Message {
  readonly sentMs: number;
  readonly from: number;
  readonly padding: string;
}

/** The part of `ioredis` that this benchmark uses. */
interface RedisClient {
  publish(channel: string, message: string): Promise<unknown>;
  subscribe(channel: string): Promise<unknown>;
  on(event: "message", listener: (channel: string, message: string) => void): void;
  info(section: string): Promise<string>;
}

const PADDING = "x".repeat(50);

let mesh: Mesh | undefined;
let redis: RedisClient | undefined;
/** The messages of this round. Some may arrive before a member with a low priority has heard that it has begun. */
let arrivals: { readonly from: number; readonly delayMs: number }[] = [];
let onArrival = (): void => {};

function nowMs(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return 1e3 * seconds + nanoseconds / 1e6;
}

function onMessage({ from, sentMs }: Message): void {
  arrivals.push({ from, delayMs: nowMs() - sentMs });
  onArrival();
}

function publish(message: Message): void {
  if (mesh === undefined) void redis!.publish("news", JSON.stringify(message));
  else mesh.publish("news", message);
}

serveCalls<Commands>({
  async joinMesh(seeds) {
    mesh = await joinedAt(seeds);
    mesh.subscribe("news", onMessage);
    return mesh.address;
  },
  members: () => mesh!.members.length,
  async connectToRedis(host) {
    const Redis = createRequire(`${peerFile("redis-adapter", "node_modules")}/`)("ioredis") as new (
      options: object,
    ) => RedisClient;
    redis = new Redis({ host });
    const subscriber = new Redis({ host });
    subscriber.on("message", (_channel, text) => onMessage(JSON.parse(text) as Message));
    await subscriber.subscribe("news");
  },
  async serverMs() {
    const times = ((await redis?.info("cpu")) ?? "").matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm);
    return [...times].reduce((sum, [, seconds]) => sum + 1000 * Number(seconds), 0);
  },
  nowMs,
  async run({ index, firstMs, intervalMs, count, expected, timed }) {
    const cpuMs = await cpuMsOf(async () => {
      const isComplete = new Promise<void>((resolve) => {
        onArrival = () => void (arrivals.length === expected && resolve());
      });
      for (let i = 0; i < count; i++) {
        const waitMs = firstMs + i * intervalMs - nowMs();
        if (waitMs > 0) await setTimeout(waitMs);
        publish({ sentMs: nowMs(), from: index, padding: PADDING });
      }
      await isComplete;
    });
    const delaysMs = arrivals.filter(({ from }) => from < timed && from !== index).map(({ delayMs }) => delayMs);
    arrivals = [];
    return { cpuMs, delaysMs };
  },
});
