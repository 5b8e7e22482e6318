/** Backups from a follower that lags behind, while clients write. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { type Ran } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Etcd3 } from "etcd3";

type Save = (cluster: Cluster, name: NodeName, file: string) => Promise<Ran>;

const WAYS: Readonly<Record<string, Save>> = {
  "quorate backup": (cluster, name, file) => {
    return quorate("backup", file, "--endpoints", cluster.http(name));
  },
  "etcdctl snapshot save": (cluster, name, file) => {
    return new Etcdctl(cluster.etcd(name)).try(["snapshot", "save", file]);
  },
};

/** Saves a backup while four clients write. Returns the keys that were acknowledged before the backup began. */
async function saveDuringWrites(cluster: Cluster, save: Save, file: string): Promise<string[]> {
  const leader = await cluster.leader();
  const [follower, other] = cluster.others(leader);
  const client = new Etcd3({ hosts: `http://${cluster.etcd(other!)}` });
  const acknowledged: string[] = [];
  const over = new AbortController();
  cluster.process(follower!).pause();
  const writers = ["a", "b", "c", "d"].map(async (writer) => {
    for (let i = 0; !over.signal.aborted; i++) {
      await client.put(`${writer}/${i}`).value(Buffer.alloc(10_000));
      acknowledged.push(`${writer}/${i}`);
    }
  });
  try {
    await until("the follower lags behind", () => acknowledged.length >= 500);
    const before = [...acknowledged];
    const saving = save(cluster, follower!, file);
    cluster.process(follower!).resume();
    const { status, stderr } = await saving;
    assert.equal(status, 0, stderr);
    return before;
  } finally {
    over.abort();
    await Promise.all(writers).finally(() => client.close());
  }
}

function keysIn(file: string): Promise<ReadonlySet<string>> {
  const prepare = (cluster: Cluster): void => {
    const place = ["--data-dir", cluster.dataDir("n1"), "--cluster", `n1=${cluster.peer("n1")}`];
    execFileSync(process.execPath, [COMMAND, "restore", file, "--name", "n1", ...place, "--force"]);
  };
  return withCluster({ names: ["n1"], services: "etcd", prepare }, async (restored) => {
    const keys = await new Etcdctl(restored.etcd("n1")).do(["get", "", "--prefix", "--keys-only"]);
    return new Set(keys.split("\n"));
  });
}

for (const [command, save] of Object.entries(WAYS)) {
  test(`${command} contains every write that was acknowledged before`, () =>
    withCluster({ services: "etcd" }, async (cluster) => {
      const file = path.join(cluster.directory, "saved");
      const acknowledged = await saveDuringWrites(cluster, save, file);
      const keys = await keysIn(file);
      const lost = acknowledged.filter((key) => !keys.has(key));
      assert.deepEqual(lost, []);
    }));
}
