/**
 * Documents compared with Yjs, Loro and Automerge on editing traces: ratios of CPU time, bytes and heap to Yjs in the
 * same run.
 *
 *     npm run bench -w bench -- crdt [--traces DIR] [--trace NAME] [--formatting] [--quick] [--json]
 *
 * Without `--traces`, one trace is generated. DIR has automerge-paper.json.gz, rustcode.json.gz, sveltecomponent.json.gz
 * and friendsforever.json.gz from https://github.com/josephg/editing-traces (commit 762fa6c, CC BY 4.0).
 *
 * Each measurement runs in its own process, and is repeated for Quorate and Yjs, with the best result counting.
 * `--quick` measures once and omits Loro and Automerge; `--formatting` measures formatted text only. `--only remote`
 * measures only the merging of remote edits, one at a time.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { report, type Row } from "../report.ts";
import { type Job, type Measure, type Result } from "./crdt-job.ts";
import { GENERATED, hasTraces, readTrace, RECORDED } from "./crdt-traces.ts";

const here = path.dirname(fileURLToPath(import.meta.url));
const isQuick = process.argv.includes("--quick");
const rounds = isQuick ? 1 : Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 2);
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

/** The best of several runs. The libraries alternate, so that a busy machine affects both. */
function best(measure: Measure, trace: string): { readonly yjs: Result; readonly ours: Result } {
  let [yjs, ours]: Result[] = [{}, {}];
  for (let round = 0; round < rounds; round++) {
    yjs = better(yjs!, work("yjs", measure, trace));
    ours = better(ours!, work("quorate", measure, trace));
  }
  return { yjs: yjs!, ours: ours! };
}

function better(a: Result, b: Result): Result {
  const least = (x?: number, y?: number): number => Math.min(x ?? Infinity, y ?? Infinity);
  return {
    ...a,
    ...b,
    ...(a.ms === undefined && b.ms === undefined ? {} : { ms: least(a.ms, b.ms) }),
    ...(b.firstMs === undefined ? {} : { firstMs: least(a.firstMs, b.firstMs) }),
    ...(b.touchMs === undefined ? {} : { touchMs: least(a.touchMs, b.touchMs) }),
    ...(b.bytes === undefined ? {} : { bytes: least(a.bytes, b.bytes) }),
  };
}

const TARGETS: Readonly<Record<string, string>> = {
  local: "0.35",
  "local, update each": "0.5",
  "remote, singly": "0.4",
  "remote, batch": "0.3",
  "remote, batch, concurrent": "0.7",
  encode: "1.0",
  "load Yjs bytes": "0.9",
  "load stored form": "0.2",
  "open stored form, edit": "",
  heap: "0.5",
  "size, update": "1.02",
  "size, stored form": "0.65",
  "3,000 past clients": "0.1",
  "typing in formatted text": "0.1",
  formatting: "0.1",
  "formatting, remote": "",
};

function ratio(a: number | undefined, b: number | undefined): string {
  return a === undefined || b === undefined || b === 0 ? "-" : (a / b).toFixed(2);
}

function figure(value: number | undefined, unit: "ms" | "kB"): string {
  if (value === undefined) return "-";
  return unit === "ms" ? `${value.toFixed(value < 10 ? 2 : 0)} ms` : `${(value / 1000).toFixed(1)} kB`;
}

/**
 * The libraries that hit the time limit while replaying an editing trace. Their later results cover only part of that
 * trace.
 */
const shortened = new Set<string>();

/**
 * Formats another library's time as a ratio to Yjs. The ratio is marked as a lower bound if the library hit the time
 * limit or replayed only part of the trace.
 */
function peer(library: string, measure: Measure, trace: string, yjs: number | undefined): string {
  const { ms, done } = work(library, measure, trace);
  const isCut = (done !== undefined && done < 1) || shortened.has(`${trace} ${library}`);
  return ms === undefined ? "-" : (isCut ? ">=" : "") + ratio(ms, yjs);
}

function row(trace: string, name: string, yjs: string, ours: string, peers: readonly string[], first = ""): Row {
  const key = name === "remote, batch" && trace === "friendsforever" ? `${name}, concurrent` : name;
  return {
    figure: `${trace}: ${name}`,
    Yjs: yjs,
    "ours/Yjs": ours,
    target: TARGETS[key] ?? "",
    "first run": first,
    "Loro/Yjs": peers[0] ?? "",
    "Automerge/Yjs": peers[1] ?? "",
  };
}

