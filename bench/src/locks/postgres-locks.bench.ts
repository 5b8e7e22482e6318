/**
 * Measures the client on PostgreSQL, from the packed package, beside verrou with Knex on the same server. The two are
 * warmed up and take turns, and each cell is the median of their rounds with its range. Processor time is that of the
 * client and the database together.
 *
 *     npm run bench -w bench -- postgres-locks [--only locks|idle]
 *
 * It needs `npm run peers -- debian verrou`. `idle` compares an idle instance behind PgBouncer with one that connects
 * directly. `QUORATE_BENCH_MS` is the length of a round (1,500).
 */

import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import type { Quorate } from "quorate";

import { cpuSecondsWithChildren } from "../clusters.ts";
import { install, ROOT } from "../package/installed.ts";
import { BASELINE, OURS, Samples, setting } from "../samples.ts";
import type { Load } from "./callers.ts";
import { startCallers, type System } from "./systems.ts";

const ROUNDS = setting("ROUNDS", 5);
const IDLE_SECONDS = 20;
const { only } = parseArgs({ strict: false, options: { only: { type: "string" } } }).values;
const ms = setting("MS", 1500);

const project = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const server = new PostgresServer();
const pooler = new PgBouncer(server);
const systems: System[] = [];
const samples = new Samples();

/**
 * @param isRepeated - Whether this load has run before on another disk. It then needs no warm-up, and only its rate is
 *   news.
 */
async function compare(who: string, load: Pick<Load, "callers" | "name">, isRepeated = false): Promise<void> {
  for (const { run } of isRepeated ? [] : systems) await run({ ...load, call: "lock", ms: 5 * ms });
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, run } of systems) {
      const before = cpuSecondsWithChildren(server.pid!);
      const { perSecond, clientUs, calls, longestMs } = await run({ ...load, call: "lock", ms });
      const databaseUs = (1e6 * (cpuSecondsWithChildren(server.pid!) - before)) / calls;
      samples.add(name, `locks, ${who}`, perSecond, "/s");
      if (isRepeated) continue;
      samples.add(name, `CPU time per lock, ${who}`, clientUs + databaseUs, "µs");
      samples.addDetail(name, `client's CPU time per lock, ${who}`, clientUs, "µs");
      if (load.name === "hot") samples.add(name, `longest wait, ${who}`, longestMs, "ms");
    }
  }
}

/**
 * Counts an idle instance's statements in the server's log. Then it measures how soon the instance reacts.
 */
async function idle(system: string, address: string): Promise<void> {
  const connect = (): Quorate => createRequire(path.join(project, "package.json"))("quorate").connect(address);
  await using q = connect();
  let onFlag: (() => void) | undefined;
  void q.every("report", { cron: "0 4 1 1 *" }, () => {});
  await q.live("flags/", () => onFlag?.());
  await q.register("web", "10.0.0.5:80");
  await pause(5000);
  for (let round = 0; round < 3; round++) {
    const before = server.loggedStatements();
    await pause(1000 * IDLE_SECONDS);
    samples.add(system, `sent in ${IDLE_SECONDS} idle seconds`, server.loggedStatements() - before, "statements");
  }

  await using writer = connect();
  for (let n = 0; n < ROUNDS; n++) {
    await pause(500 * Math.random());
    const startMs = performance.now();
    await Promise.all([new Promise<void>((resolve) => (onFlag = resolve)), writer.put("flags/new", String(startMs))]);
    samples.add(system, "time until a changed flag arrives", performance.now() - startMs, "ms");
  }
  const takeovers = Array.from({ length: ROUNDS }, async (_, n) => {
    const holder = connect();
    await new Promise((resolve) => void holder.lock(`job-${n}`, () => new Promise(resolve)));
    const next = q.lock(`job-${n}`, () => performance.now());
    // The holders stop at different times between two renewals. A lock whose work still runs is not released, as in a
    // crash.
    await pause(700 * n);
    const startMs = performance.now();
    await holder.close({ timeoutMs: 0 });
    samples.add(system, "time to take over a dead holder's lock", (await next) - startMs, "ms");
  });
  await Promise.all(takeovers);
}

try {
  install(ROOT, project);
  symlinkSync(peerFile("verrou", "node_modules/pg"), path.join(project, "node_modules/pg"));
  await server.start();
  const address = await server.addDatabase("app");
  if (only !== "idle") {
    systems.push(
      startCallers(OURS, "quorate", project, [address]),
      startCallers("verrou", "verrou", peerFile("verrou", "."), [address]),
    );
    await compare("16 callers with separate locks", { callers: 16 });
    await compare("one caller", { callers: 1 });
    await compare("16 callers of one lock", { callers: 16, name: "hot" });
    // With these settings, PostgreSQL waits a millisecond before each flush of its log, and concurrent commits still
    // share one.
    await server.configure("commit_siblings", "0");
    await server.configure("commit_delay", "1000");
    await compare("one caller, slow disk", { callers: 1 }, true);
    await compare("16 callers of one lock, slow disk", { callers: 16, name: "hot" }, true);
    await server.configure("commit_delay", "0");
    for (const system of systems) system.stop();
  }
  if (only !== "locks") {
    await server.configure("log_statement", "all");
    await pooler.start();
    const pooled = address.replace(new URL(address).host, new URL(pooler.url).host);
    await idle(OURS, pooled);
    await idle(BASELINE, address);
  }
  samples.print("The client on PostgreSQL");
} finally {
  for (const system of systems) system.stop();
  await Promise.all([pooler.remove(), server.remove()]);
  rmSync(project, { recursive: true });
}
