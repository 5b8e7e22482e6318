import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import { MalformedInput } from "@quorate/kernel";

import { RawClient, serve } from "../gateway/server.fixture.ts";
import { JuteReader } from "../wire/reader.ts";
import { OPEN_ACL } from "../state/acl.ts";
import { Code } from "../state/errors.ts";
import { create, setData, TestClient } from "../state/requests.fixture.ts";
import { CONFIG_NODE } from "../state/store.ts";
import { adler32 } from "./adler32.ts";
import { readDataDirectory } from "./data-directory.ts";
import { ImportedTree } from "./imported-tree.ts";
import { readSnapshotFile } from "./snapshot-file.ts";
import { logFile, writeCreate } from "./files.fixture.ts";
import { applyTransaction, readTransactionLog } from "./transaction-log.ts";

const NODE = { data: "", acl: OPEN_ACL, lifetime: undefined };
const AT = { zxid: 2 ** 32, timeMs: 2 ** 40 };

async function applyLog(file: Uint8Array, tree: ImportedTree): Promise<void> {
  for await (const transaction of readTransactionLog(file)) applyTransaction(transaction, tree);
}

test("a tree is exported from one ensemble and imported into another with its versions and zxids", async (t) => {
  const from = await serve(t);
  const to = await serve(t);
  const writer = await RawClient.connect(t, from.port);
  for (const { op, record } of [
    create("/a", { data: "1" }),
    setData("/a", "\u00ff2"),
    create("/a/b", { acl: [{ permissions: 1, scheme: "world", id: "anyone" }] }),
    create("/ephemeral", { flags: 1 }),
    create("/c", { flags: 4 }),
    create("/t", { flags: 5, ttlMs: 2 ** 33 }),
  ]) {
    assert.equal((await writer.request(op, record)).code, Code.ok);
  }
  const snapshot = await buffer(from.server.snapshot());
  const witness = await RawClient.connect(t, to.port);
  await to.server.restore((await readSnapshotFile(snapshot)).records());
  await witness.closed;
  for (const path of ["/", "/a", "/a/b", "/c", "/t", "/zookeeper/quota"]) {
    const row = from.store.tree.find(path)!;
    const copy = to.store.tree.find(path)!;
    const children = path === "/" ? { numChildren: 4, cversion: 4 } : {};
    assert.deepEqual(to.store.tree.stat(copy), { ...from.store.tree.stat(row), ...children }, path);
    assert.deepEqual(to.store.tree.record(copy).lifetime, from.store.tree.record(row).lifetime);
    assert.deepEqual(to.store.tree.aclAt(copy), from.store.tree.aclAt(row));
  }
  assert.equal(to.store.tree.find("/ephemeral"), undefined);
  assert.ok(to.store.zxid > from.store.zxid);
});

test("an imported tree has the configuration of its new ensemble", async (t) => {
  const [from, to] = [await serve(t), await serve(t)];
  new TestClient(from.store).serve({ type: "configure", config: "server.1=old:1:1" });
  new TestClient(to.store).serve({ type: "configure", config: "server.1=new:1:1" });
  const { configuration } = to.store;
  const records = [...(await readSnapshotFile(await buffer(from.server.snapshot()))).records()];
  // Also restore without `/zookeeper/config`, which ZooKeeper 3.4 does not have.
  for (const each of [records, records.filter(({ path }) => path !== CONFIG_NODE)]) {
    await to.server.restore(each);
    assert.match(to.store.configuration, /^server\.1=new/);
    assert.equal(to.store.configuration, configuration);
  }
});

