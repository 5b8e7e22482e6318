/**
 * Measures failover as the clients of locks see it. The time runs from `kill -9` of the master until a client with an
 * existing session has acquired a lock again. Quorate's client finds the next master itself. For etcd, calls are sent
 * to both surviving members until one succeeds.
 *
 *     npm run bench -w bench -- chubby-failover
 *
 * `QUORATE_BENCH_ROUNDS` is the number of rounds (5).
 */

import { Chubby } from "@quorate/chubby/client";

import { type Cluster, hasEtcd, startEtcd, startQuorate, HOST } from "../clusters.ts";
import { lockRequest } from "../etcd/etcd-requests.ts";
import { firstWrite } from "../etcd/first-write.ts";
import { report } from "../report.ts";
import { beginSession } from "./lock-client.ts";
import { grantLease, lockPorts } from "./lock-systems.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 5);
const SETTLED_MS = 2000;

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

async function quorateRound(): Promise<number> {
  const cluster = startQuorate({ services: "chubby" });
  await cluster.ready;
  const ports = lockPorts(cluster);
  const cell = new Chubby({ endpoints: ports.map((port) => `${HOST}:${port}`) });
  try {
    await (await cell.lock("/locks/x")).release();
    await pause(SETTLED_MS);
    const { master, client } = await beginSession(ports);
    client.close();
    const killed = performance.now();
    cluster.kill(master);
    await cell.lock("/locks/x");
    return performance.now() - killed;
  } finally {
    await cell.close();
    await cluster.stop();
  }
}

async function etcdRound(): Promise<number> {
  const cluster: Cluster = startEtcd();
  try {
    await firstWrite(cluster.ports);
    await pause(SETTLED_MS);
    const leader = await cluster.leader();
    const lease = await grantLease(cluster.ports[leader]!);
    const killed = performance.now();
    cluster.kill(leader);
    const survivors = cluster.ports.filter((_, node) => node !== leader);
    const lock = { path: "/v3lockpb.Lock/Lock", request: lockRequest("x", lease) };
    return (await firstWrite(survivors, lock)) - killed;
  } finally {
    await cluster.stop();
  }
}

const systems = [{ system: "quorate", run: quorateRound, times: [] as number[] }];
if (hasEtcd()) systems.push({ system: "etcd", run: etcdRound, times: [] });
for (let round = 0; round < ROUNDS; round++) {
  for (const { run, times } of systems) times.push(await run());
}
const median = (times: readonly number[]): number => times.toSorted((a, b) => a - b)[times.length >> 1]!;
const peer = median(systems.at(-1)!.times);
const rows = systems.map(({ system, times }) => ({
  system,
  "median ms": Math.round(median(times)),
  ratio: (median(times) / peer).toFixed(2),
  "most ms": Math.round(Math.max(...times)),
}));
report(`a lock after kill -9 of the master, ${ROUNDS} rounds, three nodes`, rows);
