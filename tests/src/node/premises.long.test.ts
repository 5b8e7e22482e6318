/** Checks that destructive recovery commands are refused on a cluster that does not need them. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";
import { fill } from "../etcd/checks.ts";

/**
 * Retries a command until it is refused with the expected reason. On a busy machine, a member may answer too late for
 * the command to report that reason.
 */
async function refused(command: readonly string[], reason: RegExp): Promise<void> {
  await until(`${command[0]} is refused`, async () => {
    const { status, stderr } = await quorate(...command);
    assert.match(stderr, reason);
    return status !== 0;
  });
}

test("recover and restore are refused while the cluster works, and name what would be lost", () =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const file = path.join(cluster.directory, "backup");
    assert.equal((await quorate("backup", file, ...cluster.endpointsFor("backup"))).status, 0);
    await cluster.process("n3").terminate();
    await cluster.leader();
    await fill(cluster, "n1", 20);
    const working = /a leader runs on n1 and n2\. The new cluster would lack \d+ later entr\w+ of etcd\./;

    const recover = ["recover", "--data-dir", cluster.dataDir("n3"), "--as", "n3"];
    await refused(recover, working);
    const restore = ["restore", file, "--data-dir", path.join(cluster.directory, "copy")];
    await refused(restore, working);
    assert.ok(!fs.existsSync(restore[3]!));
    assert.match((await quorate(...restore, "--force")).stdout, /^Lost: every write after 20/m);

    await cluster.kill("n2");
    await cluster.process("n1").until("n1 has no leader", async () => {
      return (await cluster.status("n1")).group.leader === null;
    });
    await refused(recover, /since there is newer data on n1\./);
    assert.equal((await quorate(...recover, "--force")).status, 0);
  }));

test("a dry run of a removal says how many more members may fail", () =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const remove = ["members", "remove", "n3", "--dry-run", ...cluster.endpointsFor("members")];
    await cluster.kill("n3");
    await cluster.serving("n1", "n2");
    const { stdout } = await cluster.process("n1").until("a dry run passes", async () => {
      const ran = await quorate(...remove);
      return ran.status === 0 && ran;
    });
    assert.match(stdout, /Removal is permanent.*\nWithout it, no more may fail\./);
  }));

test("recover refuses a stale member while a member of its replaced cluster runs with newer data", () =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const recover = (name: NodeName) => ["recover", "--data-dir", cluster.dataDir(name), "--as", name];
    await cluster.process("n3").terminate();
    await cluster.leader();
    // The second round of writes carries the commit index of the first round to the disk.
    for (const count of [20, 1]) await fill(cluster, "n1", count);
    await cluster.kill("n2");
    assert.equal((await quorate(...recover("n2"), "--force")).status, 0);
    await cluster.start("n2");
    await cluster.process("n1").ended();
    await cluster.kill("n2");
    await cluster.launch("n1").until("n1 is retired", async () => {
      return (await quorate("doctor", "--endpoints", cluster.http("n1"))).stdout.includes("remedy: if the new cluster");
    });
    await refused(recover("n3"), /since there is newer data on n1\./);
  }));
