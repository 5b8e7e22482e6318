import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { ValueLost } from "@quorate/consensus";

import { Keyspace } from "../state/keyspace.ts";
import { bytesOf } from "../wire/index.ts";
import { compareMessage, METHODS, type RequestOpMessage } from "../wire/methods.ts";
import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

let cluster: TestCluster;
let leader: EtcdClient;
let follower: EtcdClient;

before(async () => {
  cluster = await TestCluster.start(["n1", "n2", "n3"], { requestTimeoutMs: 900 });
  leader = cluster.client(await cluster.leader());
  follower = cluster.client(await cluster.follower());
});

after(() => cluster.close());

function text(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString();
}

function putOp(key: string, value: string): RequestOpMessage {
  const put = METHODS.put.request.create({ key: bytesOf(key), value: Buffer.from(value) });
  return { request: { type: "requestPut", value: put } };
}

test("a value that was put through one member can be read through another at once", async () => {
  for (let i = 0; i < 20; i++) {
    const { header } = await follower.put("seen", `v${i}`);
    const read = await leader.range("seen");
    assert.equal(text(read.kvs[0]?.value), `v${i}`);
    assert.equal(read.kvs[0]?.modRevision, header!.revision);
    assert.equal(read.header!.clusterId, header!.clusterId);
    assert.notEqual(read.header!.memberId, header!.memberId);
  }
});

test("a serializable read is answered by the contacted member alone", async () => {
  await leader.put("local", "v");
  const read = await leader.range("local", { serializable: true });
  assert.equal(text(read.kvs[0]?.value), "v");
});

test("a transaction has one revision and a response for each operation", async () => {
  const { header } = await leader.put("t", "1");
  const condition = compareMessage.create({
    key: bytesOf("t"),
    target: 2,
    targetUnion: { type: "modRevision", value: header!.revision },
  });
  const read = METHODS.range.request.create({ key: bytesOf("t") });
  const response = await follower.call(METHODS.txn, {
    compare: [condition],
    success: [putOp("t", "2"), { request: { type: "requestRange", value: read } }, putOp("u", "3")],
  });
  assert.equal(response.succeeded, true);
  assert.equal(response.header!.revision, header!.revision + 1);
  const ranged = response.responses[1]?.response;
  assert.ok(ranged?.type === "responseRange");
  assert.equal(text(ranged.value.kvs[0]?.value), "2");
});

test("errors have etcd's codes and messages", async () => {
  const refusals: readonly (readonly [() => Promise<unknown>, number, string])[] = [
    [() => leader.put("", "v"), 3, "etcdserver: key is not provided"],
    [() => leader.range(""), 3, "etcdserver: key is not provided"],
    [() => leader.delete(""), 3, "etcdserver: key is not provided"],
    [() => leader.put("a", "v", { ignoreValue: true }), 3, "etcdserver: value is provided"],
    [() => leader.put("a", "v", { ignoreLease: true, lease: "1" }), 3, "etcdserver: lease is provided"],
    [() => leader.put("absent", "", { ignoreValue: true }), 3, "etcdserver: key not found"],
    [() => leader.put("a", "v", { lease: "77" }), 5, "etcdserver: requested lease not found"],
    [() => leader.range("a", { revision: 1e9 }), 11, "etcdserver: mvcc: required revision is a future revision"],
    [() => leader.compact(1e9), 11, "etcdserver: mvcc: required revision is a future revision"],
    [
      () => leader.call(METHODS.txn, { success: [putOp("twice", "1"), putOp("twice", "2")] }),
      3,
      "etcdserver: duplicate key given in txn request",
    ],
    [
      () => leader.call(METHODS.txn, { success: Array.from({ length: 129 }, (_, i) => putOp(`k${i}`, "")) }),
      3,
      "etcdserver: too many operations in txn request",
    ],
  ];
  for (const [ask, code, details] of refusals) await assert.rejects(ask(), { code, details });
});

