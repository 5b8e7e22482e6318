/** The metrics on which etcd's alerts and dashboards rely move when their cause occurs. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { METHODS } from "../../wire/methods.ts";
import { TestCluster } from "../harness.fixture.ts";

const QUOTA_BYTES = 8 << 20;

async function start(t: TestContext) {
  const cluster = await TestCluster.start(["n1"], { quotaBytes: QUOTA_BYTES });
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const value = async (series: string): Promise<number> => {
    const lines = (await member.node.metrics.registry.metrics()).split("\n");
    const line = lines.find((each) => each.startsWith(`${series} `)) ?? assert.fail(series);
    return Number(line.slice(series.length));
  };
  return { member, client: cluster.client(member), value };
}

test("a store that is overwritten and compacted stays far below etcd's alert on the quota", async (t) => {
  const { client, value } = await start(t);
  for (let round = 0; round < 30; round++) {
    const puts = Array.from({ length: 20 }, () => client.put("key", "x".repeat(20_000)));
    const revisions = (await Promise.all(puts)).map(({ header }) => header!.revision);
    await client.compact(Math.max(...revisions), true);
  }
  assert.ok((await value("etcd_mvcc_db_total_size_in_bytes")) < QUOTA_BYTES / 2);
  const { dbSize } = await client.call(METHODS.status, {});
  assert.ok(dbSize < QUOTA_BYTES / 2, `${dbSize} bytes`);
});

test("leases, requests and hashes are counted", async (t) => {
  const { client, value } = await start(t);
  await client.grant(100);
  await client.grant(1);
  const { revision } = (await client.put("key", "value")).header!;
  await assert.rejects(client.put("", ""));
  await client.compact(revision, true);
  const hashAt = (at: number) => client.call(METHODS.hashKV, { revision: at });
  // The compacted revision itself is still readable, so it has a hash.
  assert.equal((await hashAt(revision)).hash, (await hashAt(0)).hash);
  await assert.rejects(hashAt(revision - 1), /has been compacted/);
  await until(async () => (await value("etcd_debugging_server_lease_expired_total")) === 1);
  for (const [series, expected] of Object.entries({
    etcd_debugging_lease_granted_total: 2,
    etcd_debugging_lease_revoked_total: 1,
    etcd_debugging_mvcc_total_put_size_in_bytes: 8,
    etcd_mvcc_hash_rev_duration_seconds_count: 2,
    'etcd_server_request_duration_seconds_count{success="true",type="Put"}': 1,
    'etcd_server_request_duration_seconds_count{success="false",type="Put"}': 1,
    'etcd_server_request_duration_seconds_count{success="true",type="Compaction"}': 1,
  })) {
    assert.equal(await value(series), expected, series);
  }
});

test("a command that blocks the leader counts as a slow apply and as a late heartbeat", async (t) => {
  const { member, client, value } = await start(t);
  const block = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  t.mock.method(member.store.operations, "addPut", block);
  await client.put("key", "value");
  assert.ok((await value("etcd_server_slow_apply_total")) > 0);
  await until(async () => (await value("etcd_server_heartbeat_send_failures_total")) > 0);
});
