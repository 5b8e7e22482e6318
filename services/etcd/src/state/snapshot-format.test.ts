import assert from "node:assert/strict";
import { test } from "node:test";
import { snapshotWithValues } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";
import {
  compact,
  eventsOf,
  grant,
  snapshotOf,
  listed,
  put,
  remove,
  restored,
  revoke,
  run,
} from "./requests.fixture.ts";
import { EtcdStore } from "./store.ts";

/** Returns a store's snapshot as a checkpoint contains it, which is without the large values. */
function rowsOf(store: EtcdStore): Buffer {
  const source = store.snapshot();
  const pieces: Uint8Array[] = [];
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece);
  source.close();
  return Buffer.concat(pieces);
}

function fromRows(pieces: readonly Uint8Array[]): EtcdStore {
  const store = new EtcdStore();
  const sink = store.receive();
  for (const piece of pieces) sink.write(piece);
  sink.finish?.();
  store.install(sink);
  return store;
}

function busy(): EtcdStore {
  const store = new EtcdStore();
  run(store, grant("a1", 30), grant("a2", 40), revoke("a2"));
  for (let i = 0; i < 3000; i++) {
    const lease = i % 7 === 0 ? "a1" : "";
    store.apply(
      i % 5 === 4 ? remove(`k${(i * 7) % 50}`) : put(`k${i % 50}`, `v${i}`.repeat(i % 11 === 0 ? 200 : 1), { lease }),
    );
  }
  run(store, compact(1500));
  return store;
}

test("a raised revision is compacted, and a snapshot keeps it with all keys and leases", () => {
  const store = busy();
  const revision = store.revision + 2 ** 40;
  const { keys, leases, live } = store.sizes();
  store.apply(store.fenceCommand(store.revision + 2 ** 40));
  const copy = restored(snapshotOf(store));
  assert.deepEqual([copy.revision, copy.compactRevision], [revision, revision]);
  const sizes = copy.sizes();
  assert.deepEqual([sizes.keys, sizes.leases, sizes.live], [keys, leases, live]);
  assert.deepEqual(copy.hashKv(), store.hashKv());
});

test("a snapshot restores history and leases", () => {
  const store = busy();
  const copy = restored(snapshotOf(store));
  assert.equal(copy.digest(), store.digest());
  assert.deepEqual(copy.hashKv(), store.hashKv());
  assert.deepEqual(copy.leaseKeys("a1"), store.leaseKeys("a1"));
  assert.deepEqual(
    copy.leases().map((lease) => lease.ttl),
    [30],
  );
  for (const revision of [0, 1500, 1777, 2000]) {
    assert.deepEqual(listed(copy, { revision }), listed(store, { revision }));
  }
  assert.deepEqual(eventsOf(copy, 1500), eventsOf(store, 1500));
});

test("a snapshot contains the state at its start, whatever changes while it is read", () => {
  const store = busy();
  const expected = snapshotOf(store);
  const source = snapshotWithValues(store);
  const pieces = [source.next()!];
  run(store, put("k1", "x".repeat(999)), put("new", "x"), revoke("a1"), remove("\0", "\0"), compact(store.revision));
  store.sweep(Infinity);
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece);
  source.close();
  assert.deepEqual(pieces, expected);
  assert.ok(store.sweep(Infinity));
  assert.equal(restored(snapshotOf(store)).digest(), store.digest());
});

test("nothing is removed from the log while a snapshot is open", () => {
  const store = busy();
  const source = store.snapshot();
  const before = store.sizes().total;
  assert.ok(store.sweep(Infinity));
  assert.equal(store.sizes().total, before);
  source.close();
  source.close();
  assert.ok(store.sweep(Infinity));
  assert.ok(store.sizes().total < before);
});

test("chunks have 1 byte to 256 KiB, also with larger keys", () => {
  const store = new EtcdStore();
  run(store, put("x".repeat(1_000_000), "a"), put("b", "y"));
  const pieces = snapshotOf(store);
  for (const { length } of pieces) assert.ok(length > 0 && length <= 262_144);
  assert.equal(restored(pieces).digest(), store.digest());
});

