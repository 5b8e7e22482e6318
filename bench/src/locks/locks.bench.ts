/**
 * Measures `q.lock` as an application calls it, from the packed package, beside Redlock and beside the `etcd3`
 * package's lock on a real etcd. Each system has three servers that sync every write. The systems are warmed up, and
 * then take turns.
 *
 *     npm run bench -w bench -- locks [--beside DIR] [--quick] [--network]
 *
 * It needs `npm run peers -- redis redlock etcd etcd3`. `--beside` adds the client and the servers of another checkout,
 * and `--quick` leaves out the puts. `--network` adds a round trip of 2 ms and a flush of 1 ms, and needs root. It
 * takes the package from the checkout's build, because npm's registry is out of reach. `QUORATE_BENCH_MS` is the length
 * of a round (1,500).
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { peerFile } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";
import { connect } from "quorate";

import { OTHER_CHECKOUT } from "../beside.ts";
import { addressesOf, HOST, nextPortBase, startEtcd, startQuorate } from "../clusters.ts";
import { enterNetwork, HAS_NETWORK, rowName, verified } from "../network/network.ts";
import { install, ROOT } from "../package/installed.ts";
import { counted, OURS, Samples, setting } from "../samples.ts";
import type { Load } from "./callers.ts";
import { startCallers, type System } from "./systems.ts";

const ROUNDS = setting("ROUNDS", 5);
const ms = setting("MS", 1500);
const KEYS = 100_000;
const IS_QUICK = process.argv.includes("--quick");

if (HAS_NETWORK) await enterNetwork();
const samples = new Samples();
const scratch = mkdtempSync(path.join(tmpdir(), "quorate-bench-"));
const cleanups: (() => unknown)[] = [];

/** Checks a system whose servers have these process ids, and keeps it until the benchmark ends. */
async function untilEnd(system: System, pids: readonly number[]): Promise<System> {
  cleanups.push(system.stop);
  await verified(system.name, pids, () => system.run({ call: "lock", callers: 3, ms }));
  return system;
}

async function quorate(name: string, checkout: string): Promise<System> {
  const project = HAS_NETWORK ? checkout : path.join(scratch, name);
  if (!HAS_NETWORK) install(checkout, project);
  const cluster = startQuorate({}, checkout);
  cleanups.push(() => cluster.stop());
  await cluster.ready;
  return untilEnd(startCallers(name, "quorate", project, addressesOf(cluster)), cluster.pids());
}

async function etcd3(): Promise<System> {
  const cluster = startEtcd();
  cleanups.push(() => cluster.stop());
  await cluster.leader();
  return untilEnd(startCallers("etcd3", "etcd3", peerFile("etcd3", "."), addressesOf(cluster)), cluster.pids());
}

async function redlock(): Promise<System> {
  const first = nextPortBase();
  const pids: number[] = [];
  const starting = [first, first + 1, first + 2].map(async (port) => {
    const directory = path.join(scratch, `redis-${port}`);
    mkdirSync(directory);
    const flags = ["--bind", HOST, "--port", String(port), "--dir", directory, "--save", "", "--protected-mode", "no"];
    const synced = ["--appendonly", "yes", "--appendfsync", "always"];
    const server = new Program(peerFile("redis", "env/bin/redis-server"), [...flags, ...synced]);
    cleanups.push(() => server.killed());
    pids.push(server.pid);
    await server.prints(/Ready to accept connections/);
    return `${HOST}:${port}`;
  });
  return untilEnd(startCallers("Redlock", "redlock", peerFile("redlock", "."), await Promise.all(starting)), pids);
}

/** Runs a load on each system in turn. */
async function compare(callers: string, systems: readonly System[], load: Omit<Load, "ms">): Promise<void> {
  const who = rowName(callers);
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, run } of systems) {
      const { perSecond, clientUs, longestMs } = await run({ ...load, ms });
      samples.add(name, `${load.call}s, ${who}`, perSecond, "/s");
      samples.addDetail(name, `client's CPU time per ${load.call}, ${who}`, clientUs, "µs");
      if (load.name === "hot") samples.add(name, `longest wait, ${who}`, longestMs, "ms");
    }
  }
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

/** Stores the same keys as {@link fill} on each Redis server. */
function fillRedis({ addresses }: System): void {
  const script = `for n = 0, ${KEYS - 1} do redis.call("set", "invoices/" .. n, "paid") end`;
  for (const address of addresses) {
    execFileSync(peerFile("redis", "env/bin/redis-cli"), ["-e", "-u", `redis://${address}`, "eval", script, "0"]);
  }
}

try {
  const ours = await quorate(OURS, ROOT);
  const checkouts = OTHER_CHECKOUT === undefined ? [ours] : [ours, await quorate("beside", OTHER_CHECKOUT)];
  const [redis, etcd] = [await redlock(), await etcd3()];
  const all = [...checkouts, redis, etcd];
  // Node optimises a function only after thousands of calls, so our servers and our client need about half a minute to
  // reach their speed.
  for (const system of all) {
    for (const call of ["put", "lock"] as const) {
      for (const callers of [64, 8, 2]) await system.run({ call, callers, ms: 3 * ms });
    }
  }
  await compare("one caller", all, { call: "lock", callers: 1, name: "invoices" });
  await compare("64 callers with separate locks", all, { call: "lock", callers: 64 });
  for (const system of all) await system.run({ call: "lock", callers: 8, name: "hot", ms: 3 * ms });
  await compare("8 callers of one lock", all, { call: "lock", callers: 8, name: "hot" });
  if (!IS_QUICK) {
    for (const callers of [1, 64]) await compare(counted(callers, "caller"), checkouts, { call: "put", callers });
  }
  if (!HAS_NETWORK) {
    for (const system of [...checkouts, etcd]) await fill(system);
    fillRedis(redis);
    await compare(`one caller, beside ${counted(KEYS, "key")}`, all, { call: "lock", callers: 1, name: "invoices" });
  }
  samples.print("locks taken and released, three servers, synced writes");
} finally {
  await Promise.all(cleanups.map((cleanup) => cleanup()));
  rmSync(scratch, { recursive: true });
}
