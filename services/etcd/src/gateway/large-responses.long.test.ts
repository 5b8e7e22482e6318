/** Responses that are sent in parts, and commands that are applied in slices. */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test, type TestContext } from "node:test";

import { Slices, type Work } from "@quorate/consensus";
import { jsonOfBinary } from "@quorate/grpc";
import { until } from "@quorate/testkit/wait";

import { TAG } from "../state/commands.ts";
import { op, txn, txnBytes, versionIs } from "../state/requests.fixture.ts";
import type { EtcdResult } from "../state/results.ts";
import type { EtcdStore } from "../state/store.ts";
import { binaryOf, bytesOf } from "../wire/index.ts";
import { type EtcdMethod, METHODS } from "../wire/methods.ts";
import type { TxnRequest } from "../wire/kv.ts";
import { TestCluster } from "./harness.fixture.ts";

const ALL = { key: bytesOf("k"), rangeEnd: bytesOf("l") };
const ALL_JSON = { key: btoa("k"), range_end: btoa("l") };
const keyOf = (i: number): string => `k${String(i).padStart(6, "0")}`;

/** A member with `count` keys, attached to the lease "7". */
async function filled(t: TestContext, count: number, valueBytes: number) {
  const cluster = await TestCluster.start(["n1"]);
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const client = cluster.client(member);
  await client.grant(600, "7");
  const atOnce = Math.ceil(100_000 / (valueBytes + 50));
  for (let first = 0; first < count; first += atOnce) {
    const success = Array.from({ length: Math.min(atOnce, count - first) }, (_, i) => {
      const value = Buffer.alloc(valueBytes, `${first + i} `);
      return op.put(keyOf(first + i), "", { value, lease: "7" });
    });
    await member.group.execute(txn({ success }));
  }
  const url = `http://${member.address.host}:${member.address.port}`;
  const post = (path: string, body: object, signal?: AbortSignal) =>
    fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), signal: signal ?? null });
  const transact = (request: Partial<TxnRequest>) => {
    const message = METHODS.txn.request.decode(txnBytes(request));
    return client.call(METHODS.txn, message);
  };
  return { ...member, client, url, post, transact };
}

function assertPairs(kvs: readonly { key: Uint8Array; value: Uint8Array }[], count: number): void {
  assert.equal(kvs.length, count);
  for (const [i, { key, value }] of kvs.entries()) {
    assert.equal(Buffer.from(key).toString(), keyOf(i));
    assert.ok(Buffer.alloc(value.length, `${i} `).equals(value) && value.length > 0);
  }
}

function jsonOf<Request, Response>({ schema, response }: EtcdMethod<Request, Response>, message: Response): string {
  return JSON.stringify(jsonOfBinary(schema.output, response.toBytes(message)));
}

test("a range of 140 MB waits for its client, and is complete although its keys are deleted and compacted", async (t) => {
  const { client, server, store, url } = await filled(t, 140, 1_000_000);
  const session = http2.connect(url, { settings: { initialWindowSize: 1 << 20 } });
  t.after(() => session.destroy());
  await once(session, "connect");
  session.setLocalWindowSize(1 << 20);
  const headers = { ":method": "POST", "content-type": "application/grpc" };
  const call = session.request({ ...headers, ":path": "/etcdserverpb.KV/Range" });
  const request = METHODS.range.request.toBytes(METHODS.range.request.create(ALL));
  call.end(Buffer.concat([Buffer.of(0, 0, 0, 0, request.length), request]));
  await once(call, "response");
  await client.delete("k", "l");
  for (let i = 0; i < 20; i++) await client.put("other", "1");
  await client.compact(store.revision);
  store.sweep(Infinity);
  assert.ok(server.traffic.sent < 5_000_000, `${server.traffic.sent} bytes were encoded`);
  const body = Buffer.concat((await call.toArray()) as Buffer[]);
  assert.equal(body.readUInt32BE(1), body.length - 5);
  assertPairs(METHODS.range.response.decode(body.subarray(5)).kvs, 140);
  await until("the history is removed", () => store.sizes().total < 5_000_000);
});

