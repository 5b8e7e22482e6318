/**
 * Writes and reads through ZooKeeper's protocol, on three servers with every write synced: Quorate and, if it
 * is installed, Apache ZooKeeper, with the same zoo.cfg files. The systems take turns.
 * Writes also go to a relay (relay.ts), which shows what the machine allows.
 *
 *     npm run bench -w bench -- zookeeper [--quick] [--network]
 *
 * `--quick` measures only the four loads that the summary shows, and leaves out the relay. `--network` measures
 * those four with a round trip of 2 ms and a flush of 1 ms, and needs root.
 */

import { type Relay, startRelay } from "./relay.ts";
import { enterNetwork, HAS_NETWORK, rowName, verified } from "../network/network.ts";
import { spread } from "../network/spread.ts";
import { counted, Samples, setting } from "../samples.ts";
import { type LoadOptions, loadZooKeeper, type ZooKeeperMeasured } from "./zookeeper-load.ts";
import { serverKinds, ZooKeeperServers } from "./zookeeper-servers.ts";

const IS_QUICK = HAS_NETWORK || process.argv.includes("--quick");
const ROUNDS = setting("ROUNDS", 5);
const ROUND_MS = setting("MS", 1000);
/**
 * The warm-up is long because a JVM takes much longer than Node to compile its hot code, and would otherwise look
 * slower in the first rows.
 */
const WARM_UP_MS = 20 * ROUND_MS;

type Load = Omit<LoadOptions, "host" | "durationMs">;

const WARM_UP: Load = { operation: "set", connections: 64, pipeline: 4, valueBytes: 100 };
const LOADS: readonly Load[] = [
  { operation: "set", connections: 1, pipeline: 1, valueBytes: 100 },
  { operation: "set", connections: 64, pipeline: 1, valueBytes: 100 },
  { operation: "set", connections: 64, pipeline: 16, valueBytes: 100 },
  { operation: "get", connections: 64, pipeline: 16, valueBytes: 100 },
  { operation: "set", connections: 64, pipeline: 1, valueBytes: 1000 },
  { operation: "set", connections: 64, pipeline: 16, valueBytes: 1000 },
  { operation: "set", connections: 512, pipeline: 1, valueBytes: 100 },
  { operation: "get", connections: 64, pipeline: 1, valueBytes: 100 },
];

function nameOf({ operation, connections, pipeline, valueBytes }: Load): string {
  const name = `${operation === "set" ? "writes" : "reads"} of ${valueBytes} bytes, ${counted(connections, "client")}`;
  return rowName(pipeline === 1 ? name : `${name} with ${pipeline} requests in flight each`);
}

/**
 * Runs one round. Many connections are spread over the servers anyway. With a network, a lone one spends a third of the
 * round at each server, and its p99 latency is that of the slowest.
 */
async function runRound({ host, ports, pids }: Relay | ZooKeeperServers, load: Load): Promise<ZooKeeperMeasured> {
  if (!HAS_NETWORK || load.connections > 1) return loadZooKeeper(ports, pids, { ...load, host, durationMs: ROUND_MS });
  const visits = await spread(ports.length, 1, ({ member }) =>
    loadZooKeeper([ports[member]!], pids, { ...load, host, durationMs: ROUND_MS / ports.length }),
  );
  const sum = (key: keyof ZooKeeperMeasured): number => visits.reduce((total, visit) => total + visit[key], 0);
  return {
    perSecond: sum("perSecond") / visits.length,
    perCpuSecond: sum("perCpuSecond") / visits.length,
    p99: Math.max(...visits.map(({ p99 }) => p99)),
    errors: sum("errors"),
  };
}

if (HAS_NETWORK) await enterNetwork();
const samples = new Samples();
const relay = IS_QUICK ? undefined : await startRelay();
const all: (Relay | ZooKeeperServers)[] = relay === undefined ? [] : [relay];
try {
  for (const kind of serverKinds()) all.push(await ZooKeeperServers.start(kind));
  for (const { name, host, ports, pids } of all) {
    await verified(name, pids, () => loadZooKeeper(ports, pids, { ...WARM_UP, host, durationMs: WARM_UP_MS }));
  }
  for (const load of IS_QUICK ? LOADS.slice(0, 4) : LOADS) {
    const what = nameOf(load);
    const compared = all.filter((servers) => servers !== relay || load.operation === "set");
    // Round 0 does not count, because each load runs some code that the warm-up has not.
    for (let round = 0; round <= ROUNDS; round++) {
      for (const servers of compared) {
        const { name } = servers;
        const measured = await runRound(servers, load);
        if (measured.errors > 0) throw new Error(`${name}, ${what}: ${measured.errors} requests failed`);
        if (round === 0) continue;
        samples.add(name, what, measured.perSecond, "/s");
        samples.addDetail(name, `${what}: CPU time`, 1e6 / measured.perCpuSecond, "µs");
        samples.add(name, `${what}: p99 latency`, measured.p99, "ms");
      }
    }
  }
} finally {
  for (const servers of all) await servers.stop();
}
const coldStarts = HAS_NETWORK ? 0 : ROUNDS;
for (let round = 0; round < coldStarts; round++) {
  for (const kind of serverKinds()) {
    const servers = await ZooKeeperServers.start(kind);
    samples.add(kind.name, "first write after a cold start", servers.firstWriteMs, "ms");
    await servers.stop();
  }
}
samples.print("ZooKeeper's protocol: three servers, synced writes");
