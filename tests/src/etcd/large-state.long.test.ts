/**
 * Tests a store whose values do not fit into a member's memory. By default it runs with a small store. At its full size
 * it needs 45 GB of disk:
 *
 *     QUORATE_STATE_MB=8000 node --test tests/dist/etcd/large-state.long.test.js
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http2 from "node:http2";
import path from "node:path";
import { test } from "node:test";

import { MemoryPeak } from "@quorate/testkit/anonymous-memory";
import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";

import { change } from "../node/member-commands.ts";
import { hashKv, installsSnapshot } from "./checks.ts";
import { connect } from "./client.ts";
import { LargeValues, VALUE_BYTES } from "./large-values.ts";
import { Load } from "./load.ts";

const STATE_MB = Number(process.env["QUORATE_STATE_MB"] ?? 40);
const STATE_BYTES = STATE_MB * 1e6;
/**
 * The clients' pause between requests. A larger state makes the test take longer, so the pause grows too, which keeps
 * the recorded history short.
 */
const THINK_MS = 20 + STATE_MB / 20;
const MEMORY_MB = 1000;
const WINDOW_BYTES = 16 << 20;
/** Deadline for operations that read the whole state. */
const LONG_MS = 2 * DEADLINE_MS + 300 * STATE_MB;
/** Quota flags. The memory quota is a small fraction of what the values would need in memory. */
const QUOTAS = ["--quota-bytes", `${4 * STATE_BYTES}`, "--quota-memory-bytes", `${STATE_BYTES / 20 + 8e6}`];

async function gauge(cluster: Cluster, name: NodeName, metric: string): Promise<number> {
  const text = await (await fetch(`http://${cluster.http(name)}/metrics`)).text();
  return Number(new RegExp(`^quorate_${metric}{group="etcd"} (.*)$`, "m").exec(text)?.[1]);
}

/** Replaces the leader with the new node `n4`, and returns the new list of members. */
async function replaceLeader(cluster: Cluster): Promise<readonly NodeName[]> {
  const leader = await cluster.leader();
  const others = cluster.others(leader);
  await cluster.kill(leader);
  fs.rmSync(cluster.dataDir(leader), { recursive: true });
  await change(cluster.http(others[0]!), "remove", leader);
  await change(cluster.http(others[0]!), "add", "n4", "--address", cluster.peer("n4"));
  cluster.launchAdded("n4", cluster.peer(others[0]!));
  const votes = async (): Promise<boolean> => (await cluster.status("n4")).group.voters.includes("n4");
  await cluster.process("n4").until("n4 votes", votes, LONG_MS);
  await installsSnapshot(cluster.http("n4"));
  return [...others, "n4"];
}

/**
 * Downloads a snapshot in etcd's format, and returns its length. It uses HTTP/2 directly, because `etcd3` would fetch
 * only 64 kB per round trip.
 */
async function snapshotBytes(endpoint: string): Promise<number> {
  const session = http2.connect(`http://${endpoint}`, {
    settings: { initialWindowSize: WINDOW_BYTES },
    maxSessionMemory: 100,
  });
  try {
    await once(session, "connect");
    session.setLocalWindowSize(WINDOW_BYTES);
    const stream = session.request({
      ":method": "POST",
      ":path": "/etcdserverpb.Maintenance/Snapshot",
      "content-type": "application/grpc",
    });
    let bytes = 0;
    let status: unknown;
    stream.on("data", ({ length }: Buffer) => (bytes += length));
    stream.on("trailers", (trailers: http2.IncomingHttpHeaders) => (status = trailers["grpc-status"]));
    // The request is an empty gRPC message, which is just the five-byte header.
    await once(stream.end(Buffer.alloc(5)), "close");
    assert.equal(status, "0");
    return bytes;
  } finally {
    session.destroy();
  }
}

async function assertEqualHashes(cluster: Cluster, members: readonly NodeName[]): Promise<void> {
  const clients = members.map((name) => connect(cluster.etcd(name)));
  try {
    const reads = await Promise.all(clients.map((client) => client.get("a").exec()));
    const revision = String(Math.min(...reads.map(({ header }) => Number(header.revision))));
    const hashes = await Promise.all(clients.map((client) => hashKv(client, revision, LONG_MS)));
    assert.equal(new Set(hashes).size, 1);
  } finally {
    for (const client of clients) client.close();
  }
}

