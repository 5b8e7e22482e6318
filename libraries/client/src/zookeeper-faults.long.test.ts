import assert from "node:assert/strict";
import { test } from "node:test";

import { connect } from "./index.ts";
import { testFaults } from "./suites/faults.fixture.ts";
import { testEnsemble } from "./suites/ensembles.fixture.ts";
import { testRecipeFaults } from "./suites/recipe-faults.fixture.ts";
import { startZooKeeperCluster, startZooKeeperNode } from "./suites/servers.fixture.ts";
import { Validity } from "./validity.ts";

testFaults("ZooKeeper on Quorate", startZooKeeperCluster, ["watch"]);
testRecipeFaults("ZooKeeper on Quorate", startZooKeeperCluster);
testEnsemble("ZooKeeper on Quorate", startZooKeeperNode);

test("a holder stops before the next one begins if its server is cut off before it has forwarded a renewal", async (t) => {
  const cluster = await startZooKeeperCluster();
  const leader = cluster.nodes.indexOf(await cluster.leader());
  const follower = (leader + 1) % cluster.nodes.length;
  const first = connect(cluster.endpoints[follower]);
  const second = connect(cluster.endpoints[leader]);
  // Keep the process alive, since neither the nodes nor the session renewals do.
  const alive = setInterval(() => {}, 1000);
  t.after(async () => {
    clearInterval(alive);
    await Promise.all([first.close(), second.close()]);
    await cluster.stop();
  });
  let hasStopped = false;
  const work = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    const renew = Reflect.get(Validity.prototype, "renew");
    // Wait for later renewals, because the server forwards the first ones to the leader together with the lock
    // requests.
    let renewals = 0;
    await new Promise<void>((resolve) => {
      t.mock.method(Validity.prototype, "renew", function (this: Validity, at: number, ms: number) {
        renew.call(this, at, ms);
        if (++renewals === 5) resolve();
      });
    });
    await cluster.cut(cluster.nodes[follower]!);
    hasStopped = await second.lock("job", () => signal.aborted);
  };
  await assert.rejects(first.lock("job", work, { ttlMs: 4000 }), { code: "lost" });
  assert.ok(hasStopped, "both clients have held the lock");
});
