import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { rethrow, startService } from "@quorate/testkit/service";

import { etcd } from "../service.ts";
import { EtcdStore } from "../state/store.ts";
import { AtomicKeyspace } from "./atomic-keyspace.ts";

async function setUp(t: TestContext, isFull: (addedBytes: number) => boolean) {
  const started = await startService(etcd, ({ node, group }) => {
    const store = new EtcdStore();
    const keyspace = new AtomicKeyspace(store, node.replicate({ ...group, machine: store }), isFull, rethrow);
    return { keyspace, store, close: () => keyspace.close() };
  });
  t.after(started.stop);
  return started;
}

test("a key space that has reached its quota prepares only deletions", async (t) => {
  let isFull = true;
  const { keyspace } = await setUp(t, () => isFull);
  const put = { reads: [], writes: [{ key: "a", value: Buffer.from("1"), lease: "" }] };
  assert.equal(await keyspace.prepare("t1", "1", put), "full");
  const deletion = { reads: [], writes: [{ key: "b", value: undefined, lease: "" }] };
  assert.equal(await keyspace.prepare("t2", "1", deletion), "prepared");
  isFull = false;
  assert.equal(await keyspace.prepare("t3", "1", put), "prepared");
});

test("pending and prepared transactions count towards the quota until they end", async (t) => {
  const { keyspace, store } = await setUp(t, (added) => store.sizeBytes + added > quota);
  const quota: number = store.sizeBytes + 50_000;
  const put = (key: string): Promise<string> => {
    const writes = [{ key, value: new Uint8Array(100_000), lease: "" }];
    return keyspace.prepare(key, "1", { reads: [], writes });
  };
  assert.deepEqual(await Promise.all([put("a"), put("b")]), ["prepared", "full"]);
  assert.equal(await put("c"), "full");
  await keyspace.settle("a", "aborted", "");
  assert.equal(await put("d"), "prepared");
});

test("a full key space prepares a limited amount of deletions", async (t) => {
  const { keyspace, store } = await setUp(t, () => true);
  Object.defineProperty(store, "preparedBytes", { value: 64 << 20 });
  const writes = [{ key: "a", value: undefined, lease: "" }];
  assert.equal(await keyspace.prepare("t", "1", { reads: [], writes }), "full");
});

test("ranges are read with the revision of the store", async (t) => {
  const { keyspace } = await setUp(t, () => false);
  const writes = ["a/1", "a/2", "ä"].map((key) => ({ key, value: Buffer.from(key), lease: "" }));
  assert.equal(await keyspace.prepare("t", "1", { reads: [], writes }), "prepared");
  await keyspace.settle("t", "committed", "1");
  const keysOf = async (key: string, isPrefix: boolean): Promise<unknown> => {
    const values = await keyspace.read({ key, isPrefix });
    return "kvs" in values && [values.revision, ...values.kvs.map((kv) => kv.key)];
  };
  assert.deepEqual(await keysOf("a/", true), [2, "a/1", "a/2"]);
  assert.deepEqual(await keysOf("", true), [2, "a/1", "a/2", "ä"]);
  assert.deepEqual(await keysOf("a/1", false), [2, "a/1"]);
  assert.deepEqual(await keysOf("none", false), [2]);
});

test("a lease that does not exist is named as the reason", async (t) => {
  const { keyspace } = await setUp(t, () => false);
  const writes = [{ key: "a", value: Buffer.from("1"), lease: "7" }];
  assert.equal(await keyspace.prepare("t", "1", { reads: [], writes }), "noLease");
});
