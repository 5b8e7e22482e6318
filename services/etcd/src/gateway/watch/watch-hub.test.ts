import assert from "node:assert/strict";
import { test } from "node:test";

import { systemClock } from "@quorate/service";

import { type Events } from "../../state/changes.ts";
import { requestCommand } from "../../state/commands.ts";
import { Segment } from "../../state/segment.ts";
import { EtcdStore } from "../../state/store.ts";
import { bytesOf } from "../../wire/binary.ts";
import { METHODS } from "../../wire/methods.ts";
import { type Watcher, type WatchTarget } from "./watcher-group.ts";
import { WatchHub } from "./watch-hub.ts";

class FakeWatcher implements Watcher {
  readonly target: WatchTarget;
  next: number;
  ready = true;
  /** The received events as `key@revision`, with `-` before deletions. */
  readonly seen: string[] = [];
  readonly batches: number[] = [];
  last: Events | undefined;
  lostAt: number | undefined;
  onDeliver: (() => void) | undefined;

  constructor(next: number, target: Partial<WatchTarget> = {}) {
    this.next = next;
    const everything = { key: "\0", rangeEnd: "\0" };
    this.target = { ...everything, prevKv: false, hidePuts: false, hideDeletes: false, ...target };
  }

  deliver(delivered: Events, revision: number): void {
    this.last = delivered;
    const events = delivered.list();
    this.batches.push(events.length);
    for (const { type, kv } of events) {
      assert.ok(kv.modRevision <= revision);
      this.seen.push(`${type === "delete" ? "-" : ""}${kv.key}@${kv.modRevision}`);
    }
    this.onDeliver?.();
  }

  lost(compactRevision: number): void {
    assert.equal(this.lostAt, undefined);
    this.lostAt = compactRevision;
  }
}

function setUp(store = new EtcdStore()) {
  let settled = 0;
  const hub = new WatchHub(store, () => settled++, { ...systemClock, now: () => 0 });
  const apply = (kind: "put" | "deleteRange" | "compact", request: Uint8Array): void => {
    const result = store.apply(requestCommand(kind, request));
    assert.notEqual(result.type, "error");
  };
  return {
    store,
    hub,
    settled: () => settled,
    put: (key: string, value = "") => {
      const request = METHODS.put.request.create({ key: bytesOf(key), value: Buffer.from(value) });
      apply("put", METHODS.put.request.toBytes(request));
    },
    remove: (key: string, rangeEnd = "") => {
      const request = METHODS.deleteRange.request.create({ key: bytesOf(key), rangeEnd: bytesOf(rangeEnd) });
      apply("deleteRange", METHODS.deleteRange.request.toBytes(request));
    },
    compact: (revision: number) => {
      apply("compact", METHODS.compact.request.toBytes({ revision, physical: false }));
    },
  };
}

async function rounds(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}

test("a watcher without a start revision receives each new event once", () => {
  const { store, hub, put, remove } = setUp();
  put("a");
  const watcher = new FakeWatcher(store.revision + 1);
  hub.add(watcher);
  put("a");
  hub.advance();
  hub.advance();
  remove("a");
  put("b");
  hub.advance();
  assert.deepEqual(watcher.seen, ["a@3", "-a@4", "b@5"]);
  assert.ok(hub.hasSeenAll(watcher));
});

test("watchers receive events of their key or range, except filtered ones", () => {
  const { hub, put, remove } = setUp();
  const key = new FakeWatcher(2, { key: "b", rangeEnd: "" });
  const range = new FakeWatcher(2, { key: "b", rangeEnd: "d" });
  const fromC = new FakeWatcher(2, { key: "c", rangeEnd: "\0" });
  const deletions = new FakeWatcher(2, { hidePuts: true });
  const puts = new FakeWatcher(2, { hideDeletes: true });
  const watchers = [key, range, fromC, deletions, puts];
  for (const watcher of watchers) hub.add(watcher);
  for (const name of ["a", "b", "c", "d"]) put(name);
  remove("b");
  hub.advance();
  assert.deepEqual(key.seen, ["b@3", "-b@6"]);
  assert.deepEqual(range.seen, ["b@3", "c@4", "-b@6"]);
  assert.deepEqual(fromC.seen, ["c@4", "d@5"]);
  assert.deepEqual(deletions.seen, ["-b@6"]);
  assert.deepEqual(puts.seen, ["a@2", "b@3", "c@4", "d@5"]);
  for (const watcher of watchers) hub.remove(watcher);
  assert.equal(hub.size, 0);
});

