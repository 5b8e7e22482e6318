/** Runs the shared test suites against a real etcd, and tests this client together with `etcdctl`. */

import { etcdProgram } from "@quorate/testkit/peers/installed";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";

import { testFaults } from "./suites/faults.fixture.ts";
import { testKeys } from "./suites/keys.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { testQueues } from "./suites/queues.fixture.ts";
import { testRecipeFaults } from "./suites/recipe-faults.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { startEtcd, startEtcdCluster, startNode } from "./suites/servers.fixture.ts";
import { testWatches } from "./suites/watches.fixture.ts";

testKeys("etcd", startEtcd);
testWatches("etcd", startEtcd);
testLocks("etcd", startEtcd);
testFaults("etcd", startEtcdCluster);
testRecipes("etcd", startEtcd);
testQueues("etcd", startEtcd);
testRecipeFaults("etcd", startEtcdCluster);

for (const [server, start] of [
  ["etcd", startEtcd],
  ["Quorate", startNode],
] as const) {
  test(`${server}: the lock of etcdctl and that of this client exclude each other`, async (t) => {
    const { address, client } = await start(t);
    const q = client();
    const env = { ...process.env, ETCDCTL_API: "3" };
    const command = ["--endpoints", address, "lock", "__quorate/locks/v1/jobs"];
    const holder = spawn(etcdProgram("etcdctl"), command, { env, stdio: ["ignore", "pipe", "inherit"] });
    await once(holder.stdout, "data");
    const signal = AbortSignal.timeout(300);
    const busy = q.lock("jobs", () => assert.fail("etcdctl has the lock"), { signal });
    await assert.rejects(busy, { code: "cancelled" });
    const waiting = q.lock("jobs", async () => {
      const other = spawn(etcdProgram("etcdctl"), command, { env, stdio: ["ignore", "pipe", "inherit"] });
      const isFirst = once(other.stdout, "data").then(() => "etcdctl");
      const later = new Promise((resolve) => setTimeout(resolve, 500, "none"));
      const winner = await Promise.race([isFirst, later]);
      return { other, isFirst, winner };
    });
    holder.kill("SIGINT");
    const { other, isFirst, winner } = await waiting;
    assert.notEqual(winner, "etcdctl");
    assert.equal(await isFirst, "etcdctl");
    // Stop `etcdctl` while the server is still up. It releases its lock on exit, and would otherwise retry that
    // forever.
    other.kill("SIGINT");
    await once(other, "exit");
  });
}
