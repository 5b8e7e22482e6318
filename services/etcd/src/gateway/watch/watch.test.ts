import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { bytesOf } from "../../wire/index.ts";
import { METHODS, type WatchResponse } from "../../wire/methods.ts";
import { type EtcdClient, type Member, TestCluster, type WatchClient } from "../harness.fixture.ts";

let cluster: TestCluster;
let member: Member;
let client: EtcdClient;
const open: WatchClient[] = [];

before(async () => {
  cluster = await TestCluster.start(["n1"], { watchProgressMs: 40 });
  member = await cluster.leader();
  client = cluster.client(member);
});

afterEach(async () => {
  for (const watch of open.splice(0)) watch.cancel();
  await untilUnwatched();
});

async function untilUnwatched(): Promise<void> {
  while (member.server.load.watchers > 0) await delay(2);
}

after(() => cluster.close());

function watching(from: EtcdClient = client): WatchClient {
  const watch = from.watch();
  open.push(watch);
  return watch;
}

async function revision(): Promise<number> {
  return (await client.range("any")).header!.revision;
}

function outcome({ watchId, created, canceled, cancelReason }: WatchResponse): unknown[] {
  return [watchId, created, canceled, cancelReason];
}

test("the response to a create request contains the current revision, and all later events follow", async () => {
  const { header } = await client.put("w1", "before");
  const watch = watching();
  watch.create("w1");
  const created = await watch.response();
  assert.deepEqual(outcome(created), [0, true, false, ""]);
  assert.equal(created.header!.revision, header!.revision);
  await client.put("w1", "after");
  await client.delete("w1");
  const { revision: at } = header!;
  assert.deepEqual(await watch.events(2), [`0 put w1@${at + 1}`, `0 delete w1@${at + 2}`]);
});

test("ids count from 0, skip those that clients chose, and are unique", async () => {
  const watch = watching();
  const ids: unknown[] = [];
  for (const watchId of [0, 1, 0, 7, 7, -5]) {
    watch.create("ids", { watchId });
    ids.push(outcome(await watch.response()));
  }
  const duplicate = "mvcc: duplicate watch ID provided on the WatchStream";
  assert.deepEqual(ids, [
    [0, true, false, ""],
    [1, true, false, ""],
    [2, true, false, ""],
    [7, true, false, ""],
    [-1, true, true, duplicate],
    [-5, true, false, ""],
  ]);
});

test("a negative revision is rejected, as since etcd 3.5.24", async () => {
  const watch = watching();
  watch.create("negative", { startRevision: -1 });
  const reason = "etcdserver: mvcc: required revision has been compacted";
  assert.deepEqual(outcome(await watch.response()), [-1, true, true, reason]);
});

test("an empty range is rejected, and an empty key stands for the lowest one", async () => {
  const watch = watching();
  for (const [key, rangeEnd] of [
    ["b", "a"],
    ["b", "b"],
  ] as const) {
    watch.create(key, { rangeEnd: bytesOf(rangeEnd) });
    const reason = "mvcc: watcher range is empty";
    assert.deepEqual(outcome(await watch.response()), [-1, true, true, reason]);
  }
  watch.create("", { rangeEnd: bytesOf("\0") });
  watch.create("");
  assert.deepEqual(outcome(await watch.response()), [0, true, false, ""]);
  assert.deepEqual(outcome(await watch.response()), [1, true, false, ""]);
  const { header } = await client.put("anything", "");
  assert.deepEqual(await watch.events(1), [`0 put anything@${header!.revision}`]);
});

test("cancelling a watcher does not affect others, and an unknown id gets no response", async () => {
  const watch = watching();
  watch.create("c1");
  watch.create("c2");
  watch.cancelWatch(99);
  watch.cancelWatch(0);
  assert.equal((await watch.response()).watchId, 0);
  assert.equal((await watch.response()).watchId, 1);
  assert.deepEqual(outcome(await watch.response()), [0, false, true, ""]);
  await client.put("c1", "");
  const { header } = await client.put("c2", "");
  assert.deepEqual(await watch.events(1), [`1 put c2@${header!.revision}`]);
});

test("previous values are sent only on request", async () => {
  await client.put("p", "one");
  const watch = watching();
  watch.create("p", { prevKv: true });
  watch.create("p");
  await watch.response();
  await watch.response();
  await client.put("p", "two");
  const previous = new Map<number, string | undefined>();
  for (let i = 0; i < 2; i++) {
    const { watchId, events } = await watch.response();
    const [event] = events;
    previous.set(watchId, event?.prevKv && Buffer.from(event.prevKv.value).toString());
  }
  assert.deepEqual([previous.get(0), previous.get(1)], ["one", undefined]);
});

