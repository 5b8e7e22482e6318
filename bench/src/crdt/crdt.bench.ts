/**
 * Compares the CPU time, the bytes and the heap of a shared text with those of Yjs, Loro and Automerge, on editing
 * traces.
 *
 *     npm run bench -w bench -- crdt [--traces DIR] [--trace NAME] [--formatting] [--quick] [--json]
 *
 * Without `--traces`, one trace is generated. DIR has automerge-paper.json.gz, rustcode.json.gz,
 * sveltecomponent.json.gz and friendsforever.json.gz from https://github.com/josephg/editing-traces (commit 762fa6c, CC
 * BY 4.0).
 *
 * Each round of a measurement runs in its own process. A library that exceeds its time limit is left out of that row.
 * `--quick` omits Loro and Automerge; `--formatting` measures formatted text only. `--only remote`
 * measures only the merging of remote edits, one at a time.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";

import { counted, OURS, Samples, setting } from "../samples.ts";
import { type Job, type Measure, type Result } from "./crdt-job.ts";
import { GENERATED, hasTraces, readTrace, RECORDED } from "./crdt-traces.ts";

const here = import.meta.dirname;
const isQuick = process.argv.includes("--quick");
const ROUNDS = setting("ROUNDS", 3);
const directory = path.resolve(process.env["INIT_CWD"] ?? ".", option("--traces") ?? ".");
if (option("--traces") !== undefined && !hasTraces(directory)) {
  console.error(`--traces: ${directory} lacks some traces; --help says where they are`);
  process.exit(2);
}
const scratch = mkdtempSync(path.join(os.tmpdir(), "quorate-crdt-bench-"));
/** Time limit for Loro and Automerge, in CPU milliseconds. */
const PEER_CAP_MS = 8000;
const CAP_MS = 60_000;

function option(name: string): string | undefined {
  const at = process.argv.indexOf(name);
  return at < 0 ? undefined : process.argv[at + 1];
}

function work(library: string, measure: Measure, trace: string): Result {
  const isPeer = library === "loro" || library === "automerge";
  // Quorate and Yjs share a format, so both are measured with the same bytes.
  const source = library === "quorate" && measure !== "prepare" ? "yjs" : library;
  const job: Job = {
    library,
    measure,
    directory,
    trace,
    scratch: path.join(scratch, `${trace}-${source}`),
    capMs: isPeer ? PEER_CAP_MS : CAP_MS,
  };
  const args = ["--expose-gc", path.join(here, "crdt-worker.js"), JSON.stringify(job)];
  const limit = isPeer ? PEER_CAP_MS * 15 : CAP_MS * 4;
  const { status, stdout } = spawnSync(process.execPath, args, {
    encoding: "utf8",
    timeout: limit,
    maxBuffer: 1 << 28,
    stdio: ["ignore", "pipe", "ignore"],
  });
  return status === 0 ? (JSON.parse(stdout) as Result) : {};
}

const samples = new Samples();
const NAMES: Readonly<Record<string, string>> = { quorate: OURS, yjs: "Yjs", loro: "Loro", automerge: "Automerge" };
const WITH_YJS = ["quorate", "yjs"];

/** Measures the libraries in turns, so that a busy machine affects them all. */
function compare(libraries: readonly string[], trace: string, measure: Measure, task: string): void {
  const what = trace === GENERATED ? task : `${task} (${trace})`;
  const remaining = new Set(libraries);
  for (let round = 0; round < ROUNDS; round++) {
    for (const library of remaining) {
      const name = NAMES[library]!;
      const { ms, firstMs, touchMs, bytes, done = 1 } = work(library, measure, trace);
      if (done < 1 || (ms ?? bytes) === undefined) {
        console.error(`${name} has failed or run out of time: ${what}`);
        remaining.delete(library);
        continue;
      }
      if (ms !== undefined) samples.add(name, `CPU time to ${what}`, ms, "ms");
      if (firstMs !== undefined) samples.addDetail(name, `CPU time to ${what}, first run`, firstMs, "ms");
      if (touchMs !== undefined) samples.addDetail(name, `CPU time to ${what}, and edit`, touchMs, "ms");
      if (bytes !== undefined) samples.addDetail(name, `bytes to ${what}`, bytes, "bytes");
    }
  }
}

/**
 * Lets each library replay a trace, and store what the measurements need. Returns the libraries that finished in time.
 */
function prepare(trace: string): readonly string[] {
  return (isQuick ? WITH_YJS : Object.keys(NAMES)).filter((library) => {
    const { bytes, done } = work(library, "prepare", trace);
    if (done === 1) samples.addDetail(NAMES[library]!, `size as an update (${trace})`, bytes!, "bytes");
    else console.error(`${NAMES[library]} has failed or run out of time: replay ${trace}`);
    return done === 1;
  });
}

function compareOn(trace: string): void {
  const libraries = prepare(trace);
  const { isConcurrent, txns } = readTrace(directory, trace);
  compare(libraries, trace, "remote", `merge ${counted(txns.length, "text edit")}`);
  if (option("--only") === "remote") return;
  compare(libraries, trace, "batch", "merge all edits as a batch");
  if (!isConcurrent) {
    compare(libraries, trace, "local", "type");
    compare(libraries, trace, "localTx", "type, with an update for each edit");
  }
  compare(libraries, trace, "encode", "encode");
  compare(libraries, trace, "load", "load an update");
  compare(["quorate"], trace, "stored", "load the stored form");
  compare(WITH_YJS, trace, "heap", "hold the text in memory");
}

try {
  const isRecorded = hasTraces(directory);
  const only = option("--trace");
  const all = isRecorded ? RECORDED : [GENERATED];
  const traces = only === undefined ? all : [only];
  const isFormattingOnly = process.argv.includes("--formatting");
  if (!isFormattingOnly) for (const trace of traces) compareOn(trace);
  if (option("--only") !== "remote") {
    if (!isFormattingOnly) compare(WITH_YJS, traces[0]!, "pastClients", "type after 3,000 past clients");
    // These measurements edit near the end of a text with 32,000 formatted runs, and need no trace.
    compare(WITH_YJS, "32,000 runs", "formattedTyping", "type in formatted text");
    compare(WITH_YJS, "32,000 runs", "formatting", "format");
    compare(WITH_YJS, "32,000 runs", "remoteFormatting", "merge formatting");
  }
  samples.print("Shared text");
} finally {
  rmSync(scratch, { recursive: true });
}
