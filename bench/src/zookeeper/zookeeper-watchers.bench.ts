/**
 * Measures how long a znode's change takes to reach all of the 10,000 sessions that watch it. Compares three Quorate
 * servers with three Apache ZooKeeper servers.
 *
 *     npm run bench -w bench -- zookeeper-watchers
 */

import { report, type Row } from "../report.ts";
import { serverKinds, ZooKeeperServers } from "./zookeeper-servers.ts";
import { create, getData, setData, ZooKeeperSession } from "./zookeeper-session.ts";

const WATCHERS = 10_000;
/** Sessions that are opened at the same time. */
const AT_ONCE = 100;
const ROUNDS = 7;
const PATH = "/watched";

async function openAll({ host, ports }: ZooKeeperServers): Promise<readonly ZooKeeperSession[]> {
  const sessions: ZooKeeperSession[] = [];
  while (sessions.length < WATCHERS) {
    const opening = Array.from({ length: AT_ONCE }, (_, i) => ZooKeeperSession.open(host, ports[i % ports.length]!));
    sessions.push(...(await Promise.all(opening)));
  }
  return sessions;
}

/** Changes the watched znode, and returns the milliseconds until all sessions have received the event. */
async function change(writer: ZooKeeperSession, watchers: readonly ZooKeeperSession[]): Promise<number> {
  await Promise.all(watchers.map((watcher) => watcher.call(getData(PATH, true))));
  const began = performance.now();
  let left = watchers.length;
  const allNotified = new Promise<number>((resolve) => {
    for (const watcher of watchers) {
      watcher.onEvent = () => {
        if (--left === 0) resolve(performance.now() - began);
      };
    }
  });
  await writer.call(setData(PATH, 100));
  return allNotified;
}

const rows: Row[] = [];
for (const kind of serverKinds()) {
  const servers = await ZooKeeperServers.start(kind);
  try {
    const watchers = await openAll(servers);
    const writer = await ZooKeeperSession.open(servers.host, servers.ports[0]!);
    await writer.call(create(PATH, 100));
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) times.push(await change(writer, watchers));
    times.sort((a, b) => a - b);
    rows.push({
      server: kind.name,
      watchers: WATCHERS,
      "least ms": Math.round(times[0]!),
      "median ms": Math.round(times[ROUNDS >> 1]!),
      "most ms": Math.round(times.at(-1)!),
    });
    for (const session of [writer, ...watchers]) session.close();
  } finally {
    await servers.stop();
  }
}
report("A change of a node seen by all its watchers", rows);
