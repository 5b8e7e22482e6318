/** One member of the mesh in its own process, which `mesh-cost.bench.ts` controls through messages. */

import { monitorEventLoopDelay } from "node:perf_hooks";
import { setImmediate, setTimeout } from "node:timers/promises";

import { usedBytes } from "@quorate/testkit/memory";
import type * as MeshModule from "quorate/mesh";

import { serveCalls } from "./controlled.ts";

// The module's URL is an argument, so that the same code can measure another checkout.
const { Mesh } = (await import(process.argv[2]!)) as typeof MeshModule;
let mesh: MeshModule.Mesh;

export type Filling = "counters" | "expiring counters" | "registers";

export interface Commands {
  /** Returns the member's address, and the longest pause of its event loop during the join. */
  join(seeds: string[]): Promise<{ address: string; pauseMs: number }>;
  fill(type: Filling, count: number, value: string): Promise<void>;
  /** Increments a counter ten times a second. Returns the processor time that the process has used meanwhile, in ms. */
  write(count: number): Promise<number>;
  /** Writes the time of day to a register, from which members that `listen` see how long a write takes to arrive. */
  stamp(count: number): Promise<void>;
  listen(): void;
  latencies(): number[];
  hits(): number;
  members(): number;
  usedBytes(): number;
}

const latenciesMs: number[] = [];
const commands: Commands = {
  async join(seeds) {
    const delays = monitorEventLoopDelay({ resolution: 1 });
    delays.enable();
    mesh = await Mesh.join({ name: `${process.pid}`, cluster: "bench", listen: "127.0.0.1:0", seeds });
    // Include the change events that follow the join.
    await setTimeout(1000);
    delays.disable();
    return { address: mesh.address, pauseMs: delays.max / 1e6 };
  },
  async fill(type, count, value) {
    for (let i = 0; i < count; i++) {
      if (type === "counters") mesh.counter(`key:${i}`).increment();
      else if (type === "expiring counters") mesh.counter(`key:${i}`).increment(1, { ttlMs: 3_600_000 });
      else mesh.register(`key:${i}`).set(value);
      if (i % 500 === 0) await setImmediate();
    }
    await mesh.replicated(mesh.members.length, { timeoutMs: 60_000 });
  },
  async write(count) {
    const before = process.cpuUsage();
    const startMs = performance.now() + Math.random() * 100;
    for (let i = 0; i < count; i++) {
      await setTimeout(Math.max(0, startMs + 100 * i - performance.now()));
      mesh.counter("hits").increment();
    }
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1000;
  },
  async stamp(count) {
    for (let i = 0; i < count; i++) {
      await setTimeout(330);
      mesh.register("stamp").set(Date.now());
    }
  },
  listen() {
    mesh.on("change", ({ name }) => {
      if (name === "stamp") latenciesMs.push(Date.now() - mesh.register<number>(name).values[0]!);
    });
  },
  latencies: () => latenciesMs,
  hits: () => mesh.counter("hits").value,
  members: () => mesh.members.length,
  usedBytes,
};

serveCalls(commands);
