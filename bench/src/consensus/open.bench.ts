/**
 * Compares the CPU time per command of `open` from quorate/consensus with that of hashicorp/raft on BoltDB. Each system
 * runs as three processes, with synced writes and its default settings, and the CPU time of all three is added up.
 *
 * The callers run in the leader's process, and each waits for a result before it sends its next command. A command is
 * 90 bytes of JSON that set a key in a map.
 *
 * The first run builds hashicorp/raft from Debian's packages. `QUORATE_BENCH_SCALE` (1) multiplies the number of
 * commands, and `--quick` leaves out `open` with TLS and the load with 1,024 callers.
 *
 * `--network` compares the rates instead, with a round trip of 2 ms, a flush of 1 ms, and callers in all three
 * processes. It needs root.
 */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { ownAddress } from "@quorate/testkit/addresses";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { enterNetwork, HAS_NETWORK, rowName, verified } from "../network/network.ts";
import { spread } from "../network/spread.ts";
import { counted, OURS, Samples, setting } from "../samples.ts";

interface Status {
  readonly isLeader: boolean;
  readonly applied: number;
  readonly cpuUs: number;
  /** How long the member took to execute the line that it answers. */
  readonly loadUs: number;
}

const NAMES = ["a", "b", "c"];
const IS_QUICK = HAS_NETWORK || process.argv.includes("--quick");
const ROUNDS = setting("ROUNDS", 3);
const SCALE = setting("SCALE", 1);
/**
 * `warmUp` commands run before each load is measured. V8 compiles a function only after it has run often, and most of
 * ours run once for each batch. So a lone caller needs thousands of commands of its own to warm them up.
 */
const LOADS = [
  ...(IS_QUICK ? [] : [{ callers: 1024, warmUp: 50_000, commands: 100_000 }]),
  { callers: 64, warmUp: 20_000, commands: 20_000 },
  HAS_NETWORK ? { callers: 1, warmUp: 6000, commands: 900 } : { callers: 1, warmUp: 15_000, commands: 1500 },
];
const FIRST_COMMANDS = 1000 * SCALE;
const LOAD_MS = 300_000;

async function ask(member: Program, line: string): Promise<Status> {
  const { length } = member.lines;
  member.write(`${line}\n`);
  return JSON.parse(await member.until("the member answers", () => member.lines[length], LOAD_MS));
}

/** Executes commands on the leader, or with a network on all members, and waits until all have applied them. */
async function run(members: readonly Program[], callers: number, commands: number) {
  const statuses = () => Promise.all(members.map((member) => ask(member, "status")));
  const before = await until(() => statuses().then((all) => all.some(({ isLeader }) => isLeader) && all));
  const busy = HAS_NETWORK ? members : [members[before.findIndex(({ isLeader }) => isLeader)]!];
  const share = Math.ceil(commands / busy.length);
  const answers = await spread(busy.length, callers, ({ member, clients }) =>
    ask(busy[member]!, `load ${clients} ${share}`),
  );
  // The members time their loads themselves, because `ask` notices an answer only when it polls.
  const times = answers.map(({ loadUs }) => loadUs / 1e6);
  const seconds = callers === 1 ? times.reduce((sum, time) => sum + time) : Math.max(...times);
  // The leader has applied every command by now, so the others have caught up when they agree with it.
  const after = await until(() =>
    statuses().then((all) => all.every(({ applied }) => applied === all[0]!.applied) && all),
  );
  const cpuUs = after.reduce((sum, each, i) => sum + each.cpuUs - before[i]!.cpuUs, 0);
  return { cpuUs: cpuUs / (share * busy.length), rate: (share * busy.length) / seconds };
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
  samples[HAS_NETWORK ? "addDetail" : "add"](system, rowName(`CPU time per command, ${who}`), cpuUs, "µs");
  samples[HAS_NETWORK ? "add" : "addDetail"](system, rowName(`commands, ${who}`), rate, "/s");
}

installPeer("hashicorp-raft");
if (HAS_NETWORK) await enterNetwork();
await withClusters(async (clusters) => {
  for (const { callers, warmUp, commands } of LOADS) {
    for (const [system, members] of clusters) {
      const pids = members.map(({ pid }) => pid);
      await verified(system, pids, () => run(members, callers, warmUp * SCALE));
    }
    for (let round = 0; round < ROUNDS; round++) {
      for (const [system, members] of clusters) {
        record(system, counted(callers, "caller"), await run(members, callers, commands * SCALE));
      }
    }
  }
});
const coldStarts = HAS_NETWORK ? 0 : ROUNDS;
for (let round = 0; round < coldStarts; round++) {
  await withClusters(async (clusters) => {
    for (const [system, members] of clusters) {
      record(system, `one caller, first ${counted(FIRST_COMMANDS, "command")}`, await run(members, 1, FIRST_COMMANDS));
    }
  });
}
samples.print("open beside hashicorp/raft");
