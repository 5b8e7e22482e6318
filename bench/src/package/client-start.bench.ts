/**
 * Measures how much processor time and memory it adds to a new Node process to import the client and make one
 * request. Every command-line tool and serverless function that uses Quorate pays this price at each start.
 *
 *     npm run bench -w bench -- client-start [--beside DIR]
 *
 * The floor is the same request made with nothing but `node:http2`. The programs take turns, so that a change in the
 * machine's load affects them all alike.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { Cluster } from "quorate/testing";

import { Samples, setting } from "../samples.ts";
import { CHECKOUTS, install } from "./installed.ts";

const ROUNDS = setting("ROUNDS", 7);

const CLIENT = `const { connect } = await import("quorate");
await connect(process.argv[2]).get("k");`;
const FLOOR = String.raw`const session = process.getBuiltinModule("node:http2").connect("http://" + process.argv[2]);
const call = session.request({ ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" });
await new Promise((resolve) => call.on("close", resolve).resume().end(Buffer.from("\0\0\0\0\x03\x0a\x01k")));`;
/** Notes what Node has used for its own start, which is not counted. */
const NOTE_START = `const [usage, rss] = [process.cpuUsage(), process.memoryUsage.rss()];\n`;
/** Prints the program's costs. It avoids `console.log`, which would load Node's streams and so add to them. */
const PRINT_COSTS = `
const { user, system } = process.cpuUsage(usage);
const costs = { ms: (user + system) / 1000, mb: (process.memoryUsage.rss() - rss) / 2 ** 20 };
process.getBuiltinModule("node:fs").writeSync(1, JSON.stringify(costs));
process.exit();`;

interface Costs {
  readonly ms: number;
  readonly mb: number;
}

interface Subject {
  readonly name: string;
  readonly directory: string;
}

const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));

/** Writes a program into a folder of its own. With `checkout`, it also installs the package that is packed there. */
function prepare(name: string, code: string, checkout?: string): Subject {
  const directory = path.join(scratch, name);
  mkdirSync(directory);
  writeFileSync(path.join(directory, "main.mjs"), NOTE_START + code + PRINT_COSTS);
  if (checkout !== undefined) install(checkout, directory);
  return { name, directory };
}

const cluster = await Cluster.start({ nodes: 1 });
try {
  const subjects = [...CHECKOUTS.map(([name, checkout]) => prepare(name, CLIENT, checkout)), prepare("floor", FLOOR)];
  const samples = new Samples();
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, directory } of subjects) {
      const args = ["main.mjs", cluster.endpoints[0]!];
      const { ms, mb } = JSON.parse(
        execFileSync(process.execPath, args, { cwd: directory, encoding: "utf8" }),
      ) as Costs;
      samples.add(name, "CPU time for the import and one request", ms, "ms");
      samples.add(name, "memory for the import and one request", mb, "MB");
    }
  }
  samples.print("Importing the client and making one request");
} finally {
  await cluster.close();
  rmSync(scratch, { recursive: true });
}
