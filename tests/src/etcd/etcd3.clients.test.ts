/**
 * The npm `etcd3` client with its usual configuration and all endpoints, while nodes are killed,
 * restarted and partitioned.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";
import { Etcd3, type Watcher } from "etcd3";

function usual(cluster: Cluster): Etcd3 {
  return new Etcd3({ hosts: cluster.endpoints().map((endpoint) => `http://${endpoint}`) });
}

/** Repeats a write until it succeeds, as applications do when the client gives up on a lost connection. */
async function retry(client: Etcd3, key: string, value: string): Promise<void> {
  await until(`${key} is written`, async () => {
    await client.put(key).value(value);
    return true;
  });
}

test("npm etcd3 reads, writes, compares and leases on any node", () =>
  withCluster({}, async (cluster) => {
    for (const name of NAMES) {
      const client = new Etcd3({ hosts: `http://${cluster.etcd(name)}` });
      try {
        await client.put(`${name}/a`).value("1");
        await client.put(`${name}/b`).value("2");
        assert.equal(await client.get(`${name}/a`).string(), "1");
        assert.equal(await client.get(`${name}/none`).string(), null);
        const all = await client.getAll().prefix(`${name}/`).sort("Key", "Descend").strings();
        assert.deepEqual(Object.entries(all), [
          [`${name}/b`, "2"],
          [`${name}/a`, "1"],
        ]);
        const swap = (from: string, to: string) =>
          client
            .if(`${name}/a`, "Value", "==", from)
            .then(client.put(`${name}/a`).value(to))
            .else(client.get(`${name}/a`))
            .commit();
        assert.equal((await swap("1", "3")).succeeded, true);
        assert.equal((await swap("1", "4")).succeeded, false);
        const lease = client.lease(30, { autoKeepAlive: false });
        await lease.put(`${name}/leased`).value("x");
        await lease.keepaliveOnce();
        await lease.revoke();
        assert.equal(await client.get(`${name}/leased`).exists(), false);
        assert.equal(
          await client
            .delete()
            .prefix(`${name}/`)
            .exec()
            .then((r) => r.deleted),
          "2",
        );
      } finally {
        client.close();
      }
    }
  }));

/** A fault of a node while a client works, and its repair. */
interface Fault {
  readonly name: string;
  readonly proxied: boolean;
  do(cluster: Cluster, name: NodeName): Promise<void> | void;
  repair(cluster: Cluster, name: NodeName): Promise<void> | void;
}

const faults: readonly Fault[] = [
  {
    name: "death",
    proxied: false,
    do: (cluster, name) => cluster.process(name).killed(),
    repair: (cluster, name) => cluster.start(name),
  },
  {
    name: "isolation",
    proxied: true,
    do: (cluster, name) => cluster.network.isolate(name),
    repair: (cluster) => cluster.network.repair("lost"),
  },
];

for (const fault of faults) {
  test(`a watcher, a lease, a lock and an election of npm etcd3 survive the ${fault.name} of each node`, () =>
    withCluster({ proxied: fault.proxied }, async (cluster) => {
      const client = usual(cluster);
      const seen: string[] = [];
      let watcher: Watcher | undefined;
      try {
        watcher = await client.watch().prefix("jobs/").create();
        watcher.on("put", (kv) => seen.push(kv.key.toString()));
        const lease = client.lease(60);
        await lease.put("alive").value("yes");
        let lost: Error | undefined;
        lease.on("lost", (error) => (lost = error));
        const campaign = client.election("boss", 60).campaign("me");
        campaign.on("error", (error) => (lost = error));
        await once(campaign, "elected");
        let number = 0;
        for (const name of NAMES) {
          await fault.do(cluster, name);
          for (let i = 0; i < 10; i++) await retry(client, `jobs/${number++}`, name);
          await fault.repair(cluster, name);
          for (let i = 0; i < 20; i++) await retry(client, `jobs/${number++}`, name);
        }
        const expected = Array.from({ length: number }, (_, index) => `jobs/${index}`);
        await until("the watcher has received all events", () => seen.includes(expected.at(-1)!));
        assert.deepEqual([...new Set(seen)], expected);
        assert.equal(await client.get("alive").string(), "yes");
        assert.equal(lost, undefined);
        const lock = client.lock("mutex").ttl(10);
        await lock.acquire();
        await assert.rejects(client.lock("mutex").ttl(10).acquire());
        await lock.release();
        await campaign.resign();
        await lease.revoke();
      } finally {
        await watcher?.cancel().catch(() => {});
        client.close();
      }
    }));
}