const PEERS = isQuick ? [] : ["loro", "automerge"];

function timed(trace: string, name: string, measure: Measure): Row {
  const { yjs, ours } = best(measure, trace);
  const peers = PEERS.map((library) => peer(library, measure, trace, yjs.ms));
  const [time, first] = [figure(yjs.ms, "ms"), ratio(ours.firstMs, yjs.firstMs)];
  return row(trace, name, time, ratio(ours.ms, yjs.ms), peers, first);
}

function servicesNamed(trace: string): Row[] {
  const sizes = work("yjs", "prepare", trace);
  const peerSizes = PEERS.map((library) => work(library, "prepare", trace));
  for (const [i, { done }] of peerSizes.entries()) {
    if (done !== 1) shortened.add(`${trace} ${PEERS[i]!}`);
  }
  const rows: Row[] = [];
  if (!readTrace(directory, trace).isConcurrent) {
    rows.push(timed(trace, "local", "local"), timed(trace, "local, update each", "localTx"));
  }
  rows.push(timed(trace, "remote, singly", "remote"), timed(trace, "remote, batch", "batch"));
  rows.push(timed(trace, "encode", "encode"));
  const load = best("load", trace);
  const peers = PEERS.map((library) => peer(library, "load", trace, load.yjs.ms));
  const { ours: stored } = best("stored", trace);
  const yjsLoad = figure(load.yjs.ms, "ms");
  rows.push(row(trace, "load Yjs bytes", yjsLoad, ratio(load.ours.ms, load.yjs.ms), peers));
  rows.push(row(trace, "load stored form", yjsLoad, ratio(stored.ms, load.yjs.ms), peers));
  rows.push(row(trace, "open stored form, edit", yjsLoad, ratio(stored.touchMs, load.yjs.ms), []));
  const heap = best("heap", trace);
  rows.push(row(trace, "heap", figure(heap.yjs.bytes, "kB"), ratio(heap.ours.bytes, heap.yjs.bytes), []));
  rows.push(...sizeRows(trace, sizes, peerSizes, stored));
  return rows;
}

/** Edits near the end of a text with 32,000 formatted runs. Loro and Automerge are not measured. */
function formattingRows(): Row[] {
  const figures: readonly (readonly [string, Measure])[] = [
    ["typing in formatted text", "formattedTyping"],
    ["formatting", "formatting"],
    ["formatting, remote", "remoteFormatting"],
  ];
  return figures.map(([name, measure]) => {
    const { yjs, ours } = best(measure, "32,000 runs");
    const first = ratio(ours.firstMs, yjs.firstMs);
    return row("32,000 runs", name, figure(yjs.ms, "ms"), ratio(ours.ms, yjs.ms), [], first);
  });
}

function sizeRows(trace: string, yjs: Result, peers: readonly Result[], stored: Result): Row[] {
  const ours = work("quorate", "prepare", trace);
  const others = peers.map(({ bytes, done }) => (done === 1 ? ratio(bytes, yjs.bytes) : "-"));
  const size = figure(yjs.bytes, "kB");
  return [
    row(trace, "size, update", size, ratio(ours.bytes, yjs.bytes), others),
    row(trace, "size, stored form", size, ratio(stored.bytes, yjs.bytes), others),
  ];
}

try {
  const isRecorded = hasTraces(directory);
  if (!isRecorded) console.error(`no traces in ${directory} (--traces DIR); using a generated one`);
  const only = option("--trace");
  const all = isRecorded ? RECORDED : [GENERATED];
  const traces = only === undefined ? all : [only];
  const isFormattingOnly = process.argv.includes("--formatting");
  const rows: Row[] = [];
  if (option("--only") === "remote") {
    for (const trace of traces) {
      work("yjs", "prepare", trace);
      rows.push(timed(trace, "remote, singly", "remote"));
    }
  } else {
    if (!isFormattingOnly) {
      rows.push(
        ...traces.flatMap((trace) => servicesNamed(trace)),
        timed(traces[0]!, "3,000 past clients", "pastClients"),
      );
    }
    rows.push(...formattingRows());
  }
  report("CRDT documents: CPU time, heap and bytes as ratios to Yjs 13.6.33", rows);
} finally {
  rmSync(scratch, { recursive: true });
}