test("a watcher of an earlier revision catches up and then receives new events", async () => {
  const { hub, put } = setUp();
  for (let i = 0; i < 2500; i++) put("k");
  hub.advance();
  const watcher = new FakeWatcher(2);
  hub.add(watcher);
  assert.ok(!hub.hasSeenAll(watcher));
  put("new");
  hub.advance();
  await rounds(5);
  assert.equal(hub.slow, 0);
  put("newer");
  hub.advance();
  assert.equal(watcher.seen.length, 2502);
  assert.equal(new Set(watcher.seen).size, 2502);
  assert.equal(watcher.seen.at(-1), "newer@2503");
});

test("a watcher of a future revision receives nothing before it, and is not up to date", () => {
  const { hub, put } = setUp();
  const watcher = new FakeWatcher(4);
  hub.add(watcher);
  assert.ok(!hub.hasSeenAll(watcher));
  put("a");
  put("b");
  hub.advance();
  assert.deepEqual(watcher.seen, []);
  assert.ok(hub.hasSeenAll(watcher), "all before its revision is none of its business");
  put("c");
  hub.advance();
  assert.deepEqual(watcher.seen, ["c@4"]);
});

test("each round sends a bounded number of events to every lagging watcher", async () => {
  const { hub, put } = setUp();
  for (let i = 0; i < 10_000; i++) put("k");
  hub.advance();
  const watchers = Array.from({ length: 8 }, () => new FakeWatcher(2));
  for (const watcher of watchers) hub.add(watcher);
  let most = 0;
  while (hub.slow > 0) {
    await rounds(1);
    const counts = watchers.map(({ seen }) => seen.length);
    most = Math.max(most, Math.max(...counts) - Math.min(...counts));
  }
  assert.ok(most <= 1000, `one was ${most} events ahead of another`);
  for (const { seen } of watchers) assert.equal(seen.length, 10_000);
});

test("batches have a limit in bytes", async () => {
  const { hub, put } = setUp();
  for (let i = 0; i < 10; i++) put("k", "v".repeat(400_000));
  const watcher = new FakeWatcher(2);
  hub.add(watcher);
  await rounds(10);
  assert.deepEqual(watcher.batches, [3, 3, 3, 1]);
});

test("a watcher that is not ready delays no other, and continues from its position", async () => {
  const { hub, put } = setUp();
  const slow = new FakeWatcher(2);
  const quick = new FakeWatcher(2);
  hub.add(slow);
  hub.add(quick);
  put("a");
  hub.advance();
  slow.ready = false;
  for (const key of ["b", "c", "d"]) {
    put(key);
    hub.advance();
  }
  await rounds(2);
  assert.deepEqual(slow.seen, ["a@2"]);
  assert.deepEqual(quick.seen, ["a@2", "b@3", "c@4", "d@5"]);
  assert.equal(hub.slow, 1);
  assert.ok(!hub.hasSeenAll(slow));
  slow.ready = true;
  hub.resume(slow);
  await rounds(2);
  assert.deepEqual(slow.seen, quick.seen);
  assert.equal(hub.slow, 0);
});

