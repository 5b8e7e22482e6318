import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { bytesOf } from "../wire/binary.ts";
import { METHODS, type RangeRequestMessage, type RangeResponseMessage } from "../wire/methods.ts";
import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

const KEYS = 600;
const ALL = { key: bytesOf("k/"), rangeEnd: bytesOf("k0") };

let cluster: TestCluster;
let client: EtcdClient;

before(async () => {
  cluster = await TestCluster.start(["n1"]);
  client = cluster.client(await cluster.leader());
  const put = (i: number) => client.put(`k/${i}`, String(i).padEnd(10_000));
  await Promise.all(Array.from({ length: KEYS }, (_, i) => put(i)));
});

after(() => cluster.close());

async function* chunksOf(request: Partial<RangeRequestMessage>): AsyncGenerator<RangeResponseMessage> {
  const call = client.open(METHODS.rangeStream);
  call.end(METHODS.range.request.create({ ...ALL, ...request }));
  for await (const { rangeResponse } of call) yield rangeResponse;
}

async function stream(request: Partial<RangeRequestMessage>): Promise<RangeResponseMessage[]> {
  return Array.fromAsync(chunksOf(request));
}

function merged(chunks: readonly RangeResponseMessage[]): RangeResponseMessage {
  return { ...chunks.at(-1)!, kvs: chunks.flatMap(({ kvs }) => kvs) };
}

test("a large range arrives in small messages, and only the last has the header and the count", async () => {
  const chunks = await stream({});
  assert.ok(chunks.every((chunk) => METHODS.range.response.toBytes(chunk).length < 1 << 20));
  assert.ok(chunks.slice(0, -1).every(({ header, count }) => header === undefined && count === 0));
  assert.equal(merged(chunks).kvs.length, KEYS);
  assert.equal(merged(chunks).count, KEYS);
});

test("the merged messages are the response of Range", async () => {
  for (const request of [
    { limit: 100 },
    { limit: 2, sortOrder: 1 },
    { keysOnly: true, serializable: true },
    { countOnly: true },
    { revision: 50 },
    { key: bytesOf("k/7"), rangeEnd: bytesOf("") },
    { key: bytesOf("x"), rangeEnd: bytesOf("y") },
  ]) {
    assert.deepEqual(merged(await stream(request)), await client.range("", { ...ALL, ...request }));
  }
});

test("invalid requests, sort orders and filters get etcd's errors", async () => {
  await assert.rejects(stream({ sortOrder: 2 }), { code: 12, details: /custom sort orders/ });
  await assert.rejects(stream({ minModRevision: 1 }), { code: 12, details: /revision filters/ });
  await assert.rejects(stream({ revision: 1e6 }), { code: 11, details: /future revision/ });
  const invalid = { code: 3, details: "etcdserver: invalid sort option" };
  await assert.rejects(stream({ sortTarget: 9 }), invalid);
  await assert.rejects(client.range("k", { sortOrder: 9 }), invalid);
});

test("a stream stays at its revision while its keys are deleted and compacted", async () => {
  const chunks = [];
  for await (const chunk of chunksOf({})) {
    if (chunks.push(chunk) > 1) continue;
    await client.compact((await client.delete("k/", "k0")).header!.revision);
  }
  const { kvs, header } = merged(chunks);
  assert.deepEqual([kvs.length, header!.revision], [KEYS, KEYS + 1]);
});
