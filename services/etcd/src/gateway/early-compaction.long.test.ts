import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import type { EtcdSettings } from "../settings.ts";
import { put, run } from "../state/requests.fixture.ts";
import { bytesOf } from "../wire/index.ts";
import { METHODS } from "../wire/methods.ts";
import { TestCluster } from "./harness.fixture.ts";

const NO_SPACE = { code: 8, details: "etcdserver: mvcc: database space exceeded" };
const MIB = 1 << 20;
const LARGE = "x".repeat(100_000);

async function begin(t: TestContext, settings: Partial<EtcdSettings>) {
  const cluster = await TestCluster.start(["n1"], settings);
  t.after(() => cluster.close());
  const member = await cluster.leader();
  return { ...member, client: cluster.client(member) };
}

async function repeat(count: number, action: (index: number) => Promise<unknown>): Promise<void> {
  for (let index = 0; index < count; index++) await action(index);
}

test("by default, a burst of several quotas of history is accepted, and the latest revisions stay", async (t) => {
  const { client, store } = await begin(t, { quotaBytes: MIB });
  await repeat(8, () => Promise.all(Array.from({ length: 5 }, () => client.put("large", LARGE))));
  await until("the store is below its quota", () => store.sizes().total < 0.75 * MIB);
  assert.ok(store.compactRevision < store.revision);
});

test("history stays while no quota is near", async (t) => {
  const { client, store } = await begin(t, { quotaBytes: MIB });
  await repeat(7, () => client.put("large", LARGE));
  await client.put("small", "1");
  assert.equal(store.compactRevision, -1);
});

test("a little history stays although large live values have brought the quota near", async (t) => {
  const { client, store } = await begin(t, { quotaBytes: MIB });
  await repeat(8, (index) => client.put(`large${index}`, LARGE));
  await repeat(20, () => client.put("small", "1"));
  assert.ok(store.sizes().total > 0.75 * MIB);
  assert.equal(store.compactRevision, -1);
});

test("an explicit retention is kept although the store fills up, and the log says that it is full", async (t) => {
  const { client, store, node } = await begin(t, { quotaBytes: MIB, autoCompactionRetention: "1h" });
  const warn = t.mock.method(node.logger, "warn");
  await assert.rejects(
    repeat(20, () => client.put("large", LARGE)),
    NO_SPACE,
  );
  assert.equal(store.compactRevision, -1);
  await until("the log says so", () => warn.mock.calls.some((call) => call.arguments.join().includes("etcd is full")));
});

test("a store that history has already filled recovers without a write", async (t) => {
  const { store, server } = await begin(t, { quotaMemoryBytes: MIB });
  for (let i = 0; i < 30_000; i++) run(store, put(`key${i % 10}`, "1"));
  assert.deepEqual(server.alarms, []);
  await until("the store is below its quota", () => store.sizes().memory < 0.75 * MIB);
});

test("live data fills the store, and deleting it in one revision makes room", async (t) => {
  const { client, store } = await begin(t, { quotaMemoryBytes: MIB });
  for (let i = 0; i < 10_000; i++) run(store, put(`${i}`.padEnd(100), ""));
  await assert.rejects(client.put("a", "1"), NO_SPACE);
  const all = { key: bytesOf("\0"), rangeEnd: bytesOf("\0") };
  await client.call(METHODS.deleteRange, all);
  await client.put("a", "1");
  await until("the deletions are removed", () => store.sizes().memory < 0.75 * MIB);
});

test("old versions among much live data are freed, and a little history is kept even so", async (t) => {
  const { client, store } = await begin(t, { quotaMemoryBytes: 4 * MIB });
  const value = "x".repeat(200);
  for (let i = 0; i < 11_000; i++) run(store, put(`key${i}`, value));
  // Too few changes of each segment are superseded for an ordinary sweep.
  for (let i = 0; i < 11_000; i += 8) run(store, put(`key${i}`, value));
  await until("some old versions are freed", () => store.isSwept && store.sizes().historyMemory < MIB / 4);
  const { compactRevision } = store;
  await repeat(5, () => client.put("key1", value));
  assert.ok(store.sizes().memory > 3 * MIB);
  assert.ok(compactRevision < store.revision - 100 && store.compactRevision === compactRevision);
});

test("history that a backup still needs may exceed the quota only by a limited amount", async (t) => {
  const { client, store } = await begin(t, { quotaBytes: MIB });
  const database = store.database();
  const value = "x".repeat(500_000);
  while (store.sizes().total < 66 * MIB) run(store, put("large", value));
  await assert.rejects(client.put("a", "1"), NO_SPACE);
  database.close();
  await until("the history is removed", () => store.sizes().total < MIB);
  await client.put("a", "1");
});