test("transactions after a snapshot are applied idempotently, and an incomplete one is ignored", async (t) => {
  const { server } = await serve(t);
  const tree = await readSnapshotFile(await buffer(server.snapshot()));
  const file = logFile(9 * 2 ** 32, 1, writeCreate("/x", "data"));
  for (const bytes of [file, file, file.subarray(0, 60)]) await applyLog(bytes, tree);
  const node = tree.nodes.get("/x")!;
  assert.deepEqual([node.data, node.czxid, node.ctime], ["data", 9 * 2 ** 32, 1234]);
  assert.equal(tree.nodes.get("/")!.created, 5);
  const failed = logFile(10 * 2 ** 32, 14, (out) => {
    out.int(2);
    out.int(1);
    out.int(0);
    out.int(-1);
    out.int(4);
    out.int(-110);
  });
  await applyLog(failed, tree);
  assert.equal(tree.zxid, 10 * 2 ** 32);
});

test("trees of many small nodes and of large ones are imported", async (t) => {
  const { server, store } = await serve(t);
  const tree = new ImportedTree();
  tree.create("/", NODE, 0, AT);
  for (let i = 1; i <= 25_000; i++) tree.create(`/${i}`, NODE, i, AT);
  tree.create("/large", { ...NODE, data: "x".repeat(1_000_000) }, 25_001, AT);
  await server.restore(tree.records());
  assert.equal(store.tree.stat(store.tree.find("/")!).numChildren, 25_001);
});

test("a persistent node replaces an ephemeral one of a session that has ended", () => {
  const tree = new ImportedTree();
  const lifetime = { type: "ephemeral", session: 7 } as const;
  tree.create("/", NODE, 0, AT);
  tree.create("/a", { ...NODE, lifetime }, 1, AT);
  tree.create("/a", { ...NODE, data: "kept" }, 2, AT);
  assert.deepEqual(
    Array.from(tree.records(), ({ path, data }) => [path, data]),
    [
      ["/", ""],
      ["/a", "kept"],
    ],
  );
});

test("an import that begins during another one waits for it", async (t) => {
  const { server, store } = await serve(t);
  const names = (prefix: string): string[] => Array.from({ length: 9 }, (_, i) => `${prefix}${i}`);
  const imports = ["a", "b"].map((prefix) => {
    const tree = new ImportedTree();
    tree.create("/", NODE, 0, AT);
    const node = { ...NODE, data: "x".repeat(200_000) };
    for (const [i, name] of names(prefix).entries()) tree.create(`/${name}`, node, i + 1, AT);
    return server.restore(tree.records());
  });
  await Promise.all(imports);
  assert.deepEqual(store.tree.children(store.tree.find("/")!).toSorted(), names("b"));
});

test("damaged and foreign files are rejected", async (t) => {
  const { server } = await serve(t);
  const snapshot = await buffer(server.snapshot());
  const damaged = snapshot.slice();
  damaged[60]! ^= 1;
  await assert.rejects(readSnapshotFile(damaged), MalformedInput);
  await assert.rejects(readSnapshotFile(snapshot.subarray(0, 50)), MalformedInput);
  const log = logFile(9 * 2 ** 32, 1, writeCreate("/x", "data"));
  log[50]! ^= 1;
  await assert.rejects(applyLog(log, new ImportedTree()), /checksum differs/);
  await assert.rejects(readSnapshotFile(new Uint8Array(100)), /not a ZooKeeper snapshot/);
});

test("parents precede their children, also if the log creates a parent again that is in the snapshot", () => {
  const tree = new ImportedTree();
  const node = { data: "", acl: OPEN_ACL, lifetime: undefined };
  const at = { zxid: 1, timeMs: 1 };
  for (const path of ["/", "/a", "/a/b"]) tree.create(path, node, 1, at);
  tree.delete("/a", 2);
  for (const path of ["/a", "/a/b"]) tree.create(path, node, 1, at);
  assert.deepEqual(
    Array.from(tree.records(), ({ path }) => path),
    ["/", "/a", "/a/b"],
  );
});

test("other events are handled while a large tree is exported and read", async (t) => {
  const { server, store } = await serve(t);
  const data = "x".repeat(1000);
  for (let i = 0; i < 20_000; i++) {
    store.tree.create(`/${i}`, data, OPEN_ACL, undefined, { zxid: 1, timeMs: 0 });
  }
  let turns = 0;
  const count = (): void => {
    turns++;
    counting = setImmediate(count);
  };
  let counting = setImmediate(count);
  t.after(() => clearImmediate(counting));
  const snapshot = await buffer(server.snapshot());
  assert.ok(turns >= 20, `${turns} turns while 20 MB were written`);
  turns = 0;
  const tree = await readSnapshotFile(snapshot);
  assert.ok(turns >= 15, `${turns} turns while 20 MB were read`);
  assert.equal(tree.nodes.size, store.tree.size);
});

