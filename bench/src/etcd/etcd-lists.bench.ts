/**
 * Measures what a Kubernetes API server's start costs `quorate etcd`: the time from a cold start of three members to
 * the first write, the CPU time for listing 40,000 values of 1 kB and for listing their keys, and the anonymous memory
 * with these values. Small puts and gets are measured too, because they must not pay for faster lists.
 *
 *     npm run bench -w bench -- etcd-lists [--peer DIR] [--only start|lists|small] [--quick]
 *
 * DIR is another checkout of this repository, installed and built. The two checkouts take turns, and each row gives the
 * medians and their ratio. `--quick` makes only one round.
 */

import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

import { METHODS } from "@quorate/etcd/wire";
import { anonymousMegabytes } from "@quorate/testkit/anonymous-memory";
import { COMMAND, commandIn } from "@quorate/testkit/node-process";
import { argumentsOf } from "@quorate/testkit/programs";
import { Servers, withServers } from "@quorate/testkit/servers";

import { cpuSeconds, HOST, nextPortBase } from "../clusters.ts";
import { percentile, report } from "../report.ts";
import { connect, fill } from "./etcd-fill.ts";
import { putRequest, rangeRequest } from "./etcd-requests.ts";
import { firstWrite } from "./first-write.ts";
import { type Call, runLoad } from "./h2-load.ts";

const KEYS = 40_000;
const VALUE_BYTES = 1000;
const ALL = { key: Buffer.from("/registry/items/"), rangeEnd: Buffer.from("/registry/items0") };

/** The results of one round, by the names of their rows. */
type Results = Readonly<Record<string, number>>;

/** Freshly launched processes of `quorate etcd`, which found a new cluster. */
class Members extends Servers<number> {
  readonly name = "quorate etcd";
  readonly ports: readonly number[];

  constructor(command: string, count: number) {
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
      this.add(member, this.spawn(member, [process.execPath, command, "etcd", ...flags]));
    }
  }

  /** The member to which requests go. It is the leader, because only single members get any load. */
  readonly leader = (): Promise<number> => Promise.resolve(0);
}

function coldStart(command: string): Promise<Results> {
  const launched = performance.now();
  return withServers(new Members(command, 3), async ({ ports }) => {
    return { "cold start to the first write, ms": (await firstWrite(ports)) - launched };
  });
}

function lists(command: string): Promise<Results> {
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
    const results = {
      "5 lists of values, CPU ms": await listMs(5, false),
      "10 lists of keys, CPU ms": await listMs(10, true),
      "anonymous MB, empty": empty,
      "anonymous MB, filled": filled,
      "anonymous MB, after the lists": anonymousMegabytes(pid),
    };
    connection.close();
    return results;
  });
}

function smallCalls(command: string): Promise<Results> {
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
      "a small put, CPU µs": await microseconds({ path: METHODS.put.path, request: putRequest("small", 256) }),
      "a small get, CPU µs": await microseconds({ path: METHODS.range.path, request: rangeRequest("small") }),
    };
  });
}

const { values: flags } = parseArgs({
  options: {
    peer: { type: "string" },
    only: { type: "string" },
    quick: { type: "boolean" },
    json: { type: "boolean" },
  },
});
// Resolve from where the user ran npm (INIT_CWD), because npm runs scripts in the package's folder.
const peer = flags.peer === undefined ? [] : [commandIn(path.resolve(process.env["INIT_CWD"] ?? ".", flags.peer))];
const commands = [COMMAND, ...peer];
const parts = [
  { name: "start", measure: coldStart, rounds: 7 },
  { name: "lists", measure: lists, rounds: 3 },
  { name: "small", measure: smallCalls, rounds: 3 },
].filter(({ name }) => name === (flags.only ?? name));

/** For each row, the samples of each command. */
const samples = new Map<string, number[][]>();
for (const { measure, rounds } of parts) {
  for (let round = 0; round < (flags.quick === true ? 1 : rounds); round++) {
    for (const [index, command] of commands.entries()) {
      for (const [row, value] of Object.entries(await measure(command))) {
        if (!samples.has(row))
          samples.set(
            row,
            Array.from(commands, () => []),
          );
        samples.get(row)![index]!.push(value);
      }
    }
  }
}
report(
  `quorate etcd with ${KEYS} values of ${VALUE_BYTES} bytes`,
  Array.from(samples, ([measurement, lists]) => {
    const [ours, theirs] = lists.map((list) => Number(percentile(Float64Array.from(list), 0.5).toPrecision(3)));
    const compared = theirs === undefined ? {} : { peer: theirs, ratio: (ours! / theirs).toFixed(2) };
    return { measurement, "this checkout": ours!, ...compared };
  }),
);