test("filters remove puts or deletions, in history and in new events", async () => {
  const from = (await revision()) + 1;
  await client.put("f", "");
  await client.delete("f");
  const watch = watching();
  watch.create("f", { startRevision: from, filters: [0] });
  watch.create("f", { startRevision: from, filters: [1] });
  await client.put("f", "");
  await client.delete("f");
  const events = await watch.events(4);
  assert.deepEqual(events.toSorted(), [
    `0 delete f@${from + 1}`,
    `0 delete f@${from + 3}`,
    `1 put f@${from}`,
    `1 put f@${from + 2}`,
  ]);
});

test("the confirmation of a watcher of past changes has the revision before them", async () => {
  await client.put("past", "1");
  const { header } = await client.put("past", "2");
  const watch = watching();
  watch.create("past", { startRevision: header!.revision });
  assert.equal((await watch.response()).header!.revision, header!.revision - 1);
});

test("a watcher of a future revision waits for it", async () => {
  const now = await revision();
  const watch = watching();
  watch.create("future", { startRevision: now + 3 });
  assert.equal((await watch.response()).header!.revision, now);
  for (let i = 0; i < 3; i++) await client.put("future", String(i));
  assert.deepEqual(await watch.events(1), [`0 put future@${now + 3}`]);
});

test("a watcher of compacted history is created, then cancelled with the compacted revision", async () => {
  const { header } = await client.put("gone", "1");
  await client.put("gone", "2");
  const last = (await client.put("gone", "3")).header!.revision;
  await client.compact(last);
  const watch = watching();
  watch.create("gone", { startRevision: header!.revision });
  assert.deepEqual(outcome(await watch.response()), [0, true, false, ""]);
  const lost = await watch.response();
  assert.deepEqual(outcome(lost), [0, false, true, ""]);
  assert.equal(lost.compactRevision, last);
  watch.create("gone", { startRevision: last });
  await watch.response();
  assert.deepEqual(await watch.events(1), [`1 put gone@${last}`]);
});

function txnOf(count: number, bytes: number) {
  const value = Buffer.alloc(bytes, "v");
  return {
    success: Array.from({ length: count }, (_, i) => ({
      request: { type: "requestPut" as const, value: METHODS.put.request.create({ key: bytesOf(`big${i}`), value }) },
    })),
  };
}

test("a large revision is sent in one response, or in fragments on request", async () => {
  const whole = watching();
  whole.create("big", { rangeEnd: bytesOf("bih"), prevKv: true });
  await whole.response();
  const pieces = watching();
  pieces.create("big", { rangeEnd: bytesOf("bih"), prevKv: true, fragment: true });
  await pieces.response();
  // The second response also carries the keys' previous values, so it exceeds the limit of 2 MiB.
  const request = txnOf(10, 150_000);
  await client.call(METHODS.txn, request);
  await client.call(METHODS.txn, request);
  assert.equal((await whole.response()).events.length, 10);
  assert.equal((await whole.response()).events.length, 10);
  assert.equal((await pieces.response()).events.length, 10);
  const first = await pieces.response();
  const second = await pieces.response();
  assert.equal(first.fragment, true);
  assert.equal(second.fragment, false);
  assert.equal(first.events.length + second.events.length, 10);
  assert.ok(METHODS.watch.response.toBytes(first).length < 2 << 20);
});

test("a progress request is answered at once with the revision if no events are pending", async () => {
  const watch = watching();
  watch.requestProgress();
  const { header } = await client.put("progress", "");
  watch.create("progress");
  watch.requestProgress();
  const [first, created, second] = [await watch.response(), await watch.response(), await watch.response()];
  assert.equal(first.watchId, -1);
  assert.equal(created.created, true);
  assert.deepEqual(outcome(second), [-1, false, false, ""]);
  assert.ok(second.header!.revision >= header!.revision);
});

