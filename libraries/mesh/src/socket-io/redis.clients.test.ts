/** Runs the same generated scenarios with our adapter and with Socket.IO's Redis adapter, and compares what happens. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { Random } from "@quorate/kernel";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import type { Namespace, Server, ServerOptions } from "socket.io";
import type { Socket } from "socket.io-client";

import { createAdapter } from "./adapter.ts";
import { connect, meshOf, serve } from "./servers.fixture.ts";

type Factory = ServerOptions["adapter"];
type Operator = ReturnType<Server["to"]>;

const load = createRequire(`${peerFile("redis-adapter", "node_modules")}/`);
const Redis = load("ioredis") as new (socket: string) => { quit(): Promise<unknown> };
const redisAdapter = load("@socket.io/redis-adapter") as { createAdapter(pub: object, sub: object): Factory };

const SERVERS = 3;
const STEPS = 120;
/** The Redis adapter keeps the process alive for this long after a broadcast, even if all clients have answered. */
const ACK_MS = 10_000;
const NAMESPACES = ["/", "/", "/team-1", "/team-2"];
const ROOMS = ["a", "b", "c#d", "é"];
const VALUES: readonly unknown[] = [
  "text",
  -1.5,
  null,
  { name: "Ada", hidden: 1, toJSON: () => ({ name: "Ada" }) },
  { n: 1, gone: undefined, describe() {} },
  [new Date(0), Number.NaN, new Map([[1, 2]])],
  { files: [Buffer.of(1, 2), Uint8Array.of(3)], name: "two" },
  "x".repeat(600_000),
];

async function redisFactories(t: TestContext): Promise<Factory[]> {
  const socket = path.join(temporaryDirectory(t), "socket");
  const flags = ["--port", "0", "--save", "", "--unixsocket", socket];
  const redis = new Program(peerFile("redis", "env/bin/redis-server"), flags);
  atEnd(t, () => redis.killed());
  await until("Redis listens", () => fs.existsSync(socket));
  return Array.from({ length: SERVERS }, () => {
    const clients = [new Redis(socket), new Redis(socket)] as const;
    atEnd(t, () => Promise.all(clients.map((client) => client.quit())));
    return redisAdapter.createAdapter(...clients);
  });
}

function untilCounted({ adapter }: Namespace, servers: number): Promise<unknown> {
  return until("all servers are counted", async () => (await adapter.serverCount()) === servers);
}

/** One run of a scenario. Its log has the result of every call, and the events that each client has received. */
class Scenario {
  readonly log: unknown[] = [];
  private readonly clients: { readonly socket: Socket; readonly events: unknown[] }[] = [];
  private readonly t: TestContext;
  private readonly servers: readonly Server[];
  private readonly random: Random;
  private readonly isRedis: boolean;

  constructor(t: TestContext, servers: readonly Server[], seed: number, isRedis: boolean) {
    this.isRedis = isRedis;
    this.t = t;
    this.servers = servers;
    this.random = new Random(seed);
    for (const server of servers) server.of(/^\/team-\d$/);
  }

  async run(): Promise<unknown[]> {
    for (let step = 0; step < STEPS; step++) {
      const [server, name] = [this.pick(this.servers), this.pick(NAMESPACES)];
      if (step < 5 || this.random.chance(1, 6)) await this.addClient(server, name);
      else await this.call(server, name);
    }
    return [...this.log, ...this.clients.map(({ socket, events }) => [socket.connected, events])];
  }

  private async addClient(server: Server, name: string): Promise<void> {
    const [number, events] = [this.clients.length, [] as unknown[]];
    const socket = await connect(this.t, server, name, { number });
    socket.on("e", (...values) => events.push(values));
    socket.on("ask", (value, answer) => answer([number, typeof value === "string" ? value.length : value]));
    const own = server.of(name).sockets.get(socket.id!)!;
    own.data = { number, since: new Date(0) };
    await own.join([`client ${number}`, this.pick(ROOMS)]);
    this.clients.push({ socket, events });
  }

  private async call(server: Server, name: string): Promise<void> {
    const namespace = server.of(name);
    const serving = this.servers.filter((each) => each._nsps.has(name));
    // The Redis adapter subscribes to a new namespace on another connection than the one on which it counts the
    // servers.
    if (this.isRedis) await untilCounted(namespace, serving.length);
    const [kind, value, room] = [this.random.below(10), this.pick(VALUES), this.pick(ROOMS)];
    const operator = this.select(namespace.to([]));
    // The Redis adapter cannot complete a local broadcast with acknowledgements, so only the other calls are local.
    const maybeLocal = this.random.chance(1, 5) ? operator.local : operator;
    if (kind < 3) maybeLocal.emit("e", value, kind);
    else if (kind === 3) this.record(await operator.timeout(ACK_MS).emitWithAck("ask", value));
    else if (kind === 4) maybeLocal.socketsJoin(room);
    else if (kind === 5) maybeLocal.socketsLeave(room);
    else if (kind === 6)
      maybeLocal
        .in(`client ${this.random.below(40)}`)
        .except(ROOMS.slice(1))
        .disconnectSockets();
    else if (kind === 7)
      for (const each of await namespace.in(`client ${this.random.below(9)}`).fetchSockets()) each.emit("e", value);
    else if (kind === 8) {
      for (const each of serving)
        each
          .of(name)
          .removeAllListeners("echo")
          .on("echo", (got, answer) => answer([got]));
      this.record(await namespace.serverSideEmitWithAck("echo", value));
    } else {
      const sockets = await maybeLocal.fetchSockets();
      this.record(
        sockets.map(({ id, data, rooms, handshake }) => [
          data,
          [...rooms].filter((each) => each !== id),
          handshake.auth,
        ]),
      );
    }
    // The first request follows the call through every instance, and the second one follows it to every client.
    await namespace.fetchSockets();
    this.record(await namespace.timeout(ACK_MS).emitWithAck("ask", 0));
  }

  private select(all: Operator): Operator {
    const rooms = (): string[] => ROOMS.filter(() => this.random.chance(1, 4));
    return all.to(rooms()).except(rooms());
  }

  /** Records the answers of a call, whose order is open. */
  private record(answers: readonly unknown[]): void {
    const byText = (a: unknown, b: unknown): number => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);
    this.log.push(answers.toSorted(byText));
  }

  private pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)]!;
  }
}

for (let seed = 1; seed <= Math.min(20, Number(process.env["QUORATE_SEEDS"] ?? 5)); seed++) {
  test(`clients receive the same, and calls return the same, as with the Redis adapter (seed ${seed})`, async (t) => {
    const ours = (await meshOf(t, SERVERS)).map((mesh) => createAdapter(mesh, { timeoutMs: 30_000 }));
    const logs = [];
    for (const factories of [await redisFactories(t), ours]) {
      const servers = [];
      for (const factory of factories) servers.push(await serve(t, factory));
      for (const { sockets } of servers) await untilCounted(sockets, SERVERS);
      logs.push(await new Scenario(t, servers, seed, factories !== ours).run());
    }
    assert.deepEqual(logs[1], logs[0]);
  });
}
