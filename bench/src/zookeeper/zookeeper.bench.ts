/**
 * Writes and reads through ZooKeeper's protocol, on three servers with every write synced: Quorate and, if Debian's
 * package is installed, Apache ZooKeeper, with the same zoo.cfg files. Rounds alternate, and the better round of each
 * counts. Writes also go to a relay (relay.ts), which shows what the machine allows.
 *
 *     npm run bench -w bench -- zookeeper
 *
 * `--quick` measures only small writes with 1 and 64 connections, and leaves out the relay.
 */

import { type Relay, startRelay } from "./relay.ts";
import { report, type Row } from "../report.ts";
import { type LoadOptions, loadZooKeeper, type ZooKeeperMeasured } from "./zookeeper-load.ts";
import { serverKinds, ZooKeeperServers } from "./zookeeper-servers.ts";

const IS_QUICK = process.argv.includes("--quick");
const ROUNDS = 2;
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 4000);
/**
 * The warm-up is long because a JVM takes much longer than Node to compile its hot code, and would otherwise look
 * slower in the first rows.
 */
const WARM_UP_MS = 10 * ROUND_MS;

type Load = Omit<LoadOptions, "host" | "durationMs">;

const WARM_UP: Load = { operation: "set", connections: 64, pipeline: 4, valueBytes: 100 };
const LOADS: readonly Load[] = [
  { operation: "set", connections: 1, pipeline: 1, valueBytes: 100 },
  { operation: "set", connections: 64, pipeline: 1, valueBytes: 100 },
  { operation: "set", connections: 64, pipeline: 1, valueBytes: 1000 },
  { operation: "set", connections: 64, pipeline: 16, valueBytes: 100 },
  { operation: "set", connections: 64, pipeline: 16, valueBytes: 1000 },
  { operation: "set", connections: 512, pipeline: 1, valueBytes: 100 },
  { operation: "get", connections: 64, pipeline: 1, valueBytes: 100 },
  { operation: "get", connections: 64, pipeline: 16, valueBytes: 100 },
];

const relay = IS_QUICK ? undefined : await startRelay();
const all: (Relay | ZooKeeperServers)[] = relay === undefined ? [] : [relay];
try {
  for (const kind of serverKinds()) all.push(await ZooKeeperServers.start(kind));
  for (const { host, ports, pids } of all) {
    await loadZooKeeper(ports, pids, { ...WARM_UP, host, durationMs: WARM_UP_MS });
  }
  const rows: Row[] = [];
  for (const load of IS_QUICK ? LOADS.slice(0, 2) : LOADS) {
    const compared = all.filter((servers) => servers !== relay || load.operation === "set");
    const best = new Map<Relay | ZooKeeperServers, ZooKeeperMeasured>();
    for (let round = 0; round < ROUNDS; round++) {
      for (const servers of compared) {
        const { host, ports, pids } = servers;
        const measured = await loadZooKeeper(ports, pids, { ...load, host, durationMs: ROUND_MS });
        const before = best.get(servers);
        if (before === undefined || measured.perSecond > before.perSecond) best.set(servers, measured);
      }
    }
    const peer = best.get(all.at(-1)!)!;
    for (const servers of compared) {
      const measured = best.get(servers)!;
      rows.push({
        operation: load.operation,
        connections: load.connections,
        "in flight": load.pipeline,
        bytes: load.valueBytes,
        server: servers.name,
        "per s": Math.round(measured.perSecond),
        ratio: (measured.perSecond / peer.perSecond).toFixed(2),
        "per CPU s": Math.round(measured.perCpuSecond),
        "p50 ms": measured.p50.toFixed(2),
        "p99 ms": measured.p99.toFixed(2),
        "p99 ratio": (measured.p99 / peer.p99).toFixed(2),
        errors: measured.errors,
      });
    }
  }
  report("ZooKeeper's protocol: three servers, synced writes", rows);
} finally {
  for (const servers of all) await servers.stop();
}