test("a stalled watcher is not cancelled by a compaction that removed only events of other keys", async () => {
  const { store, hub, put, compact } = setUp();
  const watcher = new FakeWatcher(2, { key: "rare", rangeEnd: "" });
  hub.add(watcher);
  for (let i = 0; i < 100; i++) put("other");
  hub.advance();
  compact(store.revision);
  watcher.ready = false;
  put("rare");
  hub.advance();
  watcher.ready = true;
  hub.resume(watcher);
  await rounds(2);
  assert.equal(watcher.lostAt, undefined);
  assert.deepEqual(watcher.seen, ["rare@102"]);
});

test("a synced watcher receives events before they are compacted", () => {
  const { store, hub, put, compact } = setUp();
  const watcher = new FakeWatcher(2);
  hub.add(watcher);
  put("a");
  put("a");
  put("a");
  compact(store.revision);
  hub.advance();
  assert.equal(watcher.lostAt, undefined);
  assert.deepEqual(watcher.seen, ["a@2", "a@3", "a@4"]);
});

test("a slow watcher is cancelled if its next events are compacted", async () => {
  const { store, hub, put, compact } = setUp();
  put("a");
  put("b");
  put("c");
  hub.advance();
  compact(store.revision);
  const before = new FakeWatcher(3);
  const at = new FakeWatcher(4);
  hub.add(before);
  hub.add(at);
  await rounds(2);
  assert.equal(before.lostAt, 4);
  assert.deepEqual(before.seen, []);
  assert.deepEqual(at.seen, ["c@4"]);
  assert.equal(hub.size, 1);
});

function snapshotOf(store: EtcdStore) {
  const source = store.snapshot();
  const sink = store.receive();
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  source.close();
  return sink;
}

test("after the installation of a snapshot, watchers receive the events that they missed", async () => {
  const ahead = setUp();
  const behind = setUp();
  for (const { put } of [ahead, behind]) put("a");
  const watcher = new FakeWatcher(2);
  behind.hub.add(watcher);
  await rounds(2);
  for (const key of ["b", "c"]) ahead.put(key);
  behind.store.install(snapshotOf(ahead.store));
  behind.hub.advance();
  assert.deepEqual(watcher.seen, ["a@2", "b@3", "c@4"]);
});

test("watchers with events that a snapshot does not contain are cancelled, except those of future revisions", async () => {
  const ahead = setUp();
  const behind = setUp();
  const synced = new FakeWatcher(2);
  const future = new FakeWatcher(6);
  behind.hub.add(synced);
  behind.hub.add(future);
  for (const key of ["a", "a", "b", "c"]) ahead.put(key);
  ahead.compact(4);
  behind.store.install(snapshotOf(ahead.store));
  behind.hub.advance();
  await rounds(2);
  assert.equal(synced.lostAt, 4);
  assert.deepEqual(future.seen, []);
  behind.put("d");
  behind.hub.advance();
  assert.deepEqual(future.seen, ["d@6"]);
});

test("a watcher of a past revision receives its events on a store that was loaded from a snapshot", async () => {
  const recovered = setUp();
  const other = setUp();
  for (const key of ["a", "b"]) other.put(key);
  recovered.store.install(snapshotOf(other.store));
  const watcher = new FakeWatcher(2);
  recovered.hub.add(watcher);
  assert.ok(!recovered.hub.hasSeenAll(watcher));
  await rounds(2);
  assert.deepEqual(watcher.seen, ["a@2", "b@3"]);
});

test("a watcher can be removed during a delivery to it", async () => {
  const { hub, put } = setUp();
  for (let i = 0; i < 3000; i++) put("k");
  hub.advance();
  const watcher = new FakeWatcher(2);
  watcher.onDeliver = () => hub.remove(watcher);
  hub.add(watcher);
  await rounds(5);
  assert.deepEqual(watcher.batches, [watcher.seen.length]);
  assert.ok(watcher.seen.length < 3000);
  assert.equal(hub.size, 0);
});

test("the callback runs when watchers have received events", async () => {
  const { hub, put, settled } = setUp();
  put("a");
  hub.advance();
  const before = settled();
  hub.add(new FakeWatcher(2));
  await rounds(2);
  assert.ok(settled() > before);
});

