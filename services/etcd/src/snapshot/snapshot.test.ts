import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { copyState, ValueLost } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import * as fc from "fast-check";

import type { AuthChange } from "../state/auth/auth-changes.ts";
import { authCommand } from "../state/commands.ts";
import type { Keyspace } from "../state/keyspace.ts";
import { compact, grant, listed, op, put, remove, run, txn } from "../state/requests.fixture.ts";
import { EtcdStore, type LeaseInfo } from "../state/store.ts";
import { keyValueMessage } from "../wire/methods.ts";
import { BoltReader, type BoltSource } from "./bolt-reader.ts";
import { BoltWriter, type Row } from "./bolt-writer.ts";
import { readDatabase } from "./etcd-buckets.ts";
import { importSnapshot } from "./import.ts";

function sourceOf(file: Uint8Array): BoltSource {
  return { size: file.length, read: (offset, length) => file.subarray(offset, offset + length) };
}

function fileOf(writer: BoltWriter): Buffer {
  for (const _ of writer.plan());
  const file = Buffer.concat([...writer.write()].filter((part) => part instanceof Uint8Array));
  assert.equal(file.length, writer.size);
  return file;
}

/** Generates keys with values of various lengths. Some are so long that they need pages of their own. */
const contents = fc.uniqueArray(
  fc.record({ key: fc.uint8Array({ minLength: 1, maxLength: 40 }), length: fc.oneof(fc.nat(100), fc.nat(20_000)) }),
  { maxLength: 300, selector: ({ key }) => Buffer.from(key).toString("hex") },
);

test("a database contains the rows of each bucket in order, whatever their size", async () => {
  await fc.assert(
    fc.property(contents, fc.array(fc.nat(50), { maxLength: 20 }), (large, small) => {
      const rows: readonly Row[] = large
        .map(({ key, length }) => ({ key, value: new Uint8Array(length).fill(length) }))
        .toSorted((a, b) => Buffer.compare(a.key, b.key));
      const few = [...new Set(small)]
        .toSorted((a, b) => a - b)
        .map((byte) => ({ key: Uint8Array.of(byte), value: new Uint8Array(0) }));
      const file = fileOf(
        new BoltWriter([
          { name: "empty", rows: () => [] },
          { name: "few", rows: () => few },
          { name: "large", rows: () => [undefined, ...rows] },
        ]),
      );
      const reader = new BoltReader(sourceOf(file));
      const read = (bucket: string): readonly Row[] => {
        return Array.from(reader.rows(bucket), ({ key, value }) => {
          return { key: Uint8Array.from(key), value: Uint8Array.from(value) };
        });
      };
      assert.deepEqual(
        read("large"),
        rows.map(({ key, value }) => ({ key, value })),
      );
      assert.deepEqual([read("few"), read("empty"), read("none")], [few, [], []]);
    }),
    { numRuns: 50 },
  );
});

function busy(): EtcdStore {
  const store = new EtcdStore();
  run(store, grant("a1", 30), grant("7fffffffffffffff", 40));
  for (let i = 0; i < 2000; i++) {
    const lease = i % 7 === 0 ? "a1" : "";
    store.apply(i % 5 === 4 ? remove(`k${(i * 7) % 50}`) : put(`k${i % 50}`, `v${i}`, { lease }));
  }
  run(store, put("large", "x".repeat(100_000)));
  return store;
}

const leaseText = ({ id, ttl }: LeaseInfo): string => `${id} ${ttl}`;

function databaseOf(store: EtcdStore): Buffer {
  const writer = store.database();
  const file = fileOf(writer);
  writer.close();
  return file;
}

test("a store is the same after it was a database of etcd, with its history and its leases", () => {
  const store = busy();
  for (const compacted of [0, 1000, store.revision]) {
    if (compacted > 0) run(store, compact(compacted));
    const copy = new EtcdStore();
    copy.load(sourceOf(databaseOf(store)), "secret");
    assert.deepEqual(copy.hashKv(), store.hashKv());
    assert.deepEqual([copy.revision, copy.compactRevision], [store.revision, store.compactRevision]);
    assert.deepEqual(copy.leaseKeys("a1"), store.leaseKeys("a1"));
    assert.deepEqual(copy.leases().map(leaseText).toSorted(), store.leases().map(leaseText).toSorted());
    run(copy, put("k1", "later"));
    run(store, put("k1", "later"));
    assert.deepEqual(copy.hashKv(), store.hashKv());
  }
});

test("a database contains the deletions at the compacted revision, and no earlier ones", () => {
  const store = new EtcdStore();
  run(store, put("a"), put("b"), put("c"), put("d"), remove("a"), remove("b", "d"), compact(7));
  const rows = new BoltReader(sourceOf(databaseOf(store))).rows("key");
  const changes = Array.from(rows, ({ key, value }) => {
    const name = Buffer.from(keyValueMessage.decode(value).key).toString();
    return `${key.at(-1) === "t".charCodeAt(0) ? "delete" : "put"} ${name}`;
  });
  assert.deepEqual(changes, ["put d", "delete b", "delete c"]);
});