test("compacted history can be neither read nor compacted again", async () => {
  await leader.put("old", "1");
  const { header } = await leader.put("old", "2");
  await follower.compact(header!.revision, true);
  const compacted = { code: 11, details: "etcdserver: mvcc: required revision has been compacted" };
  await assert.rejects(leader.range("old", { revision: header!.revision - 1 }), compacted);
  await assert.rejects(leader.compact(header!.revision), compacted);
  const hash = { revision: header!.revision - 1 };
  await assert.rejects(leader.call(METHODS.hashKV, hash), compacted);
  const read = await leader.range("old", { revision: header!.revision });
  assert.equal(text(read.kvs[0]?.value), "2");
});

test("a request over the limit gets an error, and one over gRPC's limit is not received", async () => {
  const limit = 1_572_864;
  await leader.put("large", Buffer.alloc(limit - 64));
  const tooLarge = { code: 3, details: "etcdserver: request is too large" };
  await assert.rejects(leader.put("large", Buffer.alloc(limit)), tooLarge);
  const key = "k".repeat(limit + 1);
  await assert.rejects(leader.delete(key), tooLarge);
  const { count } = await leader.range(key);
  assert.equal(count, 0);
  await assert.rejects(leader.put("large", Buffer.alloc(limit + 524_288)), {
    code: 8,
    details: /^grpc: received message larger than max \(\d+ vs. 2097152\)$/,
  });
});

test("unknown methods and services are unimplemented, with gRPC's messages", async () => {
  const ask = (method: string) => leader.call({ ...METHODS.deleteRange, path: `/etcdserverpb.${method}` }, {});
  await assert.rejects(ask("KV/Nope"), { code: 12, details: "unknown method Nope for service etcdserverpb.KV" });
  await assert.rejects(ask("Nothing/Ask"), { code: 12, details: "unknown service etcdserverpb.Nothing" });
});

test("an unknown method is unimplemented, the code after which clients fall back to an older call", async () => {
  const request = { key: bytesOf("a") };
  const asked = leader.call({ ...METHODS.range, path: "/etcdserverpb.KV/Missing" }, request);
  await assert.rejects(asked, { code: 12 });
});

test("malformed requests are internal errors", async () => {
  const broken = { ...METHODS.put.request, toBytes: () => Buffer.of(0x0a, 0x7f) };
  await assert.rejects(leader.call({ ...METHODS.put, request: broken }, {}), {
    code: 13,
    details: /^grpc: error unmarshalling request: /,
  });
});

test("a read of a damaged value is unavailable, so that its client asks another member", async (t) => {
  await leader.put("damaged", "v");
  t.mock.method(Keyspace.prototype, "keyValueAt", () => {
    throw new ValueLost("a value has a wrong checksum");
  });
  for (const serializable of [false, true]) {
    await assert.rejects(leader.range("damaged", { serializable }), { code: 14 });
  }
});

test("without a majority, calls time out, and calls that require a leader fail at once", async () => {
  const stays = await cluster.leader();
  const others = [...cluster.members.values()].filter((member) => member !== stays);
  const client = cluster.client(stays);
  await client.put("before", "v");
  for (const member of others) await cluster.stop(member);
  // Send both calls before the member counts as cut off, after which it would not let them wait.
  const timedOut = { code: 14, details: "etcdserver: request timed out" };
  await Promise.all([
    assert.rejects(client.put("lost", "v"), timedOut),
    assert.rejects(client.range("before"), timedOut),
  ]);
  // This is a function because the compiler would otherwise assume that the property never changes.
  const hasLeader = (): boolean => stays.group.log.leader !== undefined;
  while (hasLeader()) await delay(10);
  const noLeader = { code: 14, details: "etcdserver: no leader" };
  const wanting = { hasleader: "true" };
  await assert.rejects(client.range("before", {}, wanting), noLeader);
  await assert.rejects(client.range("before", { serializable: true }, wanting), noLeader);
  await assert.rejects(client.watch(wanting).next(), noLeader);
  const local = await client.range("before", { serializable: true });
  assert.equal(local.count, 1);
  for (const { name } of others) await cluster.startMember(name);
  while (!hasLeader()) await delay(10);
  await client.put("after", "v");
});
