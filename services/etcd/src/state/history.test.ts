import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@quorate/kernel";
import { expireCommand, keepAliveCommand } from "./commands.ts";
import { compact, eventsOf, grant, listed, op, put, refusal, remove, run, textOf, txn } from "./requests.fixture.ts";
import type { Keyspace } from "./keyspace.ts";
import type { Segment } from "./segment.ts";
import { EtcdStore } from "./store.ts";

function told(store: EtcdStore, from: number): string[] {
  return eventsOf(store, from).map(({ type, kv, prevKv }) => {
    const before = prevKv === undefined ? "" : ` was ${textOf(prevKv.value)}`;
    return `${kv.modRevision} ${type} ${kv.key}=${textOf(kv.value)}${before}`;
  });
}

test("the compacted revision stays readable, earlier ones do not", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"), put("a", "2"), put("b", "1"), remove("b"), put("a", "3"));
  assert.deepEqual(run(store, compact(4)), { type: "compact", revision: 6 });
  for (const swept of [0, Infinity]) {
    store.sweep(swept);
    assert.deepEqual(listed(store, { revision: 4 }), ["a=2", "b=1"]);
    assert.match(listed(store, { revision: 3 })[0]!, /has been compacted/);
    assert.deepEqual(listed(store), ["a=3"]);
  }
});

test("a compaction at or before the compacted revision, or in the future, is rejected", () => {
  const store = new EtcdStore();
  run(store, put("a"), put("a"), compact(2));
  assert.equal(refusal(run(store, compact(2))), "mvcc: required revision has been compacted");
  assert.equal(refusal(run(store, compact(4))), "mvcc: required revision is a future revision");
});

test("compaction releases the memory of old versions and deleted keys", () => {
  const store = new EtcdStore();
  for (let i = 0; i < 20_000; i++) store.apply(put(`k${i % 100}`, "some value or other"));
  for (let i = 0; i < 50; i++) store.apply(remove(`k${i}`));
  const before = store.sizes();
  run(store, put("last"), compact(store.revision));
  assert.ok(store.sweep(Infinity));
  const after = store.sizes();
  assert.equal(after.keys, 51);
  assert.ok(after.total < before.total / 20, `${after.total} of ${before.total} are left`);
});

test("after compactions, only segments of the log are in memory", () => {
  const store = new EtcdStore();
  // Mix long-lived keys with keys that are deleted later, so that they share segments of the history, as in Kubernetes.
  for (let i = 0; i < 5000; i++) store.apply(put(`stable/${i}`));
  for (let round = 0; round < 20; round++) {
    store.apply(round % 2 === 0 ? remove(`stable/${round * 100}`) : put(`stable/${round}`));
    for (let i = 0; i < 2000; i++) store.apply(put(`event/${i}`));
    for (let i = 0; i < 2000; i++) store.apply(remove(`event/${i}`));
    store.apply(compact(store.revision));
    store.sweep(Infinity);
  }
  const { log }: Keyspace = store["keyspace"];
  const directory: ReadonlyMap<number, Segment> = log["directory"];
  const known = new Set(log.segments);
  assert.equal([...directory.values()].filter((segment) => !known.has(segment)).length, 0);
  const bytes = log.segments.reduce((sum, { footprint }) => sum + footprint, 0);
  assert.equal(log.footprint, bytes);
});

test("changes are ordered by revision, each with the previous value", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"), txn({ success: [op.put("b", "1"), op.put("a", "2")] }), remove("a"));
  assert.deepEqual(told(store, 1), ["2 put a=1", "3 put b=1", "3 put a=2 was 1", "4 delete a= was 2"]);
});

test("changes before the compacted revision are removed, those at it are not", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"), remove("a"), put("b", "1"), put("b", "2"), compact(3));
  store.sweep(Infinity);
  assert.deepEqual(told(store, 1), ["3 delete a=", "4 put b=1", "5 put b=2 was 1"]);
  assert.deepEqual(told(store, 9), []);
});

test("the hash of a store is the one that etcd computes", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"), grant("abc"), put("b", "2", { lease: "abc" }), remove("a"));
  const hash = store.hashKv();
  // The expected hash is the one that etcd 3.4.23 computes after the same requests.
  assert.equal(hash.type === "hash" && hash.hash, 755_962_497);
});

function due(...ids: string[]): { id: string; renewals: number }[] {
  return ids.map((id) => ({ id, renewals: 0 }));
}

test("an expiry does not affect a lease that was renewed since", () => {
  const store = new EtcdStore();
  run(store, grant("a1", 7), grant("a2"));
  assert.deepEqual(run(store, keepAliveCommand("a1")), { type: "leaseKeepAlive", revision: 1, ttl: 7 });
  assert.deepEqual(run(store, keepAliveCommand("a9")), { type: "leaseKeepAlive", revision: 1, ttl: 0 });
  const result = run(store, expireCommand(due("a1", "a2")));
  assert.deepEqual(result.type === "leaseExpire" && result.expired, ["a2"]);
  assert.equal(store.lease("a1")?.renewals, 1);
});

test("an expiry revokes each lease in its own revision, and skips missing ones", () => {
  const store = new EtcdStore();
  run(store, grant("a1"), grant("a2"), put("k", "", { lease: "a1" }));
  const expired = run(store, expireCommand(due("a1", "a9", "a2")));
  assert.deepEqual(expired, { type: "leaseExpire", revision: 3, expired: ["a1", "a2"] });
  assert.deepEqual(listed(store), []);
});

test("removal does not affect responses, changes, hashes and digests", () => {
  const random = new Random(11);
  const swept = new EtcdStore();
  const kept = new EtcdStore();
  // Keep a snapshot open on the second store, which prevents it from removing compacted history.
  const snapshot = kept.snapshot();
  for (let round = 0; round < 12; round++) {
    for (let i = 0; i < 3000; i++) {
      const key = `k${random.below(random.chance(1, 2) ? 50 : 3000)}`;
      const command = random.chance(1, 3) ? remove(key) : put(key, `v${i}`.repeat(random.below(9)));
      assert.deepEqual(swept.apply(command), kept.apply(command));
    }
    const oldest = Math.max(2, swept.compactRevision);
    const at = oldest + random.below(swept.revision - oldest) + 1;
    run(swept, compact(at));
    run(kept, compact(at));
    if (random.chance(2, 3)) swept.sweep(Infinity);
    assert.equal(swept.digest(), kept.digest());
    assert.deepEqual(swept.hashKv(), kept.hashKv());
    for (const revision of [0, at, at + random.below(swept.revision - at + 1)]) {
      assert.deepEqual(listed(swept, { revision }), listed(kept, { revision }));
    }
    assert.deepEqual(eventsOf(swept, at), eventsOf(kept, at));
  }
  run(swept, compact(swept.revision));
  swept.sweep(Infinity);
  assert.ok(swept.sizes().total < kept.sizes().total / 4);
  snapshot.close();
});
