/**
 * Measures `q.lock` as an application calls it, from the packed package, beside Redlock. Each system has three servers that sync every
 * write. The systems are warmed up, take turns, and the median of their rounds counts.
 *
 *     npm run bench -w bench -- locks [--beside DIR] [--quick]
 *
 * It needs `npm run peers -- redis redlock`. `--beside` adds the client and the servers of another checkout. `--quick` measures only
 * the two loads that the summary shows. `QUORATE_BENCH_MS` is the length of a round (2,000).
 *
 * Redlock has no queue, so its callers of one name would mostly sleep between their attempts, and it is left out of that load.
 */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { connect } from "quorate";

import { OTHER_CHECKOUT } from "../beside.ts";
import { HOST, nextPortBase, startQuorate } from "../clusters.ts";
import { install, ROOT } from "../package/installed.ts";
import { report, type Row } from "../report.ts";
import type { Load, Measured } from "./callers.ts";
import { startCallers, type System } from "./systems.ts";

const ROUNDS = 3;
const ms = Number(process.env["QUORATE_BENCH_MS"] ?? 2000);
const KEYS = 100_000;
const IS_QUICK = process.argv.includes("--quick");

const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const cleanups: (() => unknown)[] = [];

function untilEnd(system: System): System {
  cleanups.push(system.stop);
  return system;
}

async function quorate(name: string, checkout: string): Promise<System> {
  const project = path.join(scratch, name);
  install(checkout, project);
  const cluster = startQuorate({}, checkout);
  cleanups.push(() => cluster.stop());
  await cluster.ready;
  const addresses = cluster.ports.map((port) => `${HOST}:${port}`);
  return untilEnd(startCallers(name, "quorate", project, addresses));
}

async function redlock(): Promise<System> {
  const first = nextPortBase();
  const starting = [first, first + 1, first + 2].map(async (port) => {
    const directory = path.join(scratch, `redis-${port}`);
    mkdirSync(directory);
    const flags = ["--bind", HOST, "--port", String(port), "--dir", directory, "--save", "", "--protected-mode", "no"];
    const synced = ["--appendonly", "yes", "--appendfsync", "always"];
    const server = new Program(peerFile("redis", "env/bin/redis-server"), [...flags, ...synced]);
    cleanups.push(() => server.killed());
    await server.prints(/Ready to accept connections/);
    return `${HOST}:${port}`;
  });
  return untilEnd(startCallers("redlock", "redlock", peerFile("redlock", "."), await Promise.all(starting)));
}

/** Runs a load on each system in turn, and returns a row for each. The ratio compares the first system's rate with the row's. */
async function compare(what: string, systems: readonly System[], load: Omit<Load, "ms">): Promise<readonly Row[]> {
  const rounds = systems.map((): Measured[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [index, system] of systems.entries()) rounds[index]!.push(await system.run({ ...load, ms }));
  }
  const medians = rounds.map((all) => all.toSorted((a, b) => a.perSecond - b.perSecond)[ROUNDS >> 1]!);
  return medians.map(({ perSecond, clientUs }, index) => ({
    load: what,
    system: systems[index]!.name,
    "per s": Math.round(perSecond),
    "Quorate's ratio": (medians[0]!.perSecond / perSecond).toFixed(2),
    "client µs": Math.round(clientUs),
  }));
}

/** Stores the keys that an application might keep under its lock's name. */
async function fill({ addresses }: System): Promise<void> {
  await using q = connect(addresses);
  for (let first = 0; first < KEYS; first += 100) {
    await q.txn((tx) => {
      for (let n = first; n < first + 100; n++) tx.put(`invoices/${n}`, "paid");
    });
  }
}

try {
  const ours = await quorate("quorate", ROOT);
  const checkouts = OTHER_CHECKOUT === undefined ? [ours] : [ours, await quorate("beside", OTHER_CHECKOUT)];
  const all = [...checkouts, await redlock()];
  // Node optimises a function only after thousands of calls, so our servers and our client need about half a minute to reach their speed.
  for (const system of all) {
    for (const call of ["put", "lock"] as const) {
      for (const callers of [64, 8, 2]) await system.run({ call, callers, ms: 3 * ms });
    }
  }
  const rows = [
    ...(await compare("64 callers, separate names", all, { call: "lock", callers: 64 })),
    ...(await compare("one caller", all, { call: "lock", callers: 1, name: "invoices" })),
  ];
  if (!IS_QUICK) {
    for (const system of checkouts) await system.run({ call: "lock", callers: 8, name: "hot", ms: 3 * ms });
    rows.push(...(await compare("8 callers of one name", checkouts, { call: "lock", callers: 8, name: "hot" })));
    rows.push(...(await compare("puts, 64 callers", checkouts, { call: "put", callers: 64 })));
    rows.push(...(await compare("puts, one caller", checkouts, { call: "put", callers: 1 })));
    await fill(ours);
    rows.push(...(await compare("one caller, 100,000 keys", [ours], { call: "lock", callers: 1, name: "invoices" })));
  }
  report("locks taken and released, three servers, synced writes", rows);
} finally {
  await Promise.all(cleanups.map((cleanup) => cleanup()));
  rmSync(scratch, { recursive: true });
}