test("a snapshot can arrive in chunks of any size", () => {
  const store = busy();
  const whole = rowsOf(store);
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < whole.length; at += 7) pieces.push(whole.subarray(at, at + 7));
  assert.equal(fromRows(pieces).digest(), store.digest());
});

test("a truncated, altered or extended snapshot is not installed", () => {
  const store = busy();
  const whole = rowsOf(store);
  const before = new EtcdStore();
  run(before, put("mine"));
  const refused = (bytes: Uint8Array): void => {
    const digest = before.digest();
    assert.throws(() => {
      const sink = before.receive();
      sink.write(bytes);
      sink.finish?.();
    }, MalformedInput);
    assert.equal(before.digest(), digest);
  };
  refused(whole.subarray(0, whole.length - 1));
  refused(Buffer.concat([whole, whole]));
  for (let at = 0; at < whole.length; at += 199) {
    const altered = Buffer.from(whole);
    altered[at]! ^= 0x55;
    refused(altered);
  }
});

test("a restored store continues like the original", () => {
  const store = busy();
  const copy = restored(snapshotOf(store));
  for (let i = 0; i < 300; i++) {
    const command = i % 3 === 0 ? remove(`k${i % 50}`) : put(`k${(i * 3) % 50}`, `w${i}`);
    assert.deepEqual(copy.apply(command), store.apply(command));
  }
  run(copy, compact(2100));
  run(store, compact(2100));
  copy.sweep(Infinity);
  assert.equal(copy.digest(), store.digest());
  assert.deepEqual(copy.hashKv(), store.hashKv());
});

test("the format of snapshots on disk does not change", () => {
  const store = new EtcdStore();
  run(store, grant("a1", 30), put("k", "old"), put("k", "new", { lease: "a1" }));
  run(store, put("gone"), remove("gone"), compact(3));
  const written =
    "09000000010105049abadce00e0700000002010261311e004101000008800800200000000000000040000000000000084000000000000010" +
    "400000000000001440400000000001000000040000003660f7aa0000000005000000080000003099831a000000000c0000000c000000c0d0" +
    "65b100000000100000001000000015e2b0df01600000000000000040000000000000f03f0000000000000840000000000000004000000000" +
    "0000004000000000000000000000000000001040000000000000f03f00000000000014400000000000000000000000000000000000000000" +
    "00000000016000000000000000000000000000000000000000000000000000000000000090400000000000009040000000000000f03f0000" +
    "0000000000000000000000000000000000000000000000000000000890400000000000089040000000000000f03f000101026131106b6f6c" +
    "646b6e6577676f6e65676f6e6512000000091000000000000c904000000000000490400f0000000404a0f6bba2aca3c70ba189cfd905";
  assert.equal(rowsOf(store).toString("hex"), written);
  assert.equal(fromRows([Buffer.from(written, "hex")]).digest(), store.digest());
});

test("a snapshot with rows of a retired kind is rejected", () => {
  const retired =
    "09000000010105049abadce00e0700000002010261311e000e00000003000300016b02020261316e65770c0000000300040004676f6e6504010009" +
    "0000000301050004676f6e650f0000000403a0f6bba2aca3c70b90b7b49108";
  assert.throws(() => fromRows([Buffer.from(retired, "hex")]), /kind 3.*run the release that wrote it/);
});

test("a restored tree of several levels counts, adds and removes keys", () => {
  const store = new EtcdStore();
  const keyOf = (i: number): string => `k${(i * 7919) % 10_000}`;
  for (let i = 0; i < 10_000; i++) store.apply(put(keyOf(i), "v"));
  run(store, remove("k2", "k3"));
  const copy = restored(snapshotOf(store));
  for (const each of [store, copy]) {
    run(each, put("k25x"), remove("k7", "k75"), put("last"), compact(each.revision + 3));
    each.sweep(Infinity);
  }
  assert.deepEqual(listed(copy), listed(store));
  const range = { key: "k1234", rangeEnd: "k89" };
  assert.equal(copy.countOf(range), store.countOf(range));
});
