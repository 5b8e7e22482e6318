import assert from "node:assert/strict";
import { mock, test } from "node:test";

import { SimulatedValueDisk, ValueLost } from "@quorate/consensus";
import { Random } from "@quorate/kernel";

import { COMPARE_TARGET, SORT_ORDER, SORT_TARGET } from "../wire/kv.ts";
import {
  compact,
  rangeOf,
  listed,
  op,
  put,
  remove,
  restored,
  run,
  snapshotOf,
  txn,
  versionIs,
} from "./requests.fixture.ts";
import { EtcdStore } from "./store.ts";
import { isPause } from "./walk.ts";

const LARGE = "x".repeat(10_000);

function filled(keys: number): EtcdStore {
  const store = new EtcdStore();
  for (let i = 0; i < keys; i++) store.apply(put(`k${i}`, `${i}${LARGE}`));
  return store;
}

/** Runs the steps, and returns the largest number of values that any one step has read. */
function maxReads(store: EtcdStore, steps: Iterable<Uint8Array | Promise<void> | undefined>): number {
  const { mock: reads } = mock.method(store.values, "read");
  let most = 0;
  for (const step of steps) {
    most = Math.max(most, reads.callCount());
    if (isPause(step)) reads.resetCalls();
  }
  most = Math.max(most, reads.callCount());
  reads.restore();
  return most;
}

test("the state without its large values is small, and is written without reading them", (t) => {
  const store = filled(2000);
  assert.ok(store.sizeBytes < 2000 * 200 && store.sizes().total > 2000 * LARGE.length);
  const read = t.mock.method(store.values, "read");
  const source = store.snapshot();
  let bytes = 0;
  for (let piece = source.next(); piece !== undefined; piece = source.next()) bytes += piece.length;
  assert.ok(bytes < 2000 * 100, `${bytes} bytes`);
  assert.equal(read.mock.callCount(), 0);
});

test("a compaction frees a superseded large value even in a segment of mostly live keys", () => {
  const store = filled(1000);
  run(store, put("k500", "small"), put("last"));
  run(store, compact(store.revision));
  // A store restored from a snapshot has the compacted value too, so both stores are checked.
  for (const each of [restored(snapshotOf(store)), store]) {
    const before = each.sizes().total;
    each.sweep(Infinity);
    for (const _ of each.sweepInSteps(true));
    assert.equal(each.values.count, 999);
    assert.ok(each.sizes().total < before);
    run(each, remove("k", "l"), put("last"), compact(each.revision + 2));
    each.sweep(Infinity);
    assert.deepEqual([each.values.count, each.values.sizes().memoryBytes], [0, 0]);
    assert.ok(each.sizes().total < 100_000);
  }
});

test("a few compacted values of a megabyte are released without a defragmentation", () => {
  const store = filled(1000);
  run(store, put("huge", LARGE.repeat(100)), put("huge", "small"), put("last"));
  run(store, compact(store.revision));
  store.sweep(Infinity);
  assert.equal(store.values.count, 1000);
});

test("stores with different references have the same digest, hash and pairs", () => {
  const [store, other] = [new EtcdStore(), new EtcdStore()];
  other.values.release(other.values.append(new Uint8Array(1)));
  for (const each of [store, other]) run(each, put("a", LARGE), put("b", `b${LARGE}`));
  assert.deepEqual([other.digest(), other.hashKv()], [store.digest(), store.hashKv()]);
  assert.deepEqual(listed(other), [`a=${LARGE}`, `b=b${LARGE}`]);
});

test("hashing and exporting to etcd read few values in each step, and planning the export reads none", () => {
  const store = filled(500);
  assert.ok(maxReads(store, store.hashInSteps(0)) <= 16);
  const database = store.database();
  assert.equal(maxReads(store, database.plan()), 0);
  const most = maxReads(store, database.write());
  assert.ok(most > 0 && most <= 16, `${most} values`);
});

test("a hash keeps the values that are compacted while it runs", () => {
  const store = filled(100);
  const expected = store.hashKv();
  const steps = store.hashInSteps(0);
  let step = steps.next();
  run(store, remove("k", "l"), put("last"), compact(store.revision + 2));
  for (; step.done !== true; step = steps.next()) store.sweep(Infinity);
  assert.deepEqual(step.value, expected);
  store.sweep(Infinity);
  assert.equal(store.values.count, 0);
});

test("a range reads no value to find its pairs, and few in a step to sort them by value", () => {
  const store = filled(300);
  const all = { key: "k", rangeEnd: "l" };
  assert.equal(maxReads(store, store.rangeInSteps(rangeOf(all))), 0);
  const byValue = { ...all, limit: 2, sortOrder: SORT_ORDER.descend, sortTarget: SORT_TARGET.value };
  const most = maxReads(store, store.rangeInSteps(rangeOf(byValue)));
  assert.ok(most > 0 && most <= 20, `${most} values`);
  assert.deepEqual(listed(store, byValue), [`k9=9${LARGE}`, `k99=99${LARGE}`]);
});

test("replica-S22: checking a transaction finds a lost value at the far end of a large range", () => {
  const [store, disk] = [new EtcdStore(), new SimulatedValueDisk(new Random(1))];
  const mounted = disk.mount();
  store.values.attach(mounted);
  // The simulated disk writes nothing until this call, which a replica makes at its start.
  mounted.removeOthers();
  for (let i = 100; i < 200; i++) store.apply(put(`k${i}`, `${i}${LARGE}`));
  assert.ok(Array.from({ length: 100 }, () => store.values.sync()).includes(true));
  assert.ok(disk.damage((value) => Buffer.from(value).includes("199")));
  assert.throws(() => listed(store, { key: "k199", rangeEnd: "" }), ValueLost);

  const last = { rangeEnd: "l", limit: 1, sortOrder: SORT_ORDER.descend };
  const readsLast = txn({ success: [op.put("a"), op.range("k", last)] });
  const comparesAll = txn({
    compare: [{ ...versionIs("k", 0, 1, "l"), target: COMPARE_TARGET.value }],
    success: [op.put("a")],
  });
  assert.throws(() => store.checkCommand(readsLast), ValueLost);
  assert.throws(() => store.checkCommand(comparesAll), ValueLost);
  store.checkCommand(txn({ success: [op.put("a"), op.range("k", { ...last, rangeEnd: "k199" })] }));
});