test("progress notifications never overtake events", async () => {
  const from = (await revision()) + 1;
  for (let i = 0; i < 50; i++) await client.put("order", "v".repeat(50_000));
  const watch = watching();
  for (let i = 0; i < 20; i++) watch.create("order", { startRevision: from });
  const puts = Promise.all(Array.from({ length: 200 }, () => client.put("order", "v")));
  const seen = new Map<number, number>();
  for (let answered = 0; answered < 40;) {
    watch.requestProgress();
    for (;;) {
      const { watchId, created, header, events } = await watch.response();
      if (created) seen.set(watchId, from - 1);
      else if (watchId === -1) {
        // All events up to the revision in the progress response must have arrived.
        for (const last of seen.values()) assert.ok(last >= Math.min(header!.revision, from + 49));
        answered++;
        break;
      } else {
        for (const { kv } of events) {
          assert.equal(kv!.modRevision, seen.get(watchId)! + 1);
          seen.set(watchId, kv!.modRevision);
        }
      }
    }
  }
  await puts;
  const last = await revision();
  watch.requestProgress();
  for (;;) {
    const { watchId, header, events } = await watch.response();
    for (const { kv } of events) seen.set(watchId, kv!.modRevision);
    if (watchId === -1 && header!.revision === last) break;
  }
  for (const revisionSeen of seen.values()) assert.equal(revisionSeen, last);
});

test("progress is not answered while a watcher of the stream waits for a future revision", async () => {
  const now = await revision();
  const watch = watching();
  watch.create("owed", { startRevision: now + 3 });
  await watch.response();
  watch.requestProgress();
  for (let i = 0; i < 3; i++) await client.put("owed", "");
  const first = await watch.response();
  assert.equal(first.watchId, -1);
  assert.equal(first.header!.revision, now + 2);
  assert.deepEqual(await watch.events(1), [`0 put owed@${now + 3}`]);
});

test("idle watchers get progress notifications if they asked for them", async () => {
  const watch = watching();
  watch.create("idle", { progressNotify: true });
  watch.create("idle");
  const { header } = await client.put("elsewhere", "");
  for (;;) {
    const { watchId, events, header: told, created } = await watch.response();
    // A notification for the first watcher may come before the second one is confirmed.
    if (created) continue;
    assert.equal(watchId, 0);
    assert.equal(events.length, 0);
    if (told!.revision === header!.revision) break;
  }
});

test("a stream continues after the client has ended its half", async () => {
  const watch = watching();
  watch.create("half");
  await watch.response();
  watch.finish();
  await delay(20);
  const { header } = await client.put("half", "");
  assert.deepEqual(await watch.events(1), [`0 put half@${header!.revision}`]);
});

test("watchers are removed with their stream, however it ends", async () => {
  const cancelled = watching();
  cancelled.create("x");
  await cancelled.response();
  const broken = client.open({ ...METHODS.watch, request: { ...METHODS.watch.request, toBytes } });
  function toBytes(request: Parameters<typeof METHODS.watch.request.toBytes>[0]): Buffer {
    return request.requestUnion === undefined ? Buffer.of(0x0a, 0x7f) : METHODS.watch.request.toBytes(request);
  }
  const failed = new Promise((resolve) => broken.on("error", resolve));
  const created = new Promise((resolve) => broken.once("data", resolve));
  const value = { ...EMPTY_CREATE, key: bytesOf("x") };
  broken.write({ requestUnion: { type: "createRequest", value } });
  await created;
  assert.equal(member.server.load.watchers, 2);
  broken.write({ requestUnion: undefined });
  cancelled.cancel();
  assert.equal(((await failed) as { code: number }).code, 13);
  await untilUnwatched();
});

const EMPTY_CREATE = {
  key: new Uint8Array(0),
  rangeEnd: new Uint8Array(0),
  startRevision: 0,
  progressNotify: false,
  filters: [],
  prevKv: false,
  watchId: 0,
  fragment: false,
};

test("a client that does not read uses a bounded amount of memory, and misses no event", async () => {
  const from = (await revision()) + 1;
  const slow = watching(cluster.client(member));
  slow.create("slow");
  await slow.response();
  slow.pause();
  const quick = watching();
  quick.create("slow");
  await quick.response();
  const sent = member.server.traffic.sent;
  for (let i = 0; i < 100; i++) await client.put("slow", Buffer.alloc(100_000));
  assert.equal((await quick.events(100)).length, 100);
  // The fast client got all events, but the slow client was sent little more than a megabyte.
  const bytes = member.server.traffic.sent - sent;
  assert.ok(bytes < 14_000_000, `${bytes} bytes sent`);
  slow.resume();
  const events = await slow.events(100);
  assert.deepEqual(
    events,
    Array.from({ length: 100 }, (_, i) => `0 put slow@${from + i}`),
  );
});

test("a stopped server ends watch streams with the reason", async () => {
  const other = await TestCluster.start(["n1"]);
  const stopping = await other.leader();
  const watch = other.client(stopping).watch();
  watch.create("a");
  await watch.response();
  await other.stop(stopping);
  const stopped = { code: 14, details: "etcdserver: server stopped" };
  await assert.rejects(watch.next(), stopped);
  await other.close();
});
