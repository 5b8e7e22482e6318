/**
 * Measures the client on PostgreSQL, from the packed package, beside verrou with Knex on the same server. The two are warmed up and take
 * turns, and each cell is the median of their rounds with its range. Processor time is that of the client and the database together.
 *
 *     npm run bench -w bench -- postgres-locks [--quick]
 *
 * It needs `npm run peers -- debian verrou`. `--quick` leaves out the idle instance, which takes three minutes.
 * `QUORATE_BENCH_MS` is the length of a round (2,000).
 */

import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import type { Quorate } from "quorate";

import { install, ROOT } from "../package/installed.ts";
import { report, type Row } from "../report.ts";
import type { Load, Measured } from "./callers.ts";
import { startCallers, type System } from "./systems.ts";

const ROUNDS = 5;
const IDLE_SECONDS = 60;
const ms = Number(process.env["QUORATE_BENCH_MS"] ?? 2000);

const project = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const server = new PostgresServer();
const pooler = new PgBouncer(server);
const systems: System[] = [];

/** Returns the processor time of a process and its descendants, including those that have ended, in microseconds. */
function processorUs(pid: number): number {
  try {
    const ticks = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ").slice(11, 15);
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
    return [...ticks.map((each) => 10_000 * Number(each)), ...children.map((each) => processorUs(Number(each)))].reduce(
      (a, b) => a + b,
    );
  } catch {
    // The process has just ended.
    return 0;
  }
}

function spread(samples: readonly number[], digits = 0): string {
  const sorted = samples.toSorted((a, b) => a - b).map((sample) => sample.toFixed(digits));
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}

async function compare(what: string, load: Pick<Load, "callers" | "name">): Promise<readonly Row[]> {
  const rounds = systems.map((): (Measured & { readonly totalUs: number })[] => []);
  for (const system of systems) await system.run({ ...load, call: "lock", ms: 5 * ms });
  for (let round = 0; round < ROUNDS; round++) {
    for (const [index, system] of systems.entries()) {
      const before = processorUs(server.pid!);
      const measured = await system.run({ ...load, call: "lock", ms });
      rounds[index]!.push({
        ...measured,
        totalUs: measured.clientUs + (processorUs(server.pid!) - before) / measured.calls,
      });
    }
  }
  return rounds.map((own, index) => ({
    load: what,
    system: systems[index]!.name,
    "per s": spread(own.map(({ perSecond }) => perSecond)),
    "client µs": spread(own.map(({ clientUs }) => clientUs)),
    "total µs": spread(own.map(({ totalUs }) => totalUs)),
    "to verrou's": spread(
      own.map(({ totalUs }, round) => totalUs / rounds[1]![round]!.totalUs),
      2,
    ),
    "longest call to median": spread(
      own.map(({ longestToMedian }) => longestToMedian),
      1,
    ),
  }));
}

/** Counts the messages that an idle instance sends, in the server's log. Then it measures how soon the instance reacts. */
async function idle(way: string, address: string): Promise<Row> {
  const connect = (): Quorate => createRequire(path.join(project, "package.json"))("quorate").connect(address);
  const statements = (): number => server.log.split("LOG:  statement:").length;
  await using q = connect();
  let onFlag: (() => void) | undefined;
  void q.every("report", { cron: "0 4 1 1 *" }, () => {});
  await q.live("flags/", () => onFlag?.());
  await q.register("web", "10.0.0.5:80");
  await pause(5000);
  const before = statements();
  await pause(1000 * IDLE_SECONDS);
  const perSecond = (statements() - before) / IDLE_SECONDS;

  await using writer = connect();
  const flags: number[] = [];
  for (let n = 0; n < 15; n++) {
    await pause(500 * Math.random());
    const startMs = performance.now();
    await Promise.all([new Promise<void>((resolve) => (onFlag = resolve)), writer.put("flags/new", String(startMs))]);
    flags.push(performance.now() - startMs);
  }
  const takeovers = Array.from({ length: ROUNDS }, async (_, n) => {
    const holder = connect();
    await new Promise((resolve) => void holder.lock(`job-${n}`, () => new Promise(resolve)));
    const next = q.lock(`job-${n}`, () => performance.now());
    // The holders stop at different times between two renewals. A lock whose work still runs is not released, as in a crash.
    await pause(700 * n);
    const startMs = performance.now();
    await holder.close({ timeoutMs: 0 });
    return (await next) - startMs;
  });
  return {
    way,
    "statements per s": perSecond.toFixed(2),
    "flag ms": spread(flags),
    "takeover ms": spread(await Promise.all(takeovers)),
  };
}

try {
  install(ROOT, project);
  symlinkSync(peerFile("verrou", "node_modules/pg"), path.join(project, "node_modules/pg"));
  await server.start();
  const address = await server.addDatabase("app");
  systems.push(
    startCallers("quorate", "quorate", project, [address]),
    startCallers("verrou", "verrou", peerFile("verrou", "."), [address]),
  );
  report("locks taken and released on PostgreSQL", [
    ...(await compare("16 callers, separate names", { callers: 16 })),
    ...(await compare("one caller", { callers: 1 })),
    ...(await compare("16 callers of one name", { callers: 16, name: "hot" })),
  ]);
  for (const system of systems) system.stop();
  if (!process.argv.includes("--quick")) {
    await server.configure("log_statement", "all");
    await pooler.start();
    const pooled = address.replace(new URL(address).host, new URL(pooler.url).host);
    report("an idle instance with a job, a flag and a registration", [
      await idle("directly", address),
      await idle("PgBouncer", pooled),
    ]);
  }
} finally {
  for (const system of systems) system.stop();
  await Promise.all([pooler.remove(), server.remove()]);
  rmSync(project, { recursive: true });
}
