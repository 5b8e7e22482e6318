/**
 * Nodes continue with the data of an earlier release, which `tests/data/make.sh` has written.
 *
 * They also share a cluster with the last release, which `tools/earlier-release.sh` finds and `npm run peers` builds.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { COMMAND } from "@quorate/testkit/node-process";
import { LAST_RELEASE } from "@quorate/testkit/releases";

import { agree } from "../etcd/checks.ts";
import { connect } from "../etcd/client.ts";
import { Load } from "../etcd/load.ts";
import { unpack } from "./earlier-data.ts";

const prepare = unpack("earlier-release");

/** Checks that the cluster has the data that `tests/data/make.sh` wrote. */
async function checkContent(cluster: Cluster): Promise<void> {
  const file = path.join(cluster.directory, "hash.json");
  const [{ HashKV }] = JSON.parse(fs.readFileSync(file, "utf8")) as [{ HashKV: HashKv }];
  for (const name of NAMES) {
    const client = connect(cluster.etcd(name));
    try {
      const keys = await client.getAll().prefix("config/").keys();
      assert.deepEqual(keys, ["config/0", "config/1", "config/2", "config/4", "config/5", "config/6"]);
      const { kvs } = await client.get("session").exec();
      assert.notEqual(kvs[0]?.lease, "0", "the key is still attached to its lease");
      const revision = String(HashKV.header.revision);
      const response = await fetch(`http://${cluster.etcd(name)}/v3/maintenance/hashkv`, {
        method: "POST",
        body: JSON.stringify({ revision }),
      });
      assert.equal(((await response.json()) as { hash: number }).hash, HashKV.hash);
    } finally {
      client.close();
    }
  }
}

interface HashKv {
  readonly hash: number;
  readonly header: { readonly revision: number };
}

test("nodes start with the data of an earlier release, and keep it", () =>
  withCluster({ services: "etcd", prepare }, async (cluster) => {
    await checkContent(cluster);
    await agree(cluster);
  }));

test("nodes are upgraded one after the other and one goes back while clients write, and no acknowledged write is lost", (t) => {
  const program = LAST_RELEASE.command;
  return withCluster({ services: "etcd", prepare, program }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(50);
    const steps = [
      ["n1", COMMAND],
      ["n2", COMMAND],
      ["n1", program],
      ["n3", COMMAND],
      ["n1", COMMAND],
    ] as const;
    for (const [name, next] of steps) {
      cluster.program = next;
      await cluster.process(name).terminate();
      await cluster.start(name);
      await load.moves(50);
    }
    await load.stop();
    t.diagnostic(await load.check(cluster.endpoints()));
    await checkContent(cluster);
    await agree(cluster);
    for (const name of NAMES) assert.doesNotMatch(cluster.log(name), /the state differs/);
  });
});
