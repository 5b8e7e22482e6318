/**
 * Measures `open` from quorate/consensus with a state that is on disk and not in memory. Three processes grow a file to
 * 500 MB, with one caller each, in commands of 256 KiB. Their snapshots are not isolated.
 *
 * It reports the longest time in which no member executed a new command. It then compares the peak memory of a member
 * that restarts with that of one which starts empty and fetches the state, and with that of a member of an empty
 * cluster.
 *
 * `QUORATE_BENCH_SCALE` (1) multiplies the size of the state, and `--quick` takes a fifth of it.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";
import { Program } from "@quorate/testkit/programs";

import { report } from "../report.ts";

interface Status {
  readonly appliedAt: Readonly<Record<string, number>>;
  readonly snapshots: number;
  readonly restores: number;
  readonly peakBytes: number;
}

const NAMES = ["a", "b", "c"];
const SCALE = process.argv.includes("--quick") ? 0.2 : Number(process.env["QUORATE_BENCH_SCALE"] ?? 1);
const COMMANDS = Math.round((SCALE * 500e6) / (256 << 10));
/** Each caller sends at most one command in this time, which makes 20 MB per second for the three. */
const PAUSE_MS = 40;
const WAIT_MS = 900_000;

const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-open-state-"));
const host = ownAddress();
const addresses = JSON.stringify(Object.fromEntries(NAMES.map((name, i) => [name, `${host}:${7101 + i}`])));
const members = new Map<string, Program>();

async function start(name: string): Promise<void> {
  const file = fileURLToPath(new URL("stored-member.js", import.meta.url));
  const member = new Program(process.execPath, [file, name, path.join(directory, name), addresses]);
  members.set(name, member);
  await member.until("the member is open", () => member.lines.length > 0, WAIT_MS);
}

async function ask(name: string, line: string): Promise<Status> {
  const member = members.get(name)!;
  const { length } = member.lines;
  member.write(`${line}\n`);
  return JSON.parse(await member.until("the member answers", () => member.lines[length], WAIT_MS));
}

/** The longest time between the first executions of two consecutive commands, on whichever members they were. */
function longestGapMs(statuses: readonly Status[]): number {
  const positions = new Set(statuses.flatMap(({ appliedAt }) => Object.keys(appliedAt)));
  const times = Array.from(positions, (at) => Math.min(...statuses.map(({ appliedAt }) => appliedAt[at] ?? Infinity)));
  const sorted = times.toSorted((a, b) => a - b);
  return Math.max(...sorted.slice(1).map((time, i) => time - sorted[i]!));
}

async function peakAfterStart(name: string, isEmpty: boolean): Promise<number> {
  await members.get(name)!.killed();
  if (isEmpty) fs.rmSync(path.join(directory, name), { recursive: true });
  await start(name);
  return (await ask(name, "read")).peakBytes;
}

try {
  await Promise.all(NAMES.map(start));
  const [{ peakBytes: idleBytes }] = await Promise.all([ask("a", "read"), ask("b", "read"), ask("c", "read")]);
  await Promise.all(NAMES.map((name) => ask(name, `load ${COMMANDS} ${PAUSE_MS}`)));
  const statuses = await Promise.all(NAMES.map((name) => ask(name, "read")));
  const restartBytes = await peakAfterStart("c", false);
  const emptyBytes = await peakAfterStart("c", true);
  const megabytes = (bytes: number): number => Math.round(bytes / 1e6);
  report("open with a state on disk", [
    {
      "state MB": megabytes(fs.statSync(path.join(directory, "a/state")).size),
      snapshots: statuses.reduce((sum, { snapshots }) => sum + snapshots, 0),
      transfers: statuses.reduce((sum, { restores }) => sum + restores, 0),
      "longest gap ms": Math.round(longestGapMs(statuses)),
      "empty cluster MB": megabytes(idleBytes),
      "starts empty MB": megabytes(emptyBytes),
      "restarts MB": megabytes(restartBytes),
      ratio: (restartBytes / emptyBytes).toFixed(2),
    },
  ]);
} finally {
  await Promise.all(Array.from(members.values(), (member) => member.killed()));
  fs.rmSync(directory, { recursive: true, force: true });
}