test("ranges, transactions and deletions of 9,000 values are the same over gRPC and JSON", async (t) => {
  const { client, post, transact } = await filled(t, 9000, 800);
  const range = await client.range("k", ALL);
  assertPairs(range.kvs, 9000);
  assert.equal(await (await post("kv/range", ALL_JSON)).text(), jsonOf(METHODS.range, range));

  const list = op.range("k", { rangeEnd: "l" });
  const inner = { type: "txn", txn: { compare: [], success: [list], failure: [] } } as const;
  const read = await transact({ success: [list, op.range("missing"), inner] });
  const requests = [{ request_range: ALL_JSON }, { request_range: { key: btoa("missing") } }];
  const success = [...requests, { request_txn: { success: [requests[0]] } }];
  assert.equal(await (await post("kv/txn", { success })).text(), jsonOf(METHODS.txn, read));
  const [, written] = (await transact({ success: [op.put("a"), list] })).responses;
  assert.ok(written?.response?.type === "responseRange");
  assertPairs(written.response.value.kvs, 9000);

  const { keys } = await client.timeToLive("7", true);
  assert.deepEqual(
    keys,
    Array.from(range.kvs, ({ key }) => key),
  );
  const lease = (await (await post("lease/timetolive", { ID: 7, keys: true })).json()) as { keys: [] };
  assert.equal(lease.keys.length, 9000);

  const half = { key: bytesOf("k"), rangeEnd: bytesOf(keyOf(4500)), prevKv: true };
  assertPairs((await client.call(METHODS.deleteRange, half)).prevKvs, 4500);
  const rest = await post("kv/deleterange", { ...ALL_JSON, prev_kv: true });
  const { kvs } = JSON.parse(jsonOf(METHODS.range, range)) as { kvs: [] };
  assert.deepEqual(((await rest.json()) as { prev_kvs: [] }).prev_kvs, kvs.slice(4500));
});

test("a transaction compares 150,000 keys, and returns large previous values", async (t) => {
  const { client, transact } = await filled(t, 150_000, 1);
  const compare = [{ ...versionIs("k", 1), rangeEnd: "l" }];
  assert.equal((await transact({ compare })).succeeded, true);
  const value = Buffer.alloc(900_000, "0 ");
  const keys = ["a", "b", "c", "d"];
  for (const key of keys) await client.put(key, value);
  const success = keys.map((key) => op.put(key, "", { prevKv: true }));
  const { responses } = await transact({ compare, success });
  const previous = responses.map(({ response }) => response?.type === "responsePut" && response.value.prevKv?.value);
  assert.deepEqual(previous, [value, value, value, value]);
  await client.put(keyOf(149_999), "again");
  assert.equal((await transact({ compare, success })).succeeded, false);
});

test("a large deletion is one response of a watch, or its fragments, and later responses follow it", async (t) => {
  const { client, post, store } = await filled(t, 20_000, 200);
  const stream = client.watch();
  stream.create("k", { ...ALL, prevKv: true });
  stream.create("k", { ...ALL, prevKv: true, fragment: true });
  stream.create(keyOf(7));
  for (let i = 0; i < 3; i++) await stream.response();
  const stop = new AbortController();
  t.after(() => stop.abort());
  const lines = await post("watch", { create_request: { ...ALL_JSON, prev_kv: true } }, stop.signal);
  await client.delete("k", "l");
  await client.put("k", "later");
  stream.requestProgress();
  const responses = [await stream.response()];
  while (responses.at(-1)!.watchId !== -1) responses.push(await stream.response());
  assert.equal(responses.at(-1)!.header?.revision, store.revision);
  const [whole = [], pieces = [], single = []] = [0, 1, 2].map((id) => responses.filter((it) => it.watchId === id));
  assert.deepEqual(
    whole.map(({ events }) => events.length),
    [20_000, 1],
  );
  assertPairs(
    whole[0]!.events.map(({ prevKv }) => prevKv!),
    20_000,
  );
  const keysOf = (some: typeof responses) => some.flatMap(({ events }) => events.map(({ kv }) => binaryOf(kv!.key)));
  assert.deepEqual([keysOf(pieces), keysOf(single)], [keysOf(whole), [keyOf(7)]]);
  assert.ok(pieces.length > 2 && pieces.every(({ fragment }, i) => fragment === i < pieces.length - 2));
  let text = "";
  for await (const chunk of lines.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (chunk.includes(btoa("later"))) break;
  }
  assert.equal(text.split("\n")[1], `{"result":${jsonOf(METHODS.watch, whole[0]!)}}`);
});

