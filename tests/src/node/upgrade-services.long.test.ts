/**
 * Checks that the services other than etcd can use data from an earlier release. `tests/data/make-services.sh` wrote
 * that data. It may also hold the groups of a transaction service and of a chain, which earlier builds
 * ran in a cluster. The nodes ignore those.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Chubby } from "@quorate/chubby/client";
import zookeeper from "node-zookeeper-client";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { unpack } from "./earlier-data.ts";
import { quorate } from "@quorate/testkit/node-process";
import { until, within } from "@quorate/testkit/wait";

/**
 * The old data has two sets of entries with these names. The `checkpoint` entries were written before the nodes took
 * their checkpoints, and the `log` entries afterwards.
 */
const WRITTEN = ["checkpoint", "log"] as const;

async function checkZooKeeper(cluster: Cluster, name: NodeName): Promise<void> {
  const client = zookeeper.createClient(`${cluster.host}:${cluster.base(name) + 3}`);
  client.connect();
  try {
    for (const each of WRITTEN) {
      const data = new Promise((resolve) => {
        client.getData(`/config/${each}`, (error, bytes) => resolve(error ?? bytes));
      });
      assert.equal(String(await within("ZooKeeper answers", data)), each);
    }
  } finally {
    client.close();
  }
}

async function checkLockService(endpoints: readonly string[]): Promise<void> {
  const cell = new Chubby({ endpoints });
  try {
    for (const each of WRITTEN) {
      const file = await cell.read(`/config/${each}`);
      assert.equal(new TextDecoder().decode(file?.contents), each);
      // This lock is granted when the earlier holder's session expires, which also deletes its ephemeral file.
      await cell.lock(`/locks/${each}`);
      await until("the ephemeral file is deleted", async () => {
        return (await cell.read(`/nodes/${each}`)) === undefined;
      });
    }
  } finally {
    await cell.close();
  }
}

async function checkDocument(cluster: Cluster, name: NodeName): Promise<void> {
  const flags = ["--text", "text", "--endpoints", cluster.http(name)];
  const { stdout, stderr } = await quorate("documents", "export", "notes", ...flags);
  assert.equal(stdout, "checkpoint\nlog\n", stderr);
}

test("the services start with the checkpoints and logs of an earlier release, and keep their data", () => {
  const options = { services: "etcd,zookeeper,chubby,documents", prepare: unpack("earlier-services") };
  return withCluster(options, async (cluster) => {
    const endpoints = NAMES.map((name) => cluster.http(name));
    for (const name of NAMES) {
      await checkZooKeeper(cluster, name);
      await checkDocument(cluster, name);
    }
    await checkLockService(endpoints);
  });
});
