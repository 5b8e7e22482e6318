/**
 * Measures how long a test waits for a three-node cluster to start serving, using the package as users install it. Each
 * measurement runs in a new process.
 *
 *     npm run bench -w bench -- test-cluster
 */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { report } from "../report.ts";

const ROUNDS = 11;
const PACKER = fileURLToPath(new URL("../../../tools/pack.mjs", import.meta.url));
const TEST = `
const begin = performance.now();
const { Cluster } = await import("quorate/testing");
const imported = performance.now();
const cluster = await Cluster.start({ nodes: 3 });
const started = performance.now();
await cluster.connect().put("key", "value");
console.log(JSON.stringify([imported - begin, started - imported, performance.now() - started]));
await cluster.close();`;

const directory = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const execute = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { cwd: directory, encoding: "utf8" });
try {
  const file = execute(process.execPath, PACKER, directory).trim();
  writeFileSync(path.join(directory, "package.json"), "{}");
  execute("npm", "install", "--offline", "--no-audit", `./${file}`);
  writeFileSync(path.join(directory, "test.mjs"), TEST);
  const rounds = Array.from(
    { length: ROUNDS },
    () => JSON.parse(execute(process.execPath, "test.mjs")) as readonly number[],
  );
  const rows = ["import", "start", "first write"].map((step, i) => {
    const times = rounds.map((round) => round[i]!).toSorted((a, b) => a - b);
    const [least, median, most] = [times[0]!, times[ROUNDS >> 1]!, times.at(-1)!].map(Math.round);
    return { step, "least ms": least!, "median ms": median!, "most ms": most! };
  });
  report("A cluster of three nodes within a test", rows);
} finally {
  rmSync(directory, { recursive: true });
}
