/**
 * Compares the Chubby lock service with etcd's locks and ZooKeeper's lock recipe. Each of 64 clients acquires and
 * releases its own lock, and we count how often they do so per second. All three systems sync every change to a log on
 * three nodes.
 *
 * The systems take turns, and each one's best round counts. Quorate's second row also opens and closes the lock's file
 * every time, as `cell.lock` does.
 *
 *     npm run bench -w bench -- chubby
 *
 * `QUORATE_BENCH_MS` is the length of a round (4,000, at most 8,000). `--quick` leaves out ZooKeeper, whose JVM needs
 * a long warm-up.
 */

import { cpuSeconds, hasEtcd, startEtcd, startQuorate } from "../clusters.ts";
import { report } from "../report.ts";
import { serverKinds, ZooKeeperServers } from "../zookeeper/zookeeper-servers.ts";
import { etcdPairs, quoratePairs, zooKeeperPairs } from "./lock-systems.ts";

const ROUNDS = 3;
/** A round must be shorter than a session's lease (12 s), because these clients send no KeepAlives. */
const ROUND_MS = Math.min(8000, Number(process.env["QUORATE_BENCH_MS"] ?? 4000));
const CLIENTS = 64;

interface System {
  readonly name: string;
  readonly pids: () => readonly number[];
  readonly pairs: (clients: number, ms: number) => Promise<number>;
  readonly stop: () => Promise<void>;
}

async function start(): Promise<readonly System[]> {
  const quorate = startQuorate({ services: "chubby" });
  await quorate.ready;
  const systems: System[] = [
    { ...quorate, pairs: (...load) => quoratePairs(quorate, ...load) },
    {
      ...quorate,
      name: "quorate, opened each time",
      pairs: (...load) => quoratePairs(quorate, ...load, true),
      stop: () => Promise.resolve(),
    },
  ];
  if (hasEtcd()) {
    const etcd = startEtcd();
    systems.push({ ...etcd, pairs: (...load) => etcdPairs(etcd, ...load) });
  }
  const kind = serverKinds().find(({ name }) => name === "zookeeper");
  if (kind !== undefined && !process.argv.includes("--quick")) {
    const servers = await ZooKeeperServers.start(kind);
    const pairs = (clients: number, ms: number) => zooKeeperPairs(servers, clients, ms);
    systems.push({ name: kind.name, pids: () => servers.pids, pairs, stop: () => servers.stop() });
  }
  return systems;
}

/** Runs one round, and retries it if it fails. On a busy machine, a change of leader can abort a round. */
async function settledRound({ pairs }: System): Promise<number> {
  for (let left = 5; ; left--) {
    try {
      return await pairs(CLIENTS, ROUND_MS);
    } catch (error) {
      if (left === 0) throw error;
    }
  }
}

const systems = await start();
try {
  const best = new Map<string, { perSecond: number; perCpuSecond: number }>();
  for (let round = 0; round <= ROUNDS; round++) {
    for (const system of systems) {
      const before = cpuSeconds(system.pids());
      const perSecond = await settledRound(system);
      const cpu = cpuSeconds(system.pids()) - before;
      const known = best.get(system.name)?.perSecond ?? 0;
      // The first round warms up.
      if (round === 0 || perSecond < known) continue;
      best.set(system.name, { perSecond, perCpuSecond: (perSecond * ROUND_MS) / 1000 / cpu });
    }
  }
  const [own] = best.values();
  const rows = Array.from(best, ([system, { perSecond, perCpuSecond }]) => ({
    system,
    "pairs per s": Math.round(perSecond),
    "Quorate's ratio": (own!.perSecond / perSecond).toFixed(2),
    "pairs per CPU s": Math.round(perCpuSecond),
  }));
  report(`locks acquired and released by ${CLIENTS} clients, three nodes, synced writes`, rows);
} finally {
  await Promise.all(systems.map((system) => system.stop()));
}
