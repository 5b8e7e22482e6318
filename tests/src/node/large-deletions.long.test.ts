/**
 * Tests deletions of 40,000 keys. A member keeps answering requests during such a deletion, but clients see either all
 * of the keys or none.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Cluster, withCluster } from "@quorate/testkit/cluster";
import { DEADLINE_MS } from "@quorate/testkit/wait";

import { create, EPHEMERAL, multi } from "../../../services/zookeeper/dist/client/requests.js";
import { Read } from "../../../services/zookeeper/dist/gateway/opcodes.js";
import { post, zookeeperAt } from "./requests.ts";

const KEYS = 40_000;
const AT_ONCE = 2000;
const CLOSE_SESSION = -11;
/** Sets the election timeout far above the pauses that a busy machine causes. */
const FLAGS = ["--election-ms", "10000"];

/**
 * Asserts that a node applies a large deletion in several steps, while clients see it as atomic.
 *
 * @param stat - The name of the statistic in the node's status that counts the keys.
 * @param count - Reads the number of keys as a client sees it.
 */
async function assertSliced(
  cluster: Cluster,
  stat: string,
  remove: () => Promise<unknown>,
  count: () => Promise<number>,
): Promise<void> {
  await cluster.caughtUp(...cluster.names);
  const { term, stats } = (await cluster.status("n1")).group;
  const [before, after] = [stats[stat]!, stats[stat]! - KEYS];
  const sizes = new Set<number>();
  const deadline = performance.now() + DEADLINE_MS;
  const watched = cluster.names.map(async (name) => {
    for (let size = before; size > after; sizes.add(size)) {
      assert.ok(performance.now() < deadline, `${name} deletes the keys`);
      const { group } = await cluster.status(name).catch(() => ({ group: { term, stats } }));
      assert.equal(group.term, term);
      size = group.stats[stat]!;
    }
  });
  const readAll = async (): Promise<void> => {
    for (let seen = await count(); seen !== 0; seen = await count()) assert.equal(seen, KEYS);
  };
  await Promise.all([remove(), readAll(), ...watched]);
  assert.ok(
    [...sizes].some((size) => size > after && size < before),
    "a member has answered between two slices",
  );
}

function revisionOf(header: unknown): number {
  return Number((header as { revision: string }).revision); // Every etcd response has a revision.
}

function* batches<T>(item: (number: number) => T): Generator<T[]> {
  for (let first = 0; first < KEYS; first += AT_ONCE) {
    yield Array.from({ length: AT_ONCE }, (_, i) => item(first + i));
  }
}

test("etcd deletes a prefix and the keys of a lease in slices, and compacts them, without an election", () =>
  withCluster({ services: "etcd", flags: [...FLAGS, "--max-txn-ops", `${AT_ONCE}`] }, async (cluster) => {
    const call = (path: string, request: object) => post(`${cluster.etcd("n1")}/v3/${path}`, request);
    const all = { key: btoa("k"), range_end: btoa("l") };
    let lastPut = 0;
    // Probe the key that gets deleted first. If it is missing, the response must have a revision after the last put,
    // which shows that the whole deletion has taken effect.
    const count = async () => {
      const { kvs, header } = await call("kv/range", { key: btoa("k0"), serializable: true });
      if (kvs === undefined) assert.ok(revisionOf(header) > lastPut);
      return kvs === undefined ? 0 : KEYS;
    };
    const { term } = (await cluster.status("n1")).group;
    await call("lease/grant", { ID: 7, TTL: 600 });
    for (const remove of [() => call("kv/deleterange", all), () => call("lease/revoke", { ID: 7 })]) {
      for (const success of batches((i) => ({ request_put: { key: btoa(`k${i}`), lease: 7 } }))) {
        lastPut = revisionOf((await call("kv/txn", { success }))["header"]);
      }
      await assertSliced(cluster, "keys", remove, count);
    }
    const { revision } = (await cluster.status("n1")).group.stats;
    await call("kv/compaction", { revision, physical: true });
    assert.equal((await cluster.status("n1")).group.term, term);
  }));

test("ZooKeeper deletes the nodes of a session in slices, without an election", (t) =>
  withCluster({ services: "zookeeper", flags: FLAGS }, async (cluster) => {
    const [owner, reader] = [await zookeeperAt(t, cluster, "n1"), await zookeeperAt(t, cluster, "n2")];
    for (const nodes of [[create("/k")], ...batches((i) => create(`/k/${i}`, { flags: EPHEMERAL }))]) {
      const { op, record } = multi(...nodes);
      owner.begin(op, record);
      await owner.reply();
    }
    const remove = () => {
      owner.begin(CLOSE_SESSION, new Uint8Array(0));
      return owner.reply();
    };
    await assertSliced(cluster, "nodes", remove, async () => {
      reader.begin(Read.getAllChildrenNumber, (out) => out.text("/k"));
      return (await reader.reply()).body.int();
    });
  }));