test(
  `three members with ${STATE_MB} MB of values serve through a leader's kill, a replaced member and backups`,
  { timeout: 5 * LONG_MS },
  (t) =>
    withCluster({ services: "etcd", flags: QUOTAS }, async (cluster) => {
      const others: Program[] = [];
      const peak = new MemoryPeak(() => [...cluster.pids, ...others.map(({ pid }) => pid)]);
      const large = new LargeValues(cluster.endpoints(), STATE_BYTES / VALUE_BYTES);
      const small = new Load(cluster, { thinkMs: 2 * THINK_MS });
      const began = performance.now();
      const done = async (what: string): Promise<void> => {
        await large.moves(10);
        const { term } = (await cluster.status(await cluster.leader())).group;
        const seconds = Math.round((performance.now() - began) / 1000);
        console.log(`${seconds} s: ${what}; term ${term}, ${large.overwrites} overwrites, peak ${peak.megabytes} MB`);
      };
      try {
        await large.fill();
        large.start(THINK_MS);
        small.start();
        await done("filled");

        const leader = await cluster.leader();
        await cluster.kill(leader);
        await large.moves(10);
        await cluster.start(leader);
        await done("the leader was killed and restarted");

        const members = await replaceLeader(cluster);
        await done("a member was replaced");

        const file = path.join(cluster.directory, "backup");
        others.push(new Program(process.execPath, [COMMAND, "backup", file, "--endpoints", cluster.http(members[0]!)]));
        const { status, stderr } = await others[0]!.complete("", LONG_MS);
        assert.equal(status, 0, stderr);
        assert.ok(fs.statSync(file).size > STATE_BYTES);
        fs.rmSync(file);
        assert.ok((await snapshotBytes(cluster.etcd("n4"))) > STATE_BYTES);
        await done("a backup and a snapshot for etcd were made");

        await assertEqualHashes(cluster, members);
        await done("the hashes are equal");
        await small.stop();
        t.diagnostic(await small.check(members.map((name) => cluster.etcd(name))));
        for (const name of members) {
          assert.ok((await gauge(cluster, name, "values_disk_bytes")) > STATE_BYTES);
          assert.ok((await gauge(cluster, name, "state_memory_bytes")) < STATE_BYTES / 10);
        }
        assert.ok(peak.megabytes < MEMORY_MB, `${peak.megabytes} MB`);
      } finally {
        peak.stop();
        await Promise.all([large.stop(), small.stop()]);
      }
    }),
);

test("the space of compacted values is reused, and defragmentation returns it", () =>
  withCluster({ services: "etcd", names: ["n1"], flags: ["--checkpoint-bytes", "1000000"] }, async (cluster) => {
    const [keys, rounds] = [500, 12];
    const client = connect(cluster.etcd("n1"));
    const large = new LargeValues([cluster.etcd("n1")], keys);
    const options = (): { deadline: number } => ({ deadline: Date.now() + DEADLINE_MS });
    const compact = async (): Promise<void> => {
      const { revision } = (await client.put("last").value("1")).header;
      await client.kv.compact({ revision, physical: true }, options());
    };
    try {
      for (let i = 0; i < rounds; i++) {
        await large.fill();
        await compact();
      }
      const reused = await gauge(cluster, "n1", "values_disk_bytes");
      assert.ok(reused < (rounds * keys * VALUE_BYTES) / 2, `${reused} bytes`);
      await client.kv.deleteRange({ key: Buffer.from("large/1"), range_end: Buffer.from("large0") });
      await compact();
      await client.maintenance.defragment(options());
      assert.ok((await gauge(cluster, "n1", "values_disk_bytes")) < 1e6);
      await cluster.kill("n1");
      await cluster.start("n1");
      const value = await until(
        "the client connects again",
        async () => (await client.get("large/0").buffer()) ?? undefined,
      );
      assert.equal(value.length, VALUE_BYTES);
    } finally {
      client.close();
      await large.stop();
    }
  }));
