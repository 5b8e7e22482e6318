/**
 * Measures for each consensus protocol how long writes are unavailable when the leader fails or stops, on three real
 * processes.
 * - After SIGKILL, we measure the time from the signal until another node acknowledges a write.
 * - After SIGTERM the leader first transfers its leadership, and we measure the slowest write at another node.
 *
 * The protocols take turns, and each keeps its cluster for all rounds.
 *
 *     npm run bench -w bench -- engine-failover
 */

import { type Cluster, type NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { launchNodes } from "../clusters.ts";
import { firstWrite } from "../etcd/first-write.ts";
import { percentile, report } from "../report.ts";
import { ENGINE_NAMES } from "./engine-costs.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 20);
/**
 * How long the cluster runs before the leader gets the signal. A random delay is added, so that the signal falls
 * anywhere between two heartbeats.
 */
const STEADY_MS = 1000;
const HEARTBEAT_MS = 100;
/** Time for which a client writes before and after the signal. */
const BEFORE_MS = 200;
const AFTER_MS = 800;

/** Waits until all nodes serve, are connected and follow one leader. Returns the leader. */
function whole(cluster: Cluster): Promise<NodeName> {
  return until("the cluster is complete", async () => {
    const all = await Promise.all(cluster.names.map((name) => cluster.status(name)));
    const leader = all[0]!.group.leader ?? undefined;
    const isWhole = all.every(({ healthy, peers, group }) => {
      return healthy && Object.values(peers).every(Boolean) && group.leader === leader;
    });
    return isWhole && leader;
  });
}

/** The etcd ports of all nodes but one. */
function portsBeside(cluster: Cluster, name: NodeName): readonly number[] {
  return cluster.others(name).map((other) => cluster.base(other) + 2);
}

async function steady(cluster: Cluster): Promise<NodeName> {
  await whole(cluster);
  await pause(STEADY_MS + Math.random() * HEARTBEAT_MS);
  return whole(cluster);
}

async function killed(cluster: Cluster): Promise<number> {
  const leader = await steady(cluster);
  const began = performance.now();
  const gone = cluster.kill(leader);
  const stoodStill = (await firstWrite(portsBeside(cluster, leader))) - began;
  await gone;
  cluster.launch(leader);
  return stoodStill;
}

async function handedOver(cluster: Cluster): Promise<number> {
  const leader = await steady(cluster);
  const survivor = portsBeside(cluster, leader).slice(0, 1);
  const ended = pause(BEFORE_MS).then(() => cluster.process(leader).terminate());
  let longest = 0;
  const end = performance.now() + BEFORE_MS + AFTER_MS;
  // The last write is always completed, however long it takes.
  for (let at = performance.now(); at < end;) {
    const next = await firstWrite(survivor);
    longest = Math.max(longest, next - at);
    at = next;
  }
  await ended;
  cluster.launch(leader);
  return longest;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

const LOSSES = { SIGKILL: killed, SIGTERM: handedOver } as const;
type Loss = keyof typeof LOSSES;

interface Under {
  readonly engine: string;
  readonly cluster: Cluster;
  readonly times: Readonly<Record<Loss, number[]>>;
}

const all: Under[] = [];
try {
  for (const engine of ENGINE_NAMES) {
    const cluster = launchNodes({ services: "etcd", engine });
    all.push({ engine, cluster, times: { SIGKILL: [], SIGTERM: [] } });
    await whole(cluster);
  }
  for (let round = 0; round < ROUNDS; round++) {
    for (const { cluster, times } of all) {
      times.SIGKILL.push(await killed(cluster));
      times.SIGTERM.push(await handedOver(cluster));
    }
  }
} finally {
  await Promise.all(all.map(({ cluster }) => cluster.stop()));
}
report(
  `Milliseconds without writes when a leader goes, three processes, ${ROUNDS} of each`,
  (["SIGKILL", "SIGTERM"] as const).flatMap((loss) => {
    const raft = percentile(Float64Array.from(all[0]!.times[loss]), 0.5);
    return all.map(({ engine, times }) => {
      const sorted = Float64Array.from(times[loss]);
      const p50 = percentile(sorted, 0.5);
      return {
        leader: loss,
        engine,
        "p50 ms": Math.round(p50),
        "of raft's": (p50 / raft).toFixed(2),
        "p90 ms": Math.round(percentile(sorted, 0.9)),
        "max ms": Math.round(Math.max(...sorted)),
      };
    });
  }),
);
