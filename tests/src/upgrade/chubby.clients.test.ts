/** Chubby's locks work between the clients and the nodes of the last release and of this one. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { CURRENT, LAST_RELEASE, type Release } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";

import { entryOf } from "./entries.ts";

function clientOf(release: Release, cluster: Cluster) {
  const { Chubby } = entryOf(release, "quorate/chubby");
  return new Chubby({ endpoints: cluster.names.map((name) => cluster.http(name)) });
}

/** Returns whether a node is the master, which alone answers a read. */
async function isMaster(cluster: Cluster, name: (typeof NAMES)[number]): Promise<boolean> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"path":"/"}' };
  return (await fetch(`http://${cluster.http(name)}/chubby/v1/list`, request)).ok;
}

test("clients of both releases hand a lock to each other, under a master of either release", () =>
  withCluster({ services: "chubby", program: LAST_RELEASE.command }, async (cluster) => {
    const [current, old] = [clientOf(CURRENT, cluster), clientOf(LAST_RELEASE, cluster)];
    const handOver = async (path: string): Promise<void> => {
      const first = await current.lock(path, { create: "must" });
      const waiting = old.lock(path);
      await until("the old client waits", async () => (await current.lockStatus(path)).waiting === 1);
      await first.release();
      const second = await waiting;
      const again = current.lock(path, { timeoutMs: 60_000 });
      await until("the current client waits", async () => (await old.lockStatus(path)).waiting === 1);
      await second.release();
      const third = await again;
      assert.ok(first.generation < second.generation && second.generation < third.generation);
      assert.ok(await old.check(third.sequencer));
    };
    /** Restarts the masters until one of these nodes is elected. */
    const elect = async (names: readonly (typeof NAMES)[number][]): Promise<void> => {
      for (;;) {
        const master = await until("there is a master", async () => {
          const answers = await Promise.all(NAMES.map((name) => isMaster(cluster, name)));
          return NAMES[answers.indexOf(true)];
        });
        if (names.includes(master)) return;
        await restart(master);
      }
    };
    const restart = async (name: (typeof NAMES)[number]): Promise<void> => {
      cluster.program = (name === "n3" ? LAST_RELEASE : CURRENT).command;
      await cluster.process(name).terminate();
      await cluster.start(name);
    };
    try {
      await handOver("/old-master");
      for (const name of ["n1", "n2"] as const) await restart(name);
      await elect(["n1", "n2"]);
      await handOver("/current-master");
      // The last release's node has executed the current master's commands, so it must know the same holder.
      cluster.program = LAST_RELEASE.command;
      for (const name of ["n1", "n2"] as const) {
        await cluster.process(name).terminate();
        await cluster.start(name);
      }
      assert.equal((await current.lockStatus("/current-master")).holders.length, 1);
      await handOver("/old-master-again");
      for (const name of NAMES) assert.doesNotMatch(cluster.log(name), /the state differs/);
    } finally {
      await Promise.all([current.close(), old.close()]);
    }
  }));
