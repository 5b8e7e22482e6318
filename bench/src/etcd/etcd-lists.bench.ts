/**
 * Measures what a Kubernetes API server's start costs `quorate etcd`: the time from a cold start of three members to
 * the first write, the CPU time for listing 40,000 values of 1 kB and for listing their keys, and the anonymous memory
 * with these values. Small puts and gets are measured too, because they must not pay for faster lists.
 *
 *     npm run bench -w bench -- etcd-lists [--beside DIR] [--only start|lists|small] [--quick]
 *
 * It takes turns with a real etcd, and with the built checkout of this repository that `--beside` names.
 * `--quick` makes only one round.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

import { METHODS } from "@quorate/etcd/wire";
import { anonymousMegabytes } from "@quorate/testkit/anonymous-memory";
import { commandIn } from "@quorate/testkit/node-process";
import { etcdProgram } from "@quorate/testkit/peers/installed";
import { argumentsOf } from "@quorate/testkit/programs";
import { Servers, withServers } from "@quorate/testkit/servers";

import { cpuSeconds, hasEtcd, HOST, nextPortBase } from "../clusters.ts";
import type { Unit } from "../figures.ts";
import { CHECKOUTS } from "../package/installed.ts";
import { Samples } from "../samples.ts";
import { connect, fill } from "./etcd-fill.ts";
import { putRequest, rangeRequest } from "./etcd-requests.ts";
import { firstWrite } from "./first-write.ts";
import { type Call, runLoad } from "./h2-load.ts";

const KEYS = 40_000;
const VALUE_BYTES = 1000;
const ALL = { key: Buffer.from("/registry/items/"), rangeEnd: Buffer.from("/registry/items0") };

/** A program and its first arguments, to which etcd's flags are appended. */
type Command = readonly [string, ...string[]];

/** The results of one round, by the names of their rows. */
type Results = Readonly<Record<string, readonly [number, Unit]>>;

/** Freshly launched processes of `quorate etcd` or of etcd, which found a new cluster. */
class Members extends Servers<number> {
  readonly name = "etcd";
  readonly ports: readonly number[];

  constructor(command: Command, count: number) {
    super(HOST);
    const base = nextPortBase();
    this.ports = Array.from({ length: count }, (_, member) => base + 2 * member);
    const cluster = this.ports.map((port, member) => `n${member}=http://${HOST}:${port + 1}`).join(",");
    for (const [member, port] of this.ports.entries()) {
      const flags = argumentsOf({
        "--name": `n${member}`,
        "--data-dir": this.dataDir(member),
        "--listen-client-urls": `http://${HOST}:${port}`,
        "--advertise-client-urls": `http://${HOST}:${port}`,
        "--listen-peer-urls": `http://${HOST}:${port + 1}`,
        "--initial-advertise-peer-urls": `http://${HOST}:${port + 1}`,
        "--initial-cluster": cluster,
      });
      this.add(member, this.spawn(member, [...command, ...flags]));
    }
  }

  /** The member to which requests go. It is the leader, because only single members get any load. */
  readonly leader = (): Promise<number> => Promise.resolve(0);
}

function coldStart(command: Command): Promise<Results> {
  const launched = performance.now();
  return withServers(new Members(command, 3), async ({ ports }) => {
    return { "cold start to the first write": [(await firstWrite(ports)) - launched, "ms"] };
  });
}

function lists(command: Command): Promise<Results> {
  return withServers(new Members(command, 1), async (members) => {
    const pid = members.pids[0]!;
    await firstWrite(members.ports);
    const empty = anonymousMegabytes(pid);
    await fill(members, KEYS, VALUE_BYTES);
    // Let the member finish writing, so that this work does not count towards the lists.
    await sleep(1000);
    const filled = anonymousMegabytes(pid);
    const connection = await connect(members, 0);
    const listMs = async (times: number, keysOnly: boolean): Promise<number> => {
      const before = cpuSeconds([pid]);
      const request = METHODS.range.request.create({ ...ALL, keysOnly });
      for (let i = 0; i < times; i++) {
        const { response, message } = await connection.unary(METHODS.range, request, { timeoutMs: 60_000 });
        if (response?.kvs.length !== KEYS) throw new Error(`the list is incomplete: ${message}`);
      }
      return 1000 * (cpuSeconds([pid]) - before);
    };
    const results: Results = {
      "CPU time to list all values 5 times": [await listMs(5, false), "ms"],
      "CPU time to list all keys 10 times": [await listMs(10, true), "ms"],
      "memory of an empty member": [empty, "MB"],
      "memory before the lists": [filled, "MB"],
      "memory after the lists": [anonymousMegabytes(pid), "MB"],
    };
    connection.close();
    return results;
  });
}

function smallCalls(command: Command): Promise<Results> {
  return withServers(new Members(command, 1), async ({ ports, pids }) => {
    await firstWrite(ports);
    const microseconds = async (call: Call): Promise<number> => {
      const load = { host: HOST, port: ports[0]!, clients: 64, ...call };
      // The first load only gives V8 time to compile the hot path.
      await runLoad({ ...load, durationMs: 800 });
      const before = cpuSeconds(pids);
      const { calls, errors } = await runLoad({ ...load, durationMs: 1200 });
      return (1e6 * (cpuSeconds(pids) - before)) / (calls - errors);
    };
    return {
      "a small put, CPU time": [
        await microseconds({ path: METHODS.put.path, request: putRequest("small", 256) }),
        "µs",
      ],
      "a small get, CPU time": [await microseconds({ path: METHODS.range.path, request: rangeRequest("small") }), "µs"],
    };
  });
}

const { values: flags } = parseArgs({
  options: {
    beside: { type: "string" },
    only: { type: "string" },
    quick: { type: "boolean" },
    json: { type: "boolean" },
  },
});
const parts = [
  { name: "start", measure: coldStart, rounds: 7 },
  { name: "lists", measure: lists, rounds: 3 },
  { name: "small", measure: smallCalls, rounds: 3 },
].filter(({ name }) => name === (flags.only ?? name));

const systems = new Map<string, Command>(
  CHECKOUTS.map(([name, checkout]) => [name, [process.execPath, commandIn(checkout), "etcd"]]),
);
if (hasEtcd()) systems.set("etcd", [etcdProgram("etcd")]);

const samples = new Samples();
for (const { measure, rounds } of parts) {
  for (let round = 0; round < (flags.quick === true ? 1 : rounds); round++) {
    for (const [name, command] of systems) {
      for (const [what, result] of Object.entries(await measure(command))) samples.add(name, what, ...result);
    }
  }
}
samples.print(`quorate etcd with ${KEYS} values of ${VALUE_BYTES} bytes`);