test("a directory with only snapshots or only logs is rejected, unless the directory of the logs is named", async (t) => {
  const root = mkdtempSync(path.join(tmpdir(), "quorate-import-"));
  t.after(() => rmSync(root, { recursive: true }));
  const [dataDir, logDir] = [path.join(root, "data"), path.join(root, "log")];
  for (const each of [dataDir, logDir]) mkdirSync(`${each}/version-2`, { recursive: true });
  const { server } = await serve(t);
  writeFileSync(`${dataDir}/version-2/snapshot.100000000`, await buffer(server.snapshot()));
  const log = logFile(2 ** 32 + 1, 1, writeCreate("/later", ""));
  writeFileSync(`${logDir}/version-2/log.100000001`, log);
  await assert.rejects(readDataDirectory(dataDir), /has no transaction log: .*--log-dir/);
  await assert.rejects(readDataDirectory(logDir), /has no snapshot/);
  assert.ok((await readDataDirectory(dataDir, logDir)).tree.nodes.has("/later"));
  assert.ok(!(await readDataDirectory(dataDir, dataDir)).tree.nodes.has("/later"));
});

test("the usage of an imported quota includes the nodes of the log, and no ephemeral ones", async (t) => {
  const { server, store } = await serve(t);
  const client = new TestClient(store);
  const stats = "/zookeeper/quota/q/zookeeper_stats";
  for (const path of ["/q", "/zookeeper/quota/q", "/zookeeper/quota/q/zookeeper_limits", stats]) {
    client.do(create(path));
  }
  for (const path of ["/q/e1", "/q/e2"]) client.do(create(path, { data: "x", flags: 1 }));
  const tree = await readSnapshotFile(await buffer(server.snapshot()));
  await applyLog(logFile(9 * 2 ** 32, 1, writeCreate("/q/later", "12345")), tree);
  await server.restore(tree.records());
  assert.equal(client.data(stats), "count=2,bytes=5");
});

test("a snapshot ends with the last zxid as in ZooKeeper 3.9, unless it is requested without", async (t) => {
  const { server, store } = await serve(t);
  new TestClient(store).close();
  const [whole, short] = [await buffer(server.snapshot()), await buffer(server.snapshot(false))];
  assert.deepEqual(whole.subarray(0, short.length), short);
  const end = new JuteReader(whole, short.length);
  const assertSeal = (): void => {
    const checksum = adler32(whole.subarray(0, end.offset));
    assert.deepEqual([end.long(), end.text()], [checksum, "/"]);
  };
  assert.deepEqual([end.long(), end.int(), end.long()], [0, 2, 0]);
  assertSeal();
  assert.equal(end.long(), store.zxid);
  assertSeal();
  assert.equal(end.left, 0);
  assert.equal((await readSnapshotFile(whole)).zxid, store.zxid);
  whole[whole.length - 14]! ^= 1;
  await assert.rejects(readSnapshotFile(whole), /its checksum differs/);
});

test("a client that has seen the last zxid of the old ensemble gets an expired session, and is not refused", async (t) => {
  const [from, to] = [await serve(t), await serve(t)];
  // Opening and closing sessions advances the zxid beyond that of any node.
  for (let i = 0; i < 10; i++) new TestClient(from.store).close();
  const { session, password } = await RawClient.connect(t, from.port);
  const tree = await readSnapshotFile(await buffer(from.server.snapshot()));
  await to.server.restore(tree.records(), tree.zxid);
  const lastZxid = from.store.zxid;
  assert.equal((await RawClient.connect(t, to.port, { session, password, lastZxid })).session, 0);
});
