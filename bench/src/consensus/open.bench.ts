/**
 * Compares the CPU time per command of `open` from quorate/consensus with that of hashicorp/raft on BoltDB. Each system
 * runs as three processes, with synced writes and its default settings, and the CPU time of all three is added up.
 *
 * The callers run in the leader's process, and each waits for a result before it sends its next command. A command is
 * 90 bytes of JSON that set a key in a map.
 *
 * The first run builds hashicorp/raft from Debian's packages. `QUORATE_BENCH_SCALE` (1) multiplies the number of
 * commands, and `--quick` leaves out `open` with TLS and the load with 1,024 callers.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { counted, OURS, Samples, setting } from "../samples.ts";

interface Status {
  readonly isLeader: boolean;
  readonly applied: number;
  readonly cpuUs: number;
}

const NAMES = ["a", "b", "c"];
const IS_QUICK = process.argv.includes("--quick");
const ROUNDS = setting("ROUNDS", 3);
const SCALE = setting("SCALE", 1);
/**
 * `warmUp` commands run before each load is measured. V8 compiles a function only after it has run often, and most of
 * ours run once for each batch. So a lone caller needs thousands of commands of its own to warm them up.
 */
const LOADS = [
  ...(IS_QUICK ? [] : [{ callers: 1024, warmUp: 50_000, commands: 100_000 }]),
  { callers: 64, warmUp: 20_000, commands: 20_000 },
  { callers: 1, warmUp: 15_000, commands: 1500 },
];
const FIRST_COMMANDS = 1000 * SCALE;
const LOAD_MS = 300_000;

async function ask(member: Program, line: string): Promise<Status> {
  const { length } = member.lines;
  member.write(`${line}\n`);
  return JSON.parse(await member.until("the member answers", () => member.lines[length], LOAD_MS));
}

/** Executes commands on the leader, and waits until all members have applied them. */
async function run(members: readonly Program[], callers: number, commands: number) {
  const statuses = () => Promise.all(members.map((member) => ask(member, "status")));
  const before = await until(() => statuses().then((all) => all.some(({ isLeader }) => isLeader) && all));
  const startMs = performance.now();
  const { applied } = await ask(members[before.findIndex(({ isLeader }) => isLeader)]!, `load ${callers} ${commands}`);
  const seconds = (performance.now() - startMs) / 1000;
  const after = await until(() => statuses().then((all) => all.every((each) => each.applied === applied) && all));
  const cpuUs = after.reduce((sum, each, i) => sum + each.cpuUs - before[i]!.cpuUs, 0);
  return { cpuUs: cpuUs / commands, rate: commands / seconds };
}

/** Starts a new cluster of each system, and passes their members to `use`. */
async function withClusters(use: (clusters: ReadonlyMap<string, readonly Program[]>) => Promise<void>): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  const start = ([program, ...first]: readonly string[], ...last: readonly string[]): readonly Program[] => {
    const host = ownAddress();
    const addresses = JSON.stringify(Object.fromEntries(NAMES.map((name, i) => [name, `${host}:${7001 + i}`])));
    return NAMES.map(
      (name) => new Program(program!, [...first, name, path.join(directory, host + name), addresses, ...last]),
    );
  };
  const ours = [process.execPath, fileURLToPath(new URL("open-member.js", import.meta.url))];
  const clusters = new Map([
    [OURS, start(ours)],
    ["hashicorp/raft", start([peerFile("hashicorp-raft", "member")])],
  ]);
  if (!IS_QUICK) clusters.set("Quorate with TLS", start(ours, "a secret for the benchmark"));
  const members = [...clusters.values()].flat();
  try {
    await Promise.all(members.map((member) => member.prints(/ready\n/)));
    await use(clusters);
  } finally {
    await Promise.all(members.map((member) => member.killed()));
    fs.rmSync(directory, { recursive: true });
  }
}

const samples = new Samples();

function record(system: string, who: string, { cpuUs, rate }: { cpuUs: number; rate: number }): void {
  samples.add(system, `CPU time per command, ${who}`, cpuUs, "µs");
  samples.addDetail(system, `commands, ${who}`, rate, "/s");
}

installPeer("hashicorp-raft");
await withClusters(async (clusters) => {
  for (const { callers, warmUp, commands } of LOADS) {
    for (const members of clusters.values()) await run(members, callers, warmUp * SCALE);
    for (let round = 0; round < ROUNDS; round++) {
      for (const [system, members] of clusters) {
        record(system, counted(callers, "caller"), await run(members, callers, commands * SCALE));
      }
    }
  }
});
for (let round = 0; round < ROUNDS; round++) {
  await withClusters(async (clusters) => {
    for (const [system, members] of clusters) {
      record(system, `one caller, first ${counted(FIRST_COMMANDS, "command")}`, await run(members, 1, FIRST_COMMANDS));
    }
  });
}
samples.print("open beside hashicorp/raft");
