/**
 * All volumes are restored, and the two earlier snapshots serve before the latest one boots. The nodes are real
 * processes.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { connect } from "quorate";

import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { type Cluster, type ClusterOptions, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { PASSING } from "./disk.ts";

/** The long election timeout keeps a busy machine from changing the leader between the snapshots. */
const OPTIONS: ClusterOptions = { services: "etcd", flags: ["--rejoin", "--election-ms", "3000"] };
const EARLY = ["n1", "n2"] as const;

async function put(cluster: Cluster, name: NodeName, key: string): Promise<void> {
  await using q = connect(cluster.etcd(name));
  await until(`${name} takes a write`, () => q.put(key, "kept").then(() => true));
}

/**
 * Lets n1 and n2 serve from snapshots that lack the key "lost", and then starts n3, which has that key.
 * @param isWitness - Whether n3 has stored the others' later states, as it does within five seconds.
 */
async function fork(cluster: Cluster, isWitness: boolean): Promise<void> {
  const snapshot = (name: NodeName): string => path.join(cluster.directory, `snapshot-${name}`);
  await put(cluster, "n3", "before");
  await cluster.caughtUp(...NAMES);
  for (const name of NAMES) cluster.process(name).pause();
  for (const name of NAMES) copyDataDirectory(cluster.dataDir(name), snapshot(name));
  for (const name of NAMES) cluster.process(name).resume();
  // These restarts also give n3 a higher term than the others will reach.
  for (let i = 0; i < (isWitness ? 2 : 0); i++) {
    await cluster.killAll();
    await cluster.start(...NAMES);
    for (const name of EARLY) await until(async () => (await cluster.status("n3")).peers[name]);
  }
  for (let i = 0; i < 5; i++) await put(cluster, "n3", "lost");
  for (const name of EARLY) await cluster.kill(name);
  await cluster.process("n3").terminate();
  for (const page of isWitness ? [] : ["admission.1", "admission.2"]) {
    fs.copyFileSync(path.join(snapshot("n3"), page), path.join(cluster.dataDir("n3"), page));
  }
  for (const name of EARLY) copyDataDirectory(snapshot(name), cluster.dataDir(name));
  await cluster.start(...EARLY);
  await put(cluster, "n1", "after");
  cluster.launch("n3");
}

/** Restarts the members that give their data up, and checks that all go on with the history of n1 and n2. */
async function rejoin(cluster: Cluster, names: readonly NodeName[], warning: RegExp): Promise<void> {
  for (const name of names) {
    assert.equal(await cluster.process(name).ended(), PASSING);
    cluster.launch(name);
  }
  for (const name of NAMES) {
    await cluster.takesPart(name, "voters");
    await using q = connect(cluster.etcd(name));
    const values = await until(() => Promise.all(["before", "lost", "after"].map((key) => q.get(key))));
    assert.deepEqual(values, ["kept", undefined, "kept"], name);
  }
  assert.ok(fs.readdirSync(cluster.dataDir("n3")).some((name) => name.startsWith("set-aside-")));
  assert.match(cluster.log("n3"), warning);
  const { stdout } = await quorate("doctor", "--endpoints", cluster.http("n1"));
  assert.match(stdout, /has resumed from rolled-back disks .* may be lost/);
}

test("after a fork, quorate resume keeps the writes that were acknowledged since the restore", () =>
  withCluster(OPTIONS, async (cluster) => {
    await fork(cluster, true);
    const resumeSource = await until("the cluster resumes", async () => {
      const { stdout } = await quorate("resume", "--endpoints", cluster.http("n3"));
      return NAMES.find((name) => stdout.includes(`from the disk of ${name}`));
    });
    await rejoin(cluster, cluster.others(resumeSource), /and the restore are lost/);
  }));

for (const engine of ["raft", "zab"] as const) {
  test(`a member whose committed entries the leader lacks sets its data aside and rejoins (${engine})`, () =>
    withCluster({ ...OPTIONS, engine }, async (cluster) => {
      await fork(cluster, false);
      await rejoin(cluster, ["n3"], /are lost.* fencing tokens may repeat/);
    }));
}
