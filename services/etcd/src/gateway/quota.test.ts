import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { bytesOf } from "../wire/index.ts";
import { METHODS } from "../wire/methods.ts";
import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

const NO_SPACE = { code: 8, details: "etcdserver: mvcc: database space exceeded" };
const QUOTA = 1 << 20;
const VALUE = "x".repeat(100_000);

let cluster: TestCluster;
let client: EtcdClient;

before(async () => {
  cluster = await TestCluster.start(["n1"], { quotaBytes: QUOTA, autoCompactionRetention: "0" });
  client = cluster.client(await cluster.leader());
});

after(() => cluster.close());

function alarms() {
  const ask = { action: 0, memberId: "", alarm: 0 };
  return client.call(METHODS.alarm, ask);
}

test("a full store rejects writes that need space until history is compacted", async () => {
  let revision = 0;
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 1000; i++) revision = (await client.put("big", VALUE)).header!.revision;
  };
  await assert.rejects(fill(), NO_SPACE);
  await assert.rejects(client.grant(10), NO_SPACE);
  const put = METHODS.put.request.create({ key: bytesOf("k"), value: bytesOf("v") });
  const txn = { success: [{ request: { type: "requestPut", value: put } }] } as const;
  const transact = () => client.call(METHODS.txn, txn);
  await assert.rejects(transact(), NO_SPACE);

  const [alarm] = (await alarms()).alarms;
  assert.equal(alarm?.alarm, 1);
  const { host, port } = cluster.members.get("n1")!.address;
  const health = await fetch(`http://${host}:${port}/health`);
  assert.deepEqual(await health.json(), { health: "false", reason: "ALARM NOSPACE" });
  assert.equal(health.status, 503);
  assert.equal((await fetch(`http://${host}:${port}/health?exclude=NOSPACE`)).status, 200);
  const { errors } = await client.call(METHODS.status, {});
  assert.match(errors.join(), /alarm:NOSPACE/);

  assert.equal((await client.range("big")).count, 1);
  const gone = { key: bytesOf("absent") };
  await client.call(METHODS.deleteRange, gone);
  const compaction = { revision, physical: true };
  await client.call(METHODS.compact, compaction);
  await client.put("big", VALUE);
  await transact();
  assert.deepEqual((await alarms()).alarms, []);
});

test("compacted history is removed without further writes, however large its transactions were", async () => {
  const puts = Array.from({ length: 100 }, (_, i) => {
    const put = METHODS.put.request.create({ key: bytesOf(`k${i}`), value: bytesOf("x".repeat(50)) });
    return { request: { type: "requestPut", value: put } } as const;
  });
  const { total: before } = cluster.members.get("n1")!.store.sizes();
  let revision = 0;
  for (let i = 0; i < 40; i++) {
    const txn = { success: puts };
    const { header } = await client.call(METHODS.txn, txn);
    revision = header!.revision;
  }
  // The size is not compared with `before`, because the previous test's compacted history may still be being removed.
  const grown = cluster.members.get("n1")!.store.sizes().total;
  assert.ok(grown > 400_000, `${grown} bytes of history`);
  const compaction = { revision, physical: false };
  await client.call(METHODS.compact, compaction);
  while (cluster.members.get("n1")!.store.sizes().total > before + 150_000) await pause(10);
});

test("long keys count for the quota", async () => {
  const key = "k".repeat(100_000);
  await client.put(key, "");
  const { live, total } = cluster.members.get("n1")!.store.sizes();
  assert.ok(live >= key.length && total >= live);
  await client.call(METHODS.deleteRange, { key: bytesOf(key) });
});
