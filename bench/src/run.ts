/** Runs benchmarks by name, or all of them. `--help` explains them. */

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";

const directory = import.meta.dirname;
const SUFFIX = ".bench.js";
/** The compiled file of each benchmark, by its name. */
const files = new Map(
  readdirSync(path.join(directory, "../src"), { recursive: true, encoding: "utf8" })
    .map((file) => file.replace(/\.ts$/, ".js"))
    .filter((file) => file.endsWith(SUFFIX))
    .map((file) => [path.basename(file, SUFFIX), path.join(directory, file)]),
);
const available = [...files.keys()].toSorted();

function read() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        help: { type: "boolean", short: "h" },
        json: { type: "boolean" },
        network: { type: "boolean" },
        quick: { type: "boolean" },
        write: { type: "boolean" },
        formatting: { type: "boolean" },
        beside: { type: "string" },
        blocks: { type: "string" },
        clients: { type: "string" },
        members: { type: "string" },
        only: { type: "string" },
        rates: { type: "string" },
        sizes: { type: "string" },
        trace: { type: "string" },
        traces: { type: "string" },
      },
    });
  } catch (error) {
    return fail((error as Error).message);
  }
}

function fail(reason: string): never {
  console.error(`${reason}\nUsage: npm run bench -w bench -- [BENCHMARK ...] [--json] [--help]`);
  process.exit(2);
}

/** The comment at the top of a benchmark, as plain text. */
function descriptionOf(name: string): string {
  const [, comment = ""] = /^\/\*\*\n(.*?) \*\//s.exec(readFileSync(fileOf(name), "utf8")) ?? [];
  return comment.replaceAll(/^ \* ?/gm, "");
}

function fileOf(name: string): string {
  return files.get(name)!;
}

const { values, positionals } = read();
const { help = false, ...flags } = values;
for (const name of positionals) {
  if (!available.includes(name)) fail(`there is no benchmark ${name}, only ${available.join(", ")}`);
}
// A run of all benchmarks leaves out the summary, which would only repeat some of them.
const names = positionals.length > 0 ? positionals : available.filter((name) => help || name !== "summary");
// Node parses these extra certificates at every start, which can double its startup time. Only npm may need them.
if (process.env["NODE_EXTRA_CA_CERTS"]) process.env["npm_config_cafile"] ??= process.env["NODE_EXTRA_CA_CERTS"];
delete process.env["NODE_EXTRA_CA_CERTS"];
const passed = Object.entries(flags).flatMap(([flag, value]) => {
  return value === true ? [`--${flag}`] : [`--${flag}`, String(value)];
});
for (const name of names) {
  if (help) {
    console.log(`${name}\n\n${descriptionOf(name)}`);
    continue;
  }
  const { status } = spawnSync(process.execPath, [fileOf(name), ...passed], { stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}
