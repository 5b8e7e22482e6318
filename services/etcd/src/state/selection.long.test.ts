/** Reads that take many steps, and results that are read when they are sent. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Slices, ValueLost, type Work } from "@quorate/consensus";
import { decode, encode, Writer } from "@quorate/kernel";

import { COMPARE_RESULT, SORT_ORDER, SORT_TARGET } from "../wire/kv.ts";
import { writeKeyValueField } from "../wire/kv-codecs.ts";
import { FAILURES } from "./errors.ts";
import { Keyspace } from "./keyspace.ts";
import { compact, op, put, rangeOf, remove, run, txn, versionIs } from "./requests.fixture.ts";
import { type KeyValues, listOf, Selection } from "./selection.ts";
import { EtcdStore } from "./store.ts";
import { isPause } from "./walk.ts";

const KEYS = 12_000;
const ALL = { key: "k", rangeEnd: "l" };
const keyOf = (i: number): string => `k${String(i).padStart(5, "0")}`;

function filled(): EtcdStore {
  const store = new EtcdStore();
  for (let i = 0; i < KEYS; i++) store.apply(put(keyOf((i * 7) % KEYS), `v${i % 100}`));
  return store;
}

/** Runs the work to its end, and calls `between` after each step. */
function interrupted<T>(work: Work<T>, between: (step: number) => void): T {
  for (let step = 0; ; step++) {
    const { done, value } = work.next();
    assert.ok(step > 0 || done !== true, "it takes several steps");
    if (done === true) return value;
    between(step);
  }
}

function finished<T>(work: Work<T>): T {
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
  }
}

function measured(kvs: KeyValues) {
  assert.ok(kvs instanceof Selection);
  const [list, writer] = [listOf(kvs), new Writer()];
  for (const kv of list) writeKeyValueField(writer, 0x12, kv);
  assert.deepEqual([kvs.length, kvs.byteLength], [list.length, writer.length]);
  assert.ok(encoded(kvs).equals(writer.view()), "the pages are the encoded pairs");
  return list;
}

function encoded(kvs: Selection): Buffer {
  const writer = new Writer();
  for (const page of kvs.encoded(0x12)) if (!isPause(page)) writer.raw(page);
  return Buffer.from(writer.view());
}

const READS = {
  "a range": {},
  "a page of keys": { limit: 7000, keysOnly: true },
  "a filtered range": { minModRevision: 3000, limit: 8000 },
  "a range by value": { sortTarget: SORT_TARGET.value, sortOrder: SORT_ORDER.descend },
  "a range by revision": { sortTarget: SORT_TARGET.mod, sortOrder: SORT_ORDER.descend },
  "a range of an earlier revision": { revision: 9000, limit: 6000 },
};

for (const [name, options] of Object.entries(READS)) {
  test(`${name} shows the state at its start, although that is changed and compacted before it is read`, () => {
    const store = filled();
    const request = rangeOf({ ...ALL, ...options });
    const expected = store.range(request);
    const pin = store.pin();
    const change = (step: number): void => {
      run(store, remove(keyOf(step * 1000), keyOf(KEYS - step)), put(`k${step}x`, "new"));
      run(store, put("other"), compact(store.revision + 1));
      store.sweep(Infinity);
    };
    const result = interrupted(store.rangeInSteps(request), change);
    assert.ok(result.type === "range");
    assert.deepEqual({ ...result, kvs: measured(result.kvs) }, expected);
    const { total } = store.sizes();
    pin.release();
    store.sweep(Infinity);
    assert.ok(store.sizes().total < total / 2);
  });
}

test("a long list bypasses the cache of values, and waits for the repair of a damaged one", (t) => {
  const store = new EtcdStore();
  for (let i = 0; i < 1000; i++) store.apply(put(keyOf(i % 900), "v".repeat(i)));
  const result = finished(store.rangeInSteps(rangeOf(ALL)));
  assert.ok(result.type === "range" && result.kvs instanceof Selection);
  measured(result.kvs);
  const expected = encoded(result.kvs);
  const read = t.mock.method(store.values, "read");
  const prefetch = t.mock.method(store.values, "prefetch");
  t.mock.method(store.values, "peek").mock.mockImplementationOnce(() => {
    throw new ValueLost("a value has a wrong checksum");
  }, 100);
  assert.ok(encoded(result.kvs).equals(expected));
  assert.deepEqual([read.mock.callCount(), prefetch.mock.callCount()], [0, 1]);
});

test("a reader that begins after a compaction does not delay the removal of that history", () => {
  const store = filled();
  run(store, remove("k", "l"), put("other"), compact(KEYS + 3));
  const { total } = store.sizes();
  store.pin();
  store.sweep(Infinity);
  assert.ok(store.sizes().total < total / 2);
});

test("each operation of a transaction sees the earlier ones, and no value is read before it is sent", (t) => {
  const store = filled();
  const before = store.range(rangeOf(ALL));
  const list = op.range("k", ALL);
  const success = [
    list,
    op.put("j", "1"),
    op.range("j", { rangeEnd: "l" }),
    op.remove("k", "l", { prevKv: true }),
    list,
  ];
  const reads = t.mock.method(Keyspace.prototype, "keyValueAt");
  const begun = store.applyInSlices(txn({ success }));
  assert.ok(begun instanceof Slices);
  const result = Slices.finish(begun);
  assert.equal(reads.mock.callCount(), 0);
  reads.mock.restore();
  assert.ok(result.type === "txn" && before.type === "range");
  const [first, , second, deletion, last] = result.responses.map((each) => {
    return "kvs" in each ? each.kvs : "prevKvs" in each ? each.prevKvs : [];
  });
  assert.deepEqual(measured(first!), before.kvs);
  assert.deepEqual(measured(second!).slice(1), before.kvs);
  assert.deepEqual([measured(deletion!), last], [before.kvs, []]);
  assert.deepEqual(decode(store.results, encode(store.results, result)), FAILURES.resultLost);
});

test("a read-only transaction compares many keys in steps, and sees no later change", () => {
  const store = filled();
  const compare = [{ ...versionIs("k", 2, COMPARE_RESULT.less), rangeEnd: "l" }];
  const request = { compare, success: [op.range("k", { ...ALL, countOnly: true })], failure: [] };
  const { revision } = store;
  const result = interrupted(store.readTxn(request), () => run(store, put(keyOf(KEYS - 1)), put("kk")));
  const count = { type: "range", revision, kvs: [], more: false, count: KEYS };
  assert.deepEqual(result, { type: "txn", revision, succeeded: true, responses: [count] });
});

test("a page of an earlier revision examines its own keys and the later changes, not the rest of the range", (t) => {
  const store = filled();
  const { revision } = store;
  run(store, remove(keyOf(5000), keyOf(5010)), put("k1x"), put("z"), put(keyOf(1)));
  const spend = t.mock.method(Keyspace.prototype, "spend");
  const page = store.range(rangeOf({ ...ALL, revision, limit: 50 }));
  assert.deepEqual(page.type === "range" && [page.count, page.kvs.length], [KEYS, 50]);
  const examined = spend.mock.calls.reduce((sum, call) => sum + call.arguments[0], 0);
  assert.ok(examined < 200, `${examined} keys and changes`);
});
