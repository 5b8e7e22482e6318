/**
 * Tests the ids of the cluster and its members. They matter because clients cancel their watches if the cluster's id
 * changes, and refer to members by id.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

interface MemberList {
  readonly header: { readonly cluster_id: string };
  readonly members: readonly { readonly name: string; readonly ID: string }[];
}

async function idsAt(cluster: Cluster, name: NodeName): Promise<Readonly<Record<string, string>>> {
  const request = { method: "POST", body: JSON.stringify({ linearizable: true }) };
  const response = await fetch(`http://${cluster.etcd(name)}/v3/cluster/member/list`, request);
  const { header, members } = (await response.json()) as MemberList;
  return { cluster: header.cluster_id, ...Object.fromEntries(members.map((each) => [each.name, each.ID])) };
}

test("members with different addresses for each other report the same ids, also after a removal and a restart", () =>
  withCluster({ proxied: true, flags: ["--election-ms", "2000"] }, async (cluster) => {
    const ids = await idsAt(cluster, "n1");
    assert.deepEqual([await idsAt(cluster, "n2"), await idsAt(cluster, "n3")], [ids, ids]);
    await until("n3 is removed", async () => {
      await quorate("members", "remove", "n3", "--endpoints", cluster.http("n1"));
      return !("n3" in (await idsAt(cluster, "n2")));
    });
    await cluster.process("n2").terminate();
    await cluster.start("n2");
    assert.deepEqual({ ...(await idsAt(cluster, "n2")), n3: ids["n3"] }, ids);
  }));
