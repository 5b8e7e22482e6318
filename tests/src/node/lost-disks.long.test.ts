/** Members whose disks are lost or rolled back: they keep their names, and no acknowledged write is lost. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { connect } from "quorate";

import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { type Cluster, NAMES, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { fill, works } from "../etcd/checks.ts";
import { PASSING } from "./disk.ts";

/**
 * Waits until the other members have connected to this member, and so have recorded that it has started with its
 * current disk.
 */
async function known(cluster: Cluster, name: NodeName): Promise<void> {
  for (const other of cluster.others(name)) {
    await until(`${other} is connected`, async () => (await cluster.status(other)).peers[name]);
  }
}

async function loseDisk(cluster: Cluster, name: NodeName): Promise<void> {
  await known(cluster, name);
  await cluster.kill(name);
  fs.rmSync(cluster.dataDir(name), { recursive: true });
}

/** Waits until a member has caught up and every member counts it as a voter. */
async function hasRejoined(cluster: Cluster, name: NodeName): Promise<void> {
  await cluster.serving(name);
  await cluster.caughtUp(...NAMES);
  for (const each of NAMES) {
    await until(`${each} lists three voters`, async () => {
      const { groups } = await cluster.status(each);
      return groups.every(({ voters }) => voters.join() === "n1,n2,n3");
    });
  }
}

testOnEngines("a rolled-back directory never votes again, and --rejoin sets it aside", (engine) => {
  let isRejoining = false;
  const flagsOf = (): readonly string[] => (isRejoining ? ["--rejoin"] : []);
  return withCluster({ engine, flagsOf, services: "etcd" }, async (cluster) => {
    const [dataDir, old] = [cluster.dataDir("n2"), path.join(cluster.directory, "old")];
    await cluster.kill("n2");
    copyDataDirectory(dataDir, old);
    await cluster.start("n2");
    await known(cluster, "n2");
    await cluster.kill("n3");
    await using q = connect(cluster.etcd("n1"));
    await until("the key is written", () => q.put("acknowledged", "yes").then(() => true));
    await Promise.all([cluster.kill("n1"), cluster.kill("n2")]);
    copyDataDirectory(old, dataDir);

    // n3 lacks the key, so n2 and n3 must never become a majority.
    await cluster.launch("n3").serves("http");
    for (let start = 0; start < 3; start++) {
      const n2 = cluster.launch("n2");
      assert.equal(await n2.ended(), 1);
      assert.match(n2.errorLines.join(), /never take part.*older copy.*--rejoin/);
    }

    // With --rejoin it waits, and keeps its data until a majority can go on without it.
    isRejoining = true;
    const n2 = cluster.launch("n2");
    await until("n2 is quarantined", async () =>
      /older copy.*keeps its data/.test((await cluster.status("n2")).reason),
    );
    cluster.launch("n1");
    assert.equal(await n2.ended(), PASSING);
    cluster.launch("n2");
    await hasRejoined(cluster, "n2");
    await using reader = connect(cluster.etcd("n2"));
    assert.equal(await reader.get("acknowledged"), "yes");
    const aside = fs.readdirSync(dataDir).filter((name) => name.startsWith("set-aside-"));
    assert.equal(aside.length, 1);
    assert.ok(fs.existsSync(path.join(dataDir, aside[0]!, "wal")));
  });
});

test("with TLS, a member rejoins with the certificate of its host, and its old disk is rejected", () =>
  withCluster({ tls: true, flags: ["--rejoin"], services: "etcd,documents" }, async (cluster) => {
    const old = path.join(cluster.directory, "old");
    await known(cluster, "n3");
    await cluster.kill("n3");
    fs.renameSync(cluster.dataDir("n3"), old);
    cluster.launch("n3");
    await hasRejoined(cluster, "n3");

    // With n1 killed, a majority exists only if the member with the new disk votes.
    await cluster.kill("n1");
    await cluster.serving("n2", "n3");
    await cluster.start("n1");
    for (const name of NAMES) {
      const shown = JSON.stringify(await cluster.status(name)) + cluster.log(name);
      assert.doesNotMatch(shown, /n3[-+#]\w/);
    }

    await cluster.kill("n3");
    copyDataDirectory(old, cluster.dataDir("n3"));
    const n3 = cluster.launch("n3");
    assert.equal(await n3.ended(), PASSING);
    assert.match(n3.errorLines.join(), /gone on without it.*next start sets it aside/);
    cluster.launch("n3");
    await hasRejoined(cluster, "n3");
  }));

test("a member that loses its disk and reaches nobody at first does not take itself for a founder", () =>
  withCluster({ flags: ["--rejoin"], services: "etcd" }, async (cluster) => {
    await fill(cluster, "n1", 20);
    for (const name of ["n1", "n3"] as const) {
      await loseDisk(cluster, name);
      cluster.launch(name);
      await hasRejoined(cluster, name);
    }
    await loseDisk(cluster, "n2");
    await Promise.all([cluster.kill("n1"), cluster.kill("n3")]);
    cluster.launch("n2");
    await until("n2 waits", () => /belongs to no cluster yet.*n1, n3/.test(cluster.log("n2")));
    await cluster.kill("n2");
    await cluster.start(...NAMES);
    await hasRejoined(cluster, "n2");
    await works(cluster, "n2");
  }));

test("an empty member without its cluster's token waits, and says what to set", () => {
  const withToken = new Set<NodeName>(NAMES);
  const flagsOf = (name: NodeName): readonly string[] => (withToken.has(name) ? ["--cluster-token", "ours"] : []);
  return withCluster({ flags: ["--rejoin"], flagsOf, services: "etcd" }, async (cluster) => {
    await loseDisk(cluster, "n2");
    withToken.delete("n2");
    cluster.launch("n2");
    await until("n2 says why it waits", () => /another name or token.*give it the same one/.test(cluster.log("n2")));
    await cluster.kill("n2");
    fs.rmSync(cluster.dataDir("n2"), { recursive: true });
    withToken.add("n2");
    cluster.launch("n2");
    await hasRejoined(cluster, "n2");
  });
});
