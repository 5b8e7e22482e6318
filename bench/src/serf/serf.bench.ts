/**
 * Compares what an idle `quorate agent` costs with what HashiCorp's `serf agent` costs. An agent runs on every machine
 * of a fleet and is idle nearly all the time, so its memory and CPU time at rest matter most.
 *
 *     npm run bench -w bench -- serf
 *
 * In each round, each program forms a new cluster of five agents with its default settings. Both clusters run at the
 * same time. The processor time is reported twice: for the first minute after the joins, and for the time after that,
 * whose length is `QUORATE_BENCH_MS` (15,000).
 */

import { setTimeout as pause } from "node:timers/promises";

import { ownAddress } from "@quorate/testkit/addresses";
import { COMMAND } from "@quorate/testkit/node-process";
import { installPeer, peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";

import { cpuSeconds, residentMegabytes } from "../clusters.ts";
import { median } from "../figures.ts";
import { OURS, Samples, setting } from "../samples.ts";

const AGENTS = 5;
const ROUNDS = setting("ROUNDS", 3);
const MEASURED_MS = setting("MS", 15_000);
/**
 * By then the gossip about the joins has died down, and V8 has made the two full collections that follow a start.
 * `--trace-gc` shows them between 30 and 40 s after the start on Node 26.
 */
const SETTLING_MS = 60_000;
const samples = new Samples();
const agents: Program[] = [];

/** Starts a cluster of agents with the given command, and returns their process ids. */
async function startCluster(program: string, ...args: readonly string[]): Promise<readonly number[]> {
  const hosts = Array.from({ length: AGENTS }, () => ownAddress());
  for (const [i, host] of hosts.entries()) {
    const join = i === 0 ? [] : [`-join=${hosts[0]}:7946`];
    const agent = new Program(program, [
      ...args,
      `-node=a${i}`,
      `-bind=${host}:7946`,
      `-rpc-addr=${host}:7373`,
      ...join,
    ]);
    agents.push(agent);
    await agent.prints(i === 0 ? /Serf agent running!/ : /Join completed/);
  }
  return agents.slice(-AGENTS).map(({ pid }) => pid);
}

/** Watches a new cluster, and records the share of one core that its average agent uses, and an agent's memory. */
async function watch(name: string, pids: readonly number[]): Promise<void> {
  const percentOfCore = async (ms: number): Promise<number> => {
    const before = cpuSeconds(pids);
    await pause(ms);
    return (100 * (cpuSeconds(pids) - before)) / AGENTS / (ms / 1000);
  };
  samples.add(name, "CPU use of an idle agent, first minute", await percentOfCore(SETTLING_MS), "%");
  samples.add(name, "CPU use of an idle agent, after a minute", await percentOfCore(MEASURED_MS), "%");
  samples.add(name, "memory of an idle agent", median(residentMegabytes(pids)), "MB");
}

installPeer("hashicorp-serf");
for (let round = 0; round < ROUNDS; round++) {
  try {
    const ours = await startCluster(process.execPath, COMMAND, "agent");
    const theirs = await startCluster(peerFile("hashicorp-serf", "serf"), "agent");
    await Promise.all([watch(OURS, ours), watch("Serf", theirs)]);
  } finally {
    await Promise.all(agents.splice(0).map((agent) => agent.killed()));
  }
}
samples.print(`One idle agent in a cluster of ${AGENTS}`);
