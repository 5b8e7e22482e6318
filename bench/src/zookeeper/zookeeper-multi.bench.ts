/**
 * Measures the processor time that three servers need to create 900,000 znodes of 100 bytes, 100 in each `multi` call.
 * It also measures small writes and reads, because they must not pay for a faster `multi`.
 *
 * `--beside` names another built checkout of Quorate to compare with. Without it, the peer is Apache ZooKeeper.
 * `--quick` does a tenth of the work. The progress goes to standard error.
 *
 *     npm run bench -w bench -- zookeeper-multi [--beside DIRECTORY] [--quick]
 */

import { setTimeout as pause } from "node:timers/promises";

import { commandIn } from "@quorate/testkit/node-process";

import { OTHER_CHECKOUT } from "../beside.ts";
import { cpuSeconds } from "../clusters.ts";
import { report } from "../report.ts";
import { loadZooKeeper } from "./zookeeper-load.ts";
import { type ServerKind, serverKinds, ZooKeeperServers } from "./zookeeper-servers.ts";
import { ConnectionLost, create, createAll, ZooKeeperSession } from "./zookeeper-session.ts";

const SCALE = process.argv.includes("--quick") ? 0.1 : 1;
const PARENTS = 90 * SCALE;
const CHILDREN = 10_000;
/** Number of znodes in one `multi`. */
const PART = 100;
const DATA_BYTES = 100;
/** Number of clients, each with one call in flight. */
const CLIENTS = 9;
/** Time for followers to catch up and for checkpoints to finish. Their work counts too. */
const SETTLE_MS = 1000;

function kinds(): readonly ServerKind[] {
  if (OTHER_CHECKOUT === undefined) return serverKinds();
  return [{ name: "quorate" }, { name: "beside", command: commandIn(OTHER_CHECKOUT) }];
}

/** Creates one client's share of the znodes. */
async function createShare({ host, ports, name }: ZooKeeperServers, client: number): Promise<void> {
  const port = ports[client % ports.length]!;
  for (let parent = client; parent < PARENTS; parent += CLIENTS) {
    let session = await ZooKeeperSession.openWith(create(`/parent-${parent}`, 0), host, port);
    for (let first = 0; first < CHILDREN; first += PART) {
      const paths = Array.from({ length: PART }, (_, i) => `/parent-${parent}/node-${first + i}`);
      const request = createAll(paths, DATA_BYTES);
      try {
        const code = await session.call(request);
        if (code !== 0) throw new Error(`a transaction was refused: ${code}`);
      } catch (error) {
        if (!(error instanceof ConnectionLost)) throw error;
        // A server closes its connections when it loses its leader, which happens on a busy machine. Repeating the
        // transaction does no harm, because it fails if its nodes exist.
        console.error(`${name}: ${error.message}, so the figures may include an election`);
        session = await ZooKeeperSession.openWith(request, host, port);
      }
    }
    session.close();
    console.error(`${name}: /parent-${parent} has its ${CHILDREN} znodes`);
  }
}

/** Returns the microseconds of processor time for each operation, summed over the servers. */
async function measure(kind: ServerKind): Promise<Readonly<Record<string, number>>> {
  const servers = await ZooKeeperServers.start(kind);
  const { host, ports, pids } = servers;
  const small = async (operation: "set" | "get"): Promise<number> => {
    const load = { host, operation, connections: 64, pipeline: 4, valueBytes: DATA_BYTES };
    await loadZooKeeper(ports, pids, { ...load, durationMs: 2000 * SCALE });
    const { perCpuSecond } = await loadZooKeeper(ports, pids, { ...load, durationMs: 3000 * SCALE });
    return 1e6 / perCpuSecond;
  };
  try {
    console.error(`${kind.name}: small writes and reads`);
    const [write, read] = [await small("set"), await small("get")];
    const before = cpuSeconds(pids);
    await Promise.all(Array.from({ length: CLIENTS }, (_, client) => createShare(servers, client)));
    await pause(SETTLE_MS);
    const created = ((cpuSeconds(pids) - before) * 1e6) / (PARENTS * CHILDREN);
    return { "create in a multi of 100": created, setData: write, getData: read };
  } finally {
    await servers.stop();
  }
}

const results: { readonly name: string; readonly times: Readonly<Record<string, number>> }[] = [];
for (const kind of kinds()) results.push({ name: kind.name, times: await measure(kind) });
const peer = results.at(-1)!.times;
const rows = Object.keys(peer).flatMap((operation) =>
  results.map(({ name, times }) => ({
    operation,
    server: name,
    "CPU µs": times[operation]!.toFixed(1),
    ratio: (times[operation]! / peer[operation]!).toFixed(2),
  })),
);
report("Processor time of three servers for each operation", rows);
