import assert from "node:assert/strict";
import { test } from "node:test";

import { bytesOf } from "../wire/binary.ts";
import { prepareCommand, settleCommand } from "./commands.ts";
import { FAILURES } from "./errors.ts";
import { type PreparedWork } from "./prepared.ts";
import { compact, grant, op, put, rangeOf, remove, revoke, run, txn } from "./requests.fixture.ts";
import { EtcdStore } from "./store.ts";

const NOTHING = { attempt: "1", reads: [], writes: [] };

function prepare(store: EtcdStore, tx: string, work: Partial<PreparedWork>): boolean {
  const result = store.apply(prepareCommand({ ...NOTHING, ...work, tx }));
  return result.type === "prepare" && result.prepared;
}

const read = (key: string, revision: number, rangeEnd = "") => ({ key, rangeEnd, revision });
const writes = (key: string, value = "new", lease = "") => {
  return { writes: [{ key, value: bytesOf(value), lease }] };
};

function valueOf(store: EtcdStore, key: string): string | undefined {
  const result = store.range(rangeOf({ key }));
  assert.ok(result.type === "range");
  const [kv] = result.kvs;
  return kv && Buffer.from(kv.value).toString();
}

test("a prepared transaction changes nothing until it commits, and then in one revision", () => {
  const store = new EtcdStore();
  run(store, put("a", "old"), put("b", "old"));
  const work = [
    { key: "a", value: bytesOf("new"), lease: "" },
    { key: "b", value: undefined, lease: "" },
  ];
  assert.equal(prepare(store, "t", { writes: work }), true);
  assert.deepEqual([store.revision, valueOf(store, "a"), store.prepared], [3, "old", ["t"]]);
  store.apply(settleCommand("t", "1"));
  assert.deepEqual([store.revision, valueOf(store, "a"), valueOf(store, "b")], [4, "new", undefined]);
  // Recovery may settle the transaction a second time, which must change nothing.
  store.apply(settleCommand("t", "1"));
  assert.deepEqual([store.revision, store.prepared], [4, []]);
});

test("an aborted transaction leaves nothing", () => {
  const store = new EtcdStore();
  prepare(store, "t", writes("a"));
  store.apply(settleCommand("t", ""));
  assert.deepEqual([store.revision, valueOf(store, "a")], [1, undefined]);
  assert.equal(prepare(store, "u", writes("a")), true);
});

test("what a late attempt has prepared is not committed with another one", () => {
  const store = new EtcdStore();
  assert.equal(prepare(store, "t", writes("a", "first")), true);
  assert.equal(prepare(store, "t", { attempt: "2", ...writes("a", "second") }), false);
  store.apply(settleCommand("t", "1"));
  run(store, put("a", "later"));
  assert.equal(prepare(store, "t", { attempt: "2", ...writes("a", "first") }), true);
  store.apply(settleCommand("t", "1"));
  assert.deepEqual([valueOf(store, "a"), store.prepared], ["later", []]);
});

test("a key that has changed since it was read refuses the transaction", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"));
  assert.equal(prepare(store, "t", { reads: [read("a", 2)] }), true);
  store.apply(settleCommand("t", "1"));
  run(store, put("a", "2"));
  assert.equal(prepare(store, "u", { reads: [read("a", 2)] }), false);
  assert.equal(prepare(store, "u", { reads: [read("none", 0)] }), true);
});

test("locked keys refuse writes and other transactions until the transaction ends", () => {
  const store = new EtcdStore();
  run(store, put("read", "1"), put("written", "1"));
  const reads = [read("read", 2)];
  assert.equal(prepare(store, "t", { reads, ...writes("written") }), true);
  for (const key of ["read", "written"]) {
    assert.deepEqual(store.apply(put(key, "x")), FAILURES.locked, key);
    assert.deepEqual(store.apply(remove("a", "z")), FAILURES.locked);
    assert.deepEqual(store.apply(txn({ success: [op.put(key, "x")] })), FAILURES.locked);
    assert.equal(prepare(store, "u", writes(key)), false);
  }
  // Several transactions may read a key.
  assert.equal(prepare(store, "u", { reads }), true);
  assert.equal(store.isLocked(rangeOf({ key: "read" })), false);
  assert.equal(store.isLocked(rangeOf({ key: "written" })), true);
  assert.equal(store.isLocked(rangeOf({ key: "a", rangeEnd: "\0" })), true);
  assert.equal(store.isLocked(rangeOf(read("written", 2))), false);
  store.apply(settleCommand("t", "1"));
  assert.equal(store.isLocked(rangeOf({ key: "written" })), false);
  assert.deepEqual(store.apply(put("read", "x")), FAILURES.locked);
  store.apply(settleCommand("u", "1"));
  assert.equal(store.apply(put("read", "x")).type, "put");
});

test("a range that was read refuses the transaction if a key of it was written or deleted since", () => {
  const store = new EtcdStore();
  run(store, put("a1", "1"), put("b", "1"));
  const reads = [read("a", 3, "b")];
  assert.equal(prepare(store, "t", { reads }), true);
  // A put of a new key into the read range is blocked too, because it would be a phantom.
  assert.deepEqual(store.apply(put("a2", "x")), FAILURES.locked);
  assert.deepEqual(store.apply(remove("a", "a2")), FAILURES.locked);
  assert.equal(store.apply(put("b", "x")).type, "put");
  store.apply(settleCommand("t", "1"));
  run(store, remove("a1"));
  assert.equal(prepare(store, "u", { reads }), false);
  assert.equal(prepare(store, "u", { reads: [read("a", 5, "b")] }), true);
});

test("a read from before the compacted revision counts as changed", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"), put("b", "1"), compact(3));
  assert.equal(prepare(store, "t", { reads: [read("a", 2)] }), false);
  assert.equal(prepare(store, "t", { reads: [read("a", 3)] }), true);
});

test("a transaction puts keys under a lease, which stays until then", () => {
  const store = new EtcdStore();
  assert.equal(prepare(store, "t", writes("a", "new", "7")), false);
  run(store, grant("7", 10));
  assert.equal(prepare(store, "t", writes("a", "new", "7")), true);
  assert.deepEqual(store.apply(revoke("7")), FAILURES.locked);
  store.apply(settleCommand("t", "1"));
  assert.equal(store.apply(revoke("7")).type, "leaseRevoke");
  assert.equal(valueOf(store, "a"), undefined);
});

test("a lease keeps its keys while a prepared transaction has read them", () => {
  const store = new EtcdStore();
  run(store, grant("7", 10), put("a", "1", { lease: "7" }));
  prepare(store, "t", { reads: [read("a", 2)] });
  assert.deepEqual(store.apply(revoke("7")), FAILURES.locked);
  store.apply(settleCommand("t", "1"));
  assert.equal(store.apply(revoke("7")).type, "leaseRevoke");
});

test("a snapshot has the prepared transactions with their locks", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"));
  prepare(store, "t", { reads: [read("a", 2)], ...writes("b") });
  const source = store.snapshot();
  const copy = new EtcdStore();
  const sink = copy.receive();
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  source.close();
  sink.finish?.();
  copy.install(sink);
  assert.deepEqual([copy.prepared, copy.digest()], [["t"], store.digest()]);
  assert.deepEqual(copy.apply(put("a", "x")), FAILURES.locked);
  copy.apply(settleCommand("t", "1"));
  assert.equal(valueOf(copy, "b"), "new");
});