test("a key that was put and deleted at the compacted revision stays deleted", () => {
  const store = new EtcdStore();
  // As in etcd, a transaction may put a key and then delete an open-ended range that contains it.
  const both = txn({ success: [op.put("z"), op.remove("b", "\0")] });
  assert.equal(run(store, put("a", "1"), both).type, "txn");
  run(store, compact(store.revision));
  const copy = new EtcdStore();
  copy.load(sourceOf(databaseOf(store)), "secret");
  assert.deepEqual(listed(copy), ["a=1"]);
  assert.deepEqual(copy.hashKv(), store.hashKv());
});

test("users and roles are kept, and a store without any has none afterwards", () => {
  const store = busy();
  const role = { type: "grantPermission", name: "reader" } as const;
  const changes: readonly AuthChange[] = [
    { type: "addUser", name: "root", password: "$2a$10$hash" },
    { type: "grantRole", name: "root", role: "root" },
    { type: "addRole", name: "reader" },
    { ...role, permission: { key: "a", rangeEnd: "b\u00ff", allows: "read" } },
    { type: "addUser", name: "certified", password: "" },
    { type: "grantRole", name: "certified", role: "reader" },
    { type: "enable", secret: "of the old cluster" },
  ];
  const copyOf = (original: EtcdStore): EtcdStore => {
    const copy = new EtcdStore();
    copy.load(sourceOf(databaseOf(original)), "new");
    return copy;
  };
  assert.equal(copyOf(store).accounts.revision, 1);
  for (const change of changes) run(store, authCommand(change));
  const { users, ...state } = store.accounts.state;
  const { revision } = state;
  assert.ok(state.enabled);
  const since = revision;
  const expected = users.map(({ name, password, roles }) => ({ name, password, roles, since }));
  assert.deepEqual(copyOf(store).accounts.state, { ...state, secret: "new", users: expected });
});

test("the database of an etcd that was restored with a higher revision is read", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"));
  const saved = new BoltReader(sourceOf(fileOf(store.database())));
  const revision = Buffer.alloc(17);
  revision.writeBigUInt64BE(1002n);
  revision.write("_", 8);
  const keys = [...saved.rows("key"), { key: revision, value: new Uint8Array(0) }];
  const readWith = (meta: readonly Row[]): Keyspace => {
    const buckets = [
      { name: "key", rows: () => keys },
      { name: "meta", rows: () => meta },
    ];
    return readDatabase(sourceOf(fileOf(new BoltWriter(buckets))), "secret");
  };
  const read = readWith([{ key: Buffer.from("scheduledCompactRev"), value: revision }]);
  assert.deepEqual([read.revision, read.compactRevision, read.tree.live], [1002, 1002, 1]);
  assert.throws(() => readWith([]), MalformedInput);
});

test("the last row of a database has the raised revision, also if a key changes while it is written", () => {
  const store = new EtcdStore();
  run(store, put("a", "1"));
  store.apply(store.fenceCommand(store.revision + 1000));
  const hash = store.hashKv();
  const writer = store.database();
  run(store, put("b", "2"));
  const file = sourceOf(fileOf(writer));
  writer.close();
  const servicesNamed = (source: BoltSource): readonly string[] =>
    Array.from(new BoltReader(source).rows("key"), ({ key }) => {
      const bytes = Buffer.from(key);
      return `${bytes.readBigUInt64BE()}${bytes.toString("latin1", 17)}`;
    });
  assert.deepEqual(servicesNamed(file), ["2", "1002t"]);
  assert.deepEqual(servicesNamed(sourceOf(databaseOf(store))), ["2", "1003"]);
  const copy = new EtcdStore();
  copy.load(file, "secret");
  assert.deepEqual([listed(copy), copy.hashKv()], [["a=1"], hash]);
  assert.deepEqual(servicesNamed(sourceOf(databaseOf(copy))), ["2", "1002t"]);
});

test("a damaged database is rejected, and never read forever", async () => {
  const good = databaseOf(busy());
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(good.length - 1), fc.nat(255)), { minLength: 1, maxLength: 8 }),
      // Corrupt the page headers in particular, because changes there do the most damage.
      fc.array(fc.tuple(fc.nat(good.length / 4096 - 1), fc.nat(63), fc.nat(255)), { maxLength: 8 }),
      fc.nat(good.length / 4096),
      (anywhere, heads, pages) => {
        const file = Buffer.from(good);
        for (const [at, byte] of anywhere) file[at] = byte;
        for (const [page, at, byte] of heads) file[page * 4096 + at] = byte;
        const cut = pages % 4 === 0 ? file.subarray(0, pages * 4096) : file;
        try {
          new EtcdStore().load(sourceOf(cut), "");
        } catch (error) {
          assert.ok(error instanceof MalformedInput, String(error));
        }
      },
    ),
    { numRuns: 300 },
  );
});

test("an imported snapshot keeps its large values in its file, and notices if that changes", (t) => {
  const store = busy();
  for (let i = 0; i < 50; i++) store.apply(put(`large${i}`, `${i}`.repeat(300 * i)));
  const database = databaseOf(store);
  const file = path.join(temporaryDirectory(t), "snapshot.db");
  fs.writeFileSync(file, Buffer.concat([database, createHash("sha256").update(database).digest()]));
  const { machine } = importSnapshot(file)!;
  const copy = new EtcdStore();
  copyState(machine, copy);
  assert.deepEqual(copy.hashKv(), store.hashKv());
  fs.truncateSync(file, 0);
  for (let ref = 1; ref <= 50; ref++) assert.throws(() => machine.values!.read(ref), ValueLost);
});
