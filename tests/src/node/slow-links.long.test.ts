/**
 * Sends large writes over links of 10 Mbit/s or less. They must not cause an election, and no value may cross a link
 * twice.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { type Cluster, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";

import { installsSnapshot } from "../etcd/checks.ts";
import { post } from "./requests.ts";

const SPEED = { bitsPerSecond: 10e6, delayMs: 20 };
/** Sets the election timeout far above the pauses that a busy machine causes. */
const ELECTION_MS = 2000;
const FLAGS = ["--election-ms", String(ELECTION_MS)];
const MB = 1_000_000;

function put(cluster: Cluster, name: NodeName, bytes: number): Promise<unknown> {
  const value = "AAAA".repeat(Math.floor(bytes / 3));
  return post(`${cluster.etcd(name)}/v3/kv/put`, { key: btoa("key"), value });
}

/** Asserts that there was no election, and that no link has carried much more than `bytes`. */
async function assertCalm(cluster: Cluster, term: number, bytes: number): Promise<void> {
  await cluster.caughtUp(...cluster.names);
  for (const from of cluster.names) {
    assert.equal((await cluster.status(from)).group.term, term);
    for (const to of cluster.others(from)) {
      const carried = cluster.network.wire(from, to).bytes;
      assert.ok(carried < bytes + 0.09 * MB, `${carried} bytes from ${from} to ${to}`);
    }
  }
}

testOnEngines("large writes cross a slow link once, and cause no election", (engine) =>
  withCluster({ engine, proxied: true, flags: FLAGS }, async (cluster) => {
    const leader = await cluster.leader();
    const follower = cluster.others(leader)[0]!;
    const { term } = (await cluster.status(leader)).group;
    // At this speed the value takes 4 s to transfer, which is twice the election timeout.
    cluster.network.throttle({ ...SPEED, bitsPerSecond: 3e6 });
    await put(cluster, leader, 1.5 * MB);
    await assertCalm(cluster, term, 1.5 * MB);
    cluster.network.throttle(SPEED);
    const sizes = [1.5 * MB, ...Array.from({ length: 5 }, () => MB / 10)];
    await Promise.all(sizes.map((bytes) => put(cluster, follower, bytes)));
    await assertCalm(cluster, term, 3.5 * MB);
  }),
);

test("a snapshot crosses a slow link once, and causes no election", () =>
  withCluster({ proxied: true, flags: [...FLAGS, "--checkpoint-bytes", "100000"] }, async (cluster) => {
    const leader = await cluster.leader();
    const { term } = (await cluster.status(leader)).group;
    const late = cluster.others(leader)[0]!;
    await cluster.process(late).killed();
    // For two election timeouts, the leader still counts on the member, and would open a snapshot of an earlier state
    // for it.
    await pause(2 * ELECTION_MS);
    // Write more log than the leader keeps in memory. Compact the history along the way, so that the store keeps only
    // the last three values.
    for (let i = 0; i < 24; i++) {
      await put(cluster, leader, MB);
      if (i >= 2) await post(`${cluster.etcd(leader)}/v3/kv/compaction`, { revision: i });
    }
    cluster.network.throttle(SPEED);
    const wires = cluster.others(late).map((from) => cluster.network.wire(from, late));
    for (const wire of wires) wire.bytes = 0;
    await cluster.start(late);
    await installsSnapshot(cluster.http(late));
    await cluster.caughtUp(...cluster.names);
    assert.equal((await cluster.status(leader)).group.term, term);
    const carried = wires[0]!.bytes + wires[1]!.bytes;
    assert.ok(carried < 3.5 * MB, `${carried} bytes`);
  }));
