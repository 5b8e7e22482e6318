import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { METHODS } from "../wire/methods.ts";
import { TestCluster } from "./harness.fixture.ts";

const NO_SPACE = { code: 8, details: "etcdserver: mvcc: database space exceeded" };
const MIB = 1 << 20;

test("large values count only towards the total quota, while keys also count towards the memory quota", async (t) => {
  const cluster = await TestCluster.start(["n1"], { quotaBytes: 8 * MIB, quotaMemoryBytes: MIB });
  t.after(() => cluster.close());
  const client = cluster.client(await cluster.leader());
  for (let i = 0; i < 30; i++) await client.put(`large${i}`, "x".repeat(100_000));
  await assert.rejects(async () => {
    for (let i = 0; i < 12; i++) await client.put(`${i}`.padEnd(100_000), "");
  }, NO_SPACE);
  const status = await client.call(METHODS.status, {});
  assert.match(status.errors.join(), /NOSPACE/);
  assert.ok(status.dbSizeInUse > 3_000_000 && status.dbSizeInUse < 8 * MIB && status.dbSize >= status.dbSizeInUse);
});

test("a physical compaction waits for a snapshot, for longer than other requests may take", async (t) => {
  const requestTimeoutMs = 1000;
  const cluster = await TestCluster.start(["n1"], { requestTimeoutMs });
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const client = cluster.client(member);
  await client.put("key", "x".repeat(100_000));
  const { revision } = (await client.put("key", "small")).header!;
  const database = member.store.database();
  const compacted = client.call(METHODS.compact, { revision, physical: true }).then(() => member.store.values.count);
  await pause(1.3 * requestTimeoutMs);
  database.close();
  assert.equal(await compacted, 0);
});
