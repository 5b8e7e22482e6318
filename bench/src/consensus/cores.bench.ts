/**
 * Measures the cost of the consensus protocols without real I/O. Each runs on three simulated nodes under the same
 * load, with invariant checks off. We report messages, bytes, syncs and CPU time per command. CPU time is given
 * relative to Raft, and to a baseline that simulates the same number of empty events.
 *
 *     npm run bench -w bench -- cores [--beside DIR]
 *
 * With `--beside`, the protocols of another built checkout take turns with ours, each in its own process. Each one's
 * best round counts, because other programs on the machine can only slow it down. `QUORATE_BENCH_ROUNDS` is the number
 * of rounds (default 5).
 */

import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

import { engines } from "@quorate/host";
import type { Context, NodeId, Process, VocabularyOf } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { OTHER_CHECKOUT } from "../beside.ts";
import { bestOfAll, type Counted, loadCore, PACES, secondsSince } from "./core-load.ts";
import type { CoreSpeed } from "./core-speeds.ts";
import { report, type Row } from "../report.ts";

type EchoVocabulary = VocabularyOf<{ Message: number }>;

/** The baseline process, which does nothing but bounce numbers between two nodes. */
class Echo implements Process<EchoVocabulary> {
  onStart(ctx: Context<EchoVocabulary>): void {
    for (let i = 0; i < 10; i++) ctx.sendEagerly(ctx.self === "a" ? "b" : "a", i);
  }

  onMessage(ctx: Context<EchoVocabulary>, from: NodeId, message: number): void {
    ctx.sendEagerly(from, message + 1);
  }
}

function floor(events: number): number {
  const simulation = new Simulation<EchoVocabulary, Echo>({ seed: 1, nodes: ["a", "b"], create: () => new Echo() });
  const started = process.cpuUsage();
  while (simulation.steps < events) simulation.step();
  return secondsSince(started);
}

function measureAll(): readonly Row[] {
  return PACES.flatMap((perMs) => {
    const best = bestOfAll(engines, perMs);
    const { seconds: raftSeconds, commits: raftCommits } = best.get("raft")!;
    return [...best].map(([engine, { events, commits, seconds }]) => {
      const counted: Counted = { messages: 0, bytes: 0, syncs: 0 };
      const { commits: all } = loadCore(engines[engine], perMs, counted);
      return {
        "proposals/ms": perMs,
        engine,
        "commits/s": Math.round(commits / seconds),
        "cost of raft's": (seconds / commits / (raftSeconds / raftCommits)).toFixed(2),
        "events/s of floor": (floor(events) / seconds).toFixed(2),
        "messages each": (counted.messages / all).toFixed(2),
        "bytes each": Math.round(counted.bytes / all),
        "syncs each": (counted.syncs / all).toFixed(2),
      };
    });
  });
}

function speedsOf(checkout: string): readonly CoreSpeed[] {
  const worker = fileURLToPath(new URL("core-speeds.js", import.meta.url));
  const { stdout, status } = spawnSync(process.execPath, [worker, checkout], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  if (status !== 0) throw new Error(`the engines of ${checkout} cannot be measured`);
  return JSON.parse(stdout) as readonly CoreSpeed[];
}

function compare(other: string): readonly Row[] {
  const here = fileURLToPath(new URL("../../..", import.meta.url));
  const turns = Array.from({ length: Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 5) }, () => {
    return { there: speedsOf(other), here: speedsOf(here) };
  });
  return turns[0]!.here.map(({ perMs, engine }, i) => {
    const there = Math.max(...turns.map((turn) => turn.there[i]!.commitsPerSecond));
    const own = Math.max(...turns.map((turn) => turn.here[i]!.commitsPerSecond));
    return {
      "proposals/ms": perMs,
      engine,
      "commits/s there": Math.round(there),
      "commits/s here": Math.round(own),
      ratio: (own / there).toFixed(2),
    };
  });
}

const rows = OTHER_CHECKOUT === undefined ? measureAll() : compare(OTHER_CHECKOUT);
report("Consensus cores, three nodes in memory, 100-byte commands, CPU time", rows);
