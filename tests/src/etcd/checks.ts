/** Checks of a cluster after a fault. */

import assert from "node:assert/strict";

import type { Etcd3, ICallable } from "etcd3";

import { connect } from "./client.ts";
import { type Cluster, NAMES, type NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

/** Writes keys through a node. All writes must be acknowledged. */
export async function fill(
  cluster: Cluster,
  name: NodeName,
  count: number,
  valueBytes = 10,
  prefix = "fill/",
): Promise<void> {
  const client = connect(cluster.etcd(name));
  const value = "x".repeat(valueBytes);
  const atOnce = 20;
  try {
    for (let number = 0; number < count; number += atOnce) {
      const keys = Array.from({ length: atOnce }, (_, index) => `${prefix}${number + index}`);
      await Promise.all(keys.map((key) => client.put(key).value(value)));
    }
  } finally {
    client.close();
  }
}

/**
 * Writes more than 16 MiB, which is how much of the log a node keeps in memory. A node that misses these writes then
 * needs a snapshot to catch up.
 */
export function outgrowLog(cluster: Cluster, name: NodeName): Promise<void> {
  return fill(cluster, name, 800, 24_000);
}

/** Asserts that the node with this HTTP address installs a snapshot, or has installed one since its start. */
export async function installsSnapshot(http: string): Promise<void> {
  await until(`${http} installs a snapshot`, async () => {
    const metrics = await fetch(`http://${http}/metrics`);
    return /^quorate_events_total\{group="etcd",type="restored"\}/m.test(await metrics.text());
  });
}

/** Asserts that a node serves writes and reads. The first write is retried until there is a leader. */
export async function works(cluster: Cluster, name: NodeName): Promise<void> {
  const client = connect(cluster.etcd(name));
  try {
    await until(`${name} takes writes`, async () => {
      await client.put("works").value(name);
      return true;
    });
    assert.equal(await client.get("works").string(), name);
  } finally {
    client.close();
  }
}

/** Asserts that the stores of all nodes are identical. */
export async function agree(cluster: Cluster): Promise<void> {
  await cluster.caughtUp(...NAMES);
  const clients = NAMES.map((name) => connect(cluster.etcd(name)));
  try {
    const { revision } = (await clients[0]!.kv.range({ key: Buffer.from("works") })).header;
    const hashes = await Promise.all(clients.map((client) => hashKv(client, revision)));
    assert.deepEqual(
      hashes,
      hashes.map(() => hashes[0]),
    );
  } finally {
    for (const client of clients) client.close();
  }
}

/**
 * Returns the hash of a member's keys up to a revision. It calls the gRPC method by name, because the client's own
 * method is broken ("hashKV is not a function").
 */
export async function hashKv(client: Etcd3, revision: string, timeoutMs = 60_000): Promise<number> {
  // Reach into the client for the private function through which it makes all calls.
  const { client: calls } = client.maintenance as unknown as { readonly client: ICallable<unknown> };
  // A hash reads the whole history, so it takes longer than other calls.
  const options = { deadline: Date.now() + timeoutMs };
  const { hash } = await calls.exec<{ readonly hash: number }>("Maintenance", "hashKv", { revision }, options);
  assert.ok(hash > 0, "a hash of something");
  return hash;
}

/** Transfers leadership to a node through etcd's MoveLeader call. */
export async function lead(cluster: Cluster, name: NodeName): Promise<void> {
  await until(`${name} leads`, async () => {
    const leader = await cluster.leader();
    if (leader === name) return true;
    const client = connect(cluster.etcd(leader));
    try {
      const { members } = await client.cluster.memberList({});
      const target = members.find((member) => member.name === name);
      assert.ok(target, `${name} is a member`);
      await client.maintenance.moveLeader({ targetID: target.ID });
    } finally {
      client.close();
    }
    return false;
  });
}
