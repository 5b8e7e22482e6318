/** Errors at start-up: a node prints one clear line, exits with status 1, and changes nothing. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { close, occupy, ownAddress } from "@quorate/testkit/addresses";
import { type Cluster, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import type { NodeProcess } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { agree, fill, lead, works } from "../etcd/checks.ts";
import { connect, outcomeOf } from "../etcd/client.ts";
import { fingerprint, flipBit, loseVotes, mountSmall, moveToDisk, walFiles } from "./disk.ts";

/** The exit status for a temporary failure (EX_TEMPFAIL): the node may succeed if it is restarted. */
const PASSING = 75;

/** Asserts that a process ends with this status and one line that matches. */
async function refuses(node: NodeProcess, line: RegExp, status = 1): Promise<void> {
  const ended = await node.ended();
  assert.equal(node.errorLines.length, 1, node.errorLines.join("\n"));
  assert.match(node.errorLines[0]!, line);
  assert.equal(ended, status);
}

/** Asserts that a node rejects its data directory and does not change it. */
async function assertRejectsUnchanged(cluster: Cluster, name: NodeName, line: RegExp): Promise<void> {
  const before = fingerprint(cluster.dataDir(name));
  await refuses(cluster.launch(name), line);
  assert.deepEqual(fingerprint(cluster.dataDir(name)), before, "nothing was modified");
}

test("a node with a wiped data directory is rejected, and the others continue", () =>
  withCluster({}, async (cluster) => {
    await fill(cluster, "n1", 100);
    const leader = await cluster.leader();
    const [victim] = cluster.others(leader);
    await cluster.process(victim!).killed();
    fs.rmSync(cluster.dataDir(victim!), { recursive: true });
    await refuses(cluster.launch(victim!), /^quorate: .* is empty, but its cluster knows an earlier one.*--rejoin/);
    await works(cluster, leader);
  }));

testOnEngines(
  "a flipped bit in the middle of the log is detected, and the lost entries are fetched from other nodes",
  (engine) =>
    withCluster({ engine }, async (cluster) => {
      await fill(cluster, "n1", 400, 100);
      await cluster.caughtUp("n1", "n2", "n3");
      await cluster.process("n2").killed();
      flipBit(walFiles(cluster.dataDir("n2"), "segment").at(-1)!);
      await cluster.start("n2");
      await works(cluster, "n2");
      await agree(cluster);
    }),
);

test("a node with a corrupt checkpoint and spare does not start until it is repaired", () =>
  withCluster({ flags: ["--checkpoint-bytes", "65536"] }, async (cluster) => {
    await fill(cluster, "n1", 400, 1000);
    await until("n3 has a checkpoint", () => {
      return walFiles(cluster.dataDir("n3"), "checkpoint").length > 0;
    });
    await cluster.process("n3").killed();
    const repair = loseVotes(cluster.dataDir("n3"));
    await assertRejectsUnchanged(cluster, "n3", /^quorate: .*checkpoint-.*\.ckpt is damaged at offset \d+/);
    await works(cluster, "n1");
    repair();
    await cluster.start("n3");
    await works(cluster, "n3");
    await agree(cluster);
  }));

test("a second process on a data directory is rejected, and the first is not affected", () =>
  withCluster({}, async (cluster) => {
    const { pid } = cluster.process("n1");
    const second = cluster.launchAside("n1", { "--host": ownAddress() });
    await refuses(second, new RegExp(`^quorate: .*n1 is in use by process ${pid}`));
    await works(cluster, "n1");
  }));

test("a node of another cluster is rejected, by its own data directory and by its peers", () =>
  withCluster({}, async (cluster) => {
    await works(cluster, "n1");
    await cluster.process("n3").killed();
    const before = fingerprint(cluster.dataDir("n3"));
    await refuses(
      cluster.launch("n3", { "--cluster-token": "other" }),
      /^quorate: .*n3 belongs to a cluster with the name or token "quorate"/,
    );
    assert.deepEqual(fingerprint(cluster.dataDir("n3")), before);
    const stranger = cluster.launch("n3", {
      "--cluster-token": "other",
      "--data-dir": path.join(cluster.directory, "other"),
    });
    await stranger.until("n3 logs why it waits", () => {
      return /n1 belongs to a cluster with another name or token/.test(stranger.stderr);
    });
    await stranger.killed();
    await works(cluster, "n1");
    await cluster.start("n3");
    await works(cluster, "n3");
  }));

test("the error names the port in use, and the node starts once the port is free", () =>
  withCluster({}, async (cluster) => {
    for (const offset of [0, 1, 2]) {
      await cluster.process("n2").killed();
      const port = cluster.base("n2") + offset;
      const other = await until("the port is free", () => occupy(cluster.host, port));
      try {
        const line = new RegExp(`^quorate: cannot listen on ${cluster.host}:${port}.*in use`);
        await refuses(cluster.launch("n2"), line, PASSING);
      } finally {
        await close(other);
      }
      await cluster.start("n2");
    }
    await works(cluster, "n2");
  }));

test("a full disk stops the node with a clear error, and no acknowledged write is lost", async (t) => {
  await withCluster({ flags: ["--checkpoint-bytes", "100000000"] }, async (cluster) => {
    const leader = await cluster.leader();
    const [victim, other] = cluster.others(leader);
    await cluster.process(victim!).killed();
    const dataDir = cluster.dataDir(victim!);
    const disk = moveToDisk(dataDir, () => mountSmall(dataDir, 12 << 20));
    if (disk === undefined) return t.skip("this user may not mount a small disk");
    try {
      await cluster.start(victim!);
      await fill(cluster, other!, 600, 40_000);
      await refuses(cluster.process(victim!), /^quorate: .*no space left/, PASSING);
      await works(cluster, other!);
      disk.grow(512 << 20);
      await cluster.start(victim!);
      await works(cluster, victim!);
      await agree(cluster);
    } finally {
      await cluster.process(victim!).killed();
      disk.unmount();
    }
  });
});

test("a leader with a full disk stops, and acknowledged writes survive", async (t) => {
  await withCluster({ flags: ["--checkpoint-bytes", "100000000"] }, async (cluster) => {
    const leader = await cluster.leader();
    const [victim, other] = cluster.others(leader);
    // The small disk belongs to a follower, which becomes the leader when the other nodes stop.
    await cluster.process(victim!).killed();
    const dataDir = cluster.dataDir(victim!);
    const disk = moveToDisk(dataDir, () => mountSmall(dataDir, 12 << 20));
    if (disk === undefined) return t.skip("this user may not mount a small disk");
    const client = connect(cluster.etcd(other!));
    try {
      await cluster.start(victim!);
      await lead(cluster, victim!);
      const acknowledged: string[] = [];
      const value = "x".repeat(40_000);
      for (let number = 0; !cluster.process(victim!).isEnded; number++) {
        try {
          await client.put(`full/${number}`).value(value);
          acknowledged.push(`full/${number}`);
        } catch (error) {
          assert.equal(outcomeOf(error), "unknown", String(error));
        }
      }
      await refuses(cluster.process(victim!), /^quorate: .*no space left/, PASSING);
      await works(cluster, other!);
      const there = new Set(await client.getAll().prefix("full/").keys());
      assert.deepEqual(
        acknowledged.filter((key) => !there.has(key)),
        [],
      );
    } finally {
      client.close();
      await cluster.process(victim!).killed();
      disk.unmount();
    }
  });
});
