/**
 * Compares the resident memory of Quorate and Apache ZooKeeper with a million znodes of 100 bytes. The JVM is first
 * asked for a full garbage collection, because it keeps garbage for as long as it has room.
 *
 *     npm run bench -w bench -- zookeeper-memory
 */

import { spawnSync } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";

import { residentMegabytes } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { serverKinds, ZooKeeperServers } from "./zookeeper-servers.ts";
import { create, createAll, ZooKeeperSession } from "./zookeeper-session.ts";

const PARENTS = 100;
const CHILDREN = 10_000;
/** Number of znodes that are created in one transaction. */
const PART = 1000;
const DATA_BYTES = 100;
const SETTLE_MS = 5000;

const rows: Row[] = [];
for (const kind of serverKinds()) {
  const servers = await ZooKeeperServers.start(kind);
  try {
    const empty = residentMegabytes(servers.pids);
    const began = performance.now();
    const session = await ZooKeeperSession.open(servers.host, servers.ports[0]!);
    for (let parent = 0; parent < PARENTS; parent++) {
      await session.call(create(`/parent-${parent}`, 0));
      for (let first = 0; first < CHILDREN; first += PART) {
        const paths = Array.from({ length: PART }, (_, i) => `/parent-${parent}/node-${first + i}`);
        const code = await session.call(createAll(paths, DATA_BYTES));
        if (code !== 0) throw new Error(`${kind.name} has refused a transaction: ${code}`);
      }
    }
    const seconds = (performance.now() - began) / 1000;
    await pause(SETTLE_MS);
    const full = residentMegabytes(servers.pids);
    if (kind.name === "zookeeper") {
      for (const pid of servers.pids) spawnSync("jcmd", [`${pid}`, "GC.run"]);
      await pause(SETTLE_MS);
    }
    rows.push({
      server: kind.name,
      "created in s": seconds.toFixed(1),
      "MB empty": empty.join(" "),
      "MB full": full.join(" "),
      "MB after a collection": residentMegabytes(servers.pids).join(" "),
    });
    session.close();
  } finally {
    await servers.stop();
  }
}
report("Resident memory with a million nodes of 100 bytes", rows);
