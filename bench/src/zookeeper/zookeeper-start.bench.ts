/**
 * Time from starting three ZooKeeper servers to the first write of a client, ours beside Apache's.
 *
 *     npm run bench -w bench -- zookeeper-start
 */

import { report, type Row } from "../report.ts";
import { serverKinds, ZooKeeperServers } from "./zookeeper-servers.ts";

const ROUNDS = 5;

const rows: Row[] = [];
for (const kind of serverKinds()) {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const servers = await ZooKeeperServers.start(kind);
    times.push(servers.firstWriteMs);
    await servers.stop();
  }
  times.sort((a, b) => a - b);
  rows.push({
    server: kind.name,
    "least ms": Math.round(times[0]!),
    "median ms": Math.round(times[ROUNDS >> 1]!),
    "most ms": Math.round(times.at(-1)!),
  });
}
report("First write after a cold start of three ZooKeeper servers", rows);