/** Makes the store pause each deletion after its first slice, until the caller sets `mayEnd`. */
function holdDeletions(store: EtcdStore): { hasBegun: boolean; mayEnd: boolean } {
  const applyInSlices = store.applyInSlices.bind(store);
  const deletion = { hasBegun: false, mayEnd: false };
  function* held(begun: EtcdResult | Slices<EtcdResult>): Work<EtcdResult> {
    for (deletion.hasBegun = true; !deletion.mayEnd;) yield;
    return Slices.finish(begun);
  }
  store.applyInSlices = (command) => {
    const begun = applyInSlices(command);
    return command[0] === TAG.deleteRange ? Slices.begin(held(begun)) : begun;
  };
  return deletion;
}

test("leases are granted and renewed during a deletion, and a snapshot waits for its end", async (t) => {
  const { client, post, store } = await filled(t, 20_000, 1);
  const deletion = holdDeletions(store);
  const deleted = client.delete("k", "l");
  await until("the deletion has begun", () => deletion.hasBegun);
  const snapshot = post("maintenance/snapshot", {});
  const renewals = client.keepAlive();
  for (const [id, ttl] of [
    ["7", 600],
    [(await client.grant(60)).id, 60],
    ["7", 600],
  ] as const) {
    renewals.write({ id });
    assert.equal((await renewals.next())?.ttl, ttl);
  }
  assert.ok(store.sizes().keys > 0 && store.sizes().keys < 20_000);
  deletion.mayEnd = true;
  assert.equal((await deleted).deleted, 20_000);
  assert.equal(store.lease("7")?.renewals, 2);
  const [first] = (await (await snapshot).text()).split("\n");
  assert.match(first!, new RegExp(`"revision":"${store.revision}"`));
});

test("a hash that is requested during a deletion is that of the whole revision in its header", async (t) => {
  const { client, store } = await filled(t, 20_000, 1);
  const hashes = async () => {
    const answers = await Promise.all([client.call(METHODS.hash, {}), client.call(METHODS.hashKV, {})]);
    return answers.map(({ header, hash }, method) => `method ${method}, revision ${header?.revision}: ${hash}`);
  };
  const before = await hashes();
  const deletion = holdDeletions(store);
  const deleted = client.delete("k", "l");
  await until("the deletion has begun", () => deletion.hasBegun);
  const during = hashes();
  // The calls share a connection, so the member has received the two requests once it answers this one.
  await client.call(METHODS.status, {});
  deletion.mayEnd = true;
  await deleted;
  const whole = [...before, ...(await hashes())];
  for (const each of await during) assert.ok(whole.includes(each), `${each} is none of ${whole.join("; ")}`);
});

test("a member commits a put between the steps of a list", async (t) => {
  const { client, store } = await filled(t, 0, 0);
  const rangeInSteps = store.rangeInSteps.bind(store);
  let put: Promise<unknown> | undefined;
  // The range read keeps yielding until the put is applied. The deadline only prevents a hang if the member does
  // nothing else during the read.
  const deadline = performance.now() + 30_000;
  const { revision } = store;
  store.rangeInSteps = function* (request) {
    put ??= client.put("listed", "1");
    while (store.revision === revision && performance.now() < deadline) yield;
    return yield* rangeInSteps(request);
  };
  assert.equal((await client.range("a", { rangeEnd: bytesOf("z") })).count, 1);
  await put;
});
