/**
 * Runs a mesh member in a child process. It takes its options as an argument, and receives commands from its parent.
 */

import { Socket } from "node:net";

import { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";

export type Command =
  | { readonly type: "read" }
  /** Adds an element to the set, and increments the counter. */
  | { readonly type: "write"; readonly add: string; readonly delete: string; readonly replicas: number }
  /** Keeps adding elements and incrementing the counter until the next command arrives. */
  | { readonly type: "stream" }
  /** Holds back everything that this process sends to these ports. */
  | { readonly type: "block"; readonly ports: readonly number[] };

export interface View {
  readonly address: string;
  readonly count: number;
  readonly elements: readonly string[];
  readonly streamed: readonly [count: number, elements: number];
  readonly present: readonly string[];
  readonly members: number;
  readonly prunedActors: number;
  readonly wasPruned: boolean;
}

// Simulates a firewall: a new connection to a blocked port is never established, and an existing one stalls.
let blocked: readonly number[] = [];
const sockets = new Map<Socket, number>();
const connect = Reflect.get(Socket.prototype, "connect") as (this: Socket, ...args: unknown[]) => Socket;
Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
  const { port } = args[0] as { port: number };
  if (blocked.includes(port)) return this.destroy(new Error("no route"));
  sockets.set(this, port);
  return connect.apply(
    this.once("close", () => sockets.delete(this)),
    args,
  );
};

const options = JSON.parse(process.argv[2]!) as MeshOptions;
const mesh = await Mesh.join({ ...options, logger: { debug() {}, info() {}, warn() {}, error: console.error } });
let wasPruned = false;
let stream: NodeJS.Timeout | undefined;
mesh.on("pruned", () => (wasPruned = true));
mesh.presence("room").track(options.name, null);

async function run(command: Command): Promise<void> {
  if (command.type !== "read") clearInterval(stream);
  if (command.type === "write") {
    mesh.counter("count").increment();
    mesh.set("elements").add(command.add);
    mesh.set("elements").delete(command.delete);
    await mesh.replicated(command.replicas, { timeoutMs: 90_000 });
  } else if (command.type === "stream") {
    stream = setInterval(() => {
      mesh.counter("streamed count").increment();
      mesh.set("streamed").add(`${Math.random()}`);
    }, 50);
  } else if (command.type === "block") {
    blocked = command.ports;
    for (const [socket, port] of sockets) {
      if (blocked.includes(port)) socket.cork();
      else while (socket.writableCorked > 0) socket.uncork();
    }
  }
}

function view(): View {
  return {
    address: mesh.address,
    count: mesh.counter("count").value,
    elements: mesh.set("elements").values,
    streamed: [mesh.counter("streamed count").value, mesh.set("streamed").size],
    present: mesh.presence("room").list.map(({ key }) => key),
    members: mesh.members.length,
    prunedActors: mesh["member"].node.replica.generation.pruned.size,
    wasPruned,
  };
}

process.on("message", (command: Command) => void run(command).then(() => process.send!(view())));
process.on("disconnect", () => process.exit());
process.send!(view());
