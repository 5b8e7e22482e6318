/**
 * Measures how much processor time and memory it adds to an empty Node process to import the client and make one
 * request. Every command-line tool and serverless function that uses Quorate pays this price at each start.
 *
 *     npm run bench -w bench -- client-start [--peer BUILT_CHECKOUT] [--rounds 31]
 *
 * The floor is the same request made with nothing but `node:http2`. The programs take turns, so that a change in the
 * machine's load affects them all alike.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";

import { Cluster } from "quorate/testing";

import { report } from "../report.ts";
import { install, ROOT } from "./installed.ts";

const { values } = parseArgs({
  options: { peer: { type: "string" }, rounds: { type: "string", default: "31" }, json: { type: "boolean" } },
});

const CLIENT = `import { connect } from "quorate";
await connect(process.argv[2]).get("k");`;
const FLOOR = String.raw`const session = process.getBuiltinModule("node:http2").connect("http://" + process.argv[2]);
const call = session.request({ ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" });
await new Promise((resolve) => call.on("close", resolve).resume().end(Buffer.from("\0\0\0\0\x03\x0a\x01k")));`;
/** Prints the process's costs. It avoids `console.log`, which would load Node's streams into the empty process too. */
const PRINT_COSTS = `
const { user, system } = process.cpuUsage();
const costs = { ms: (user + system) / 1000, mb: process.memoryUsage.rss() / 2 ** 20 };
process.getBuiltinModule("node:fs").writeSync(1, JSON.stringify(costs));
process.exit();`;

interface Costs {
  readonly ms: number;
  readonly mb: number;
}

interface Subject {
  readonly name: string;
  readonly directory: string;
  readonly samples: Costs[];
}

const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));

/** Writes a program into a folder of its own. With `checkout`, it also installs the package that is packed there. */
function prepare(name: string, code: string, checkout?: string): Subject {
  const directory = path.join(scratch, name);
  mkdirSync(directory);
  writeFileSync(path.join(directory, "main.mjs"), code + PRINT_COSTS);
  if (checkout !== undefined) install(checkout, directory);
  return { name, directory, samples: [] };
}

function median({ samples }: Subject, cost: keyof Costs): number {
  return samples.map((each) => each[cost]).toSorted((a, b) => a - b)[samples.length >> 1]!;
}

const cluster = await Cluster.start({ nodes: 1 });
try {
  const empty = prepare("empty", "");
  const subjects = [prepare("floor", FLOOR), prepare("quorate", CLIENT, ROOT)];
  // npm runs scripts in the workspace's folder, and names the user's own folder in INIT_CWD.
  const peer = values.peer && prepare("peer", CLIENT, path.resolve(process.env["INIT_CWD"] ?? ".", values.peer));
  if (peer) subjects.push(peer);
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { directory, samples } of [empty, ...subjects]) {
      const args = ["main.mjs", cluster.endpoints[0]!];
      samples.push(JSON.parse(execFileSync(process.execPath, args, { cwd: directory, encoding: "utf8" })) as Costs);
    }
  }
  const added = (subject: Subject, cost: keyof Costs): number => median(subject, cost) - median(empty, cost);
  const ratio = (subject: Subject, cost: keyof Costs): string =>
    peer ? (added(subject, cost) / added(peer, cost)).toFixed(2) : "";
  const rows = subjects.map((subject) => ({
    program: subject.name,
    "added CPU ms": added(subject, "ms").toFixed(1),
    "added MB": added(subject, "mb").toFixed(1),
    "CPU ratio": ratio(subject, "ms"),
    "memory ratio": ratio(subject, "mb"),
  }));
  report("Importing the client and making one request", rows);
} finally {
  await cluster.close();
  rmSync(scratch, { recursive: true });
}
