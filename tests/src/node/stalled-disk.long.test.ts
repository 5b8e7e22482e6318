/** A follower with a disk that hangs still answers, but cannot store anything. */

import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";

import { works } from "../etcd/checks.ts";
import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { mountFreezable, moveToDisk } from "./disk.ts";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

/** The status of `/health` at the http port and at the etcd port, with the reasons. */
async function health(cluster: Cluster, name: NodeName): Promise<readonly string[]> {
  const ports = [cluster.http(name), cluster.etcd(name)];
  const answers = ports.map(async (port) => {
    const response = await fetch(`http://${port}/health`);
    return `${response.status} ${await response.text()}`;
  });
  return Promise.all(answers);
}

test("a voter with a disk that hangs is not part of a quorum, and both health checks name the disk", async (t) => {
  await withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const victim = cluster.others(leader)[0]!;
    const dataDir = cluster.dataDir(victim);
    await cluster.process(victim).killed();
    const image = path.join(cluster.directory, "image");
    const disk = moveToDisk(dataDir, () => mountFreezable(image, dataDir));
    if (disk === undefined) return t.skip("this user may not mount a disk");
    try {
      await cluster.start(victim);
      disk.freeze();
      await works(cluster, leader);
      await until("both ports report the disk", async () => {
        const hangs = `the disk of ${dataDir} has not completed a write for`;
        const answers = await health(cluster, victim);
        return answers.every((answer) => answer.startsWith("503") && answer.includes(hangs));
      });
      const { stdout } = await quorate("status", ...cluster.endpointsFor("status"));
      assert.match(stdout, /2 of 3 voters available/);
      disk.thaw();
      await cluster.serving(victim);
      for (const answer of await health(cluster, victim)) assert.match(answer, /^200/);
    } finally {
      disk.thaw();
      await cluster.process(victim).killed();
      disk.unmount();
    }
  });
});