test("a closed hub delivers nothing", async () => {
  const { hub, put } = setUp();
  put("a");
  const watcher = new FakeWatcher(2);
  hub.add(watcher);
  hub.close();
  await rounds(2);
  assert.deepEqual(watcher.seen, []);
  assert.equal(hub.size, 0);
});

test("a large deletion is delivered in many rounds, as one list that all watchers of its range share", async () => {
  const { store, hub, put, remove, compact } = setUp();
  for (let i = 0; i < 30_000; i++) put(`k${i}`);
  hub.advance();
  const targets = [{}, {}, { key: "k7", rangeEnd: "" }, { key: "other", rangeEnd: "" }];
  const watchers = targets.map((target) => new FakeWatcher(store.revision + 1, target));
  for (const watcher of watchers) hub.add(watcher);
  remove("k", "l");
  hub.advance();
  put("other");
  compact(store.revision);
  let turns = 0;
  for (; !hub.hasSeenAll(watchers[0]!); turns++) {
    store.sweep(Infinity);
    hub.advance();
    await rounds(1);
  }
  assert.ok(turns >= 5, `${turns} turns`);
  const batches = watchers.map((watcher) => watcher.batches);
  assert.deepEqual(batches, [[30_000, 1], [30_000, 1], [1], [1]]);
  assert.equal(watchers[0]!.last, watchers[1]!.last);
});

test("watchers that are behind at two compactions are cancelled, so that the history can be removed", async () => {
  const { store, hub, put, compact } = setUp();
  const watchers = Array.from({ length: 3000 }, () => new FakeWatcher(2));
  for (const watcher of watchers) hub.add(watcher);
  for (const key of ["a", "b", "c"]) put(key);
  for (const revision of [3, 4]) {
    compact(revision);
    hub.advance();
  }
  while (!hub.hasSeenAll(watchers[0]!)) await rounds(1);
  assert.deepEqual([watchers[0]!.seen.length, watchers.at(-1)!.lostAt], [3, 4]);
  assert.ok(store.sweepInSteps(false).next().value);
});

test("an event for many watchers is delivered in several rounds, and skips a watcher that starts after it", async () => {
  const { store, hub, put } = setUp();
  const watchers = Array.from({ length: 5000 }, () => new FakeWatcher(2));
  for (const watcher of watchers) hub.add(watcher);
  put("a");
  hub.advance();
  assert.ok(watchers.filter(({ seen }) => seen.length > 0).length < 2000);
  const [late, past] = [new FakeWatcher(store.revision + 1), new FakeWatcher(2)];
  for (const watcher of [late, past]) hub.add(watcher);
  put("b");
  while (!hub.hasSeenAll(past)) await rounds(1);
  for (const { seen } of [...watchers, past]) assert.deepEqual(seen, ["a@2", "b@3"]);
  assert.deepEqual(late.seen, ["b@3"]);
});

test("watchers that resume at different revisions read the history together", async (t) => {
  const { store, hub, put } = setUp();
  for (let i = 0; i < 1000; i++) put(`k${i % 100}`);
  hub.advance();
  const reads = t.mock.method(Segment.prototype, "keyAt");
  const watchers = Array.from({ length: 100 }, (_, i) => {
    return new FakeWatcher(2 + 9 * i, { key: `k${i % 3}`, rangeEnd: "" });
  });
  for (const watcher of watchers) hub.add(watcher);
  while (hub.slow > 0) await rounds(1);
  assert.ok(reads.mock.callCount() < 2 * store.revision);
  for (const [i, { seen }] of watchers.entries()) {
    const revisions = Array.from({ length: 10 }, (_, round) => 2 + (i % 3) + 100 * round);
    const expected = revisions.filter((revision) => revision >= 2 + 9 * i);
    assert.deepEqual(
      seen,
      Array.from(expected, (revision) => `k${i % 3}@${revision}`),
    );
  }
});
