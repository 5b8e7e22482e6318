import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { OPEN_ACL } from "../state/acl.ts";
import type { Lifetime } from "../state/data-tree.ts";
import { hex } from "../state/session-id.ts";
import { CONFIG_NODE, type ZooKeeperStore } from "../state/store.ts";
import { adler32 } from "./adler32.ts";
import { loadTree } from "./conversion.ts";
import { readDataDirectory } from "./data-directory.ts";
import {
  filesOfKind,
  filesUpTo,
  logFile,
  REAL_SERVERS,
  type RealServer,
  writeCreate,
  writeFiles,
  zxidIn,
} from "./files.fixture.ts";
import { importedSessions } from "./imported-sessions.ts";
import { ImportedTree } from "./imported-tree.ts";
import { hasDigest, readSnapshotFile, writeSnapshotFile } from "./snapshot-file.ts";
import { applyTransaction, readTransactionLog } from "./transaction-log.ts";
import { exportTree } from "./transfer.ts";

type Files = RealServer["files"];

const NODE = { data: "", acl: OPEN_ACL, lifetime: undefined };
const SNAPPY = REAL_SERVERS["3.9 with Snappy and dataLogDir"]!;
const PLAIN = REAL_SERVERS["3.9"]!;

function read(t: TestContext, files: Files, ignoresDigests = false): ReturnType<typeof readDataDirectory> {
  const dataDir = temporaryDirectory(t);
  mkdirSync(path.join(dataDir, "version-2"));
  writeFiles(dataDir, files);
  const hasLogDir = Object.keys(files).some((name) => name.startsWith("logs/"));
  return readDataDirectory(dataDir, hasLogDir ? path.join(dataDir, "logs") : dataDir, { ignoresDigests });
}

function without(files: Files, ...names: readonly string[]): Files {
  return Object.fromEntries(Object.entries(files).filter(([name]) => !names.includes(name)));
}

/** Describes the nodes as tests/data/make-zookeeper.mjs does. */
function nodesOf({ tree }: ZooKeeperStore): Record<string, object> {
  const entries = [tree.find("/")!, ...tree.below(tree.find("/")!)].map((row) => {
    const { ephemeralOwner, dataLength: _, ...stat } = tree.stat(row);
    const node = { data: tree.contentAt(row) ?? null, acl: tree.aclAt(row), ...stat, owner: hex(ephemeralOwner) };
    return [tree.nodes.pathAt(row)!, node] as const;
  });
  return Object.fromEntries(entries);
}

for (const [name, { files, nodes, zxid, sessions }] of Object.entries(REAL_SERVERS)) {
  test(`the files of ZooKeeper ${name} give the server's tree, from each of its snapshots`, async (t) => {
    const snapshots = filesOfKind(files, "snapshot");
    const hashes = new Set<string>();
    for (let kept = snapshots.length; kept >= 0; kept--) {
      const { tree, skipped } = await read(t, without(files, ...snapshots.slice(kept)));
      const { machine, state } = loadTree(tree, { zxid, epoch: 1 });
      // `/zookeeper/config` describes the new ensemble, and in 3.4 it is an additional child of `/zookeeper`.
      const own = { [CONFIG_NODE]: 0, ...(!(CONFIG_NODE in nodes) && { "/zookeeper": 0 }) };
      assert.deepEqual({ ...nodesOf(machine), ...own }, { ...nodes, ...own });
      assert.deepEqual(
        Object.fromEntries(machine.sessions.all().map(({ id, password }) => [hex(id), password])),
        sessions,
      );
      assert.deepEqual([tree.zxid, skipped], [zxid, []]);
      // Another server must get the same hash when it fetches this tree.
      const sent = await readSnapshotFile(await buffer(exportTree(machine, { hasZxid: false, hasSessions: true })));
      hashes.add(state.hash).add(loadTree(sent, state).state.hash);
    }
    assert.equal(hashes.size, 1);
  });
}

test("containers and TTL nodes keep their kind, from a snapshot and from the log", async (t) => {
  for (const files of [PLAIN.files, filesUpTo(PLAIN, PLAIN.zxid)]) {
    const { nodes } = (await read(t, files)).tree;
    const lifetimes = [nodes.get("/container")!.lifetime, nodes.get("/ttl")!.lifetime];
    assert.deepEqual(lifetimes, [{ type: "container" }, { type: "ttl", ttlMs: 2 ** 33 }]);
  }
});

test("a snapshot that is still being written is passed over, however it is compressed", async (t) => {
  for (const { files, zxid } of [PLAIN, SNAPPY, REAL_SERVERS["3.8 with gz"]!]) {
    const last = filesOfKind(files, "snapshot").at(-1)!;
    const content = files[last]!;
    for (const part of [
      "",
      content.slice(0, content.length / 2),
      content.slice(0, 30).padEnd(content.length, "\xff"),
    ]) {
      const { tree, skipped } = await read(t, { ...files, [last]: part });
      assert.deepEqual([tree.zxid, skipped.length], [zxid, 1]);
      assert.ok(skipped[0]!.includes(path.basename(last)));
    }
  }
});

test("a log may end within a transaction, or within its header", async (t) => {
  const files = filesUpTo(PLAIN, PLAIN.zxid - 2);
  const last = filesOfKind(files, "log").at(-1)!;
  const next = `version-2/log.${(PLAIN.zxid - 1).toString(16)}`;
  for (const change of [{}, { [last]: files[last]!.replace(/\0+$/, "") }, { [next]: "" }, { [next]: "ZKLG" }]) {
    assert.equal((await read(t, { ...files, ...change })).tree.zxid, PLAIN.zxid - 2);
  }
});

test("a snapshot is passed over if the logs lack changes that were made while it was written", async (t) => {
  const snapshot = PLAIN.files[filesOfKind(PLAIN.files, "snapshot").at(-1)!]!;
  const { tree, skipped } = await read(t, { ...filesUpTo(PLAIN, 12), "version-2/snapshot.a": snapshot });
  assert.equal(tree.zxid, 12);
  assert.match(skipped.join(), /snapshot\.a: it has changes up to/);
});

test("files that lack transactions are refused", async (t) => {
  const files = filesUpTo(PLAIN, PLAIN.zxid);
  const [first, second] = filesOfKind(files, "log");
  await assert.rejects(read(t, without(files, second!)), /between 0x\w+ and 0x\w+ are missing/);
  await assert.rejects(read(t, without(files, first!, "version-2/snapshot.0")), /between 0x0 and/);
  await assert.rejects(read(t, { "version-2/snapshot.5": "damaged" }), /snapshot\.5: .* cannot replace it/);
  // This follower has received a snapshot from its leader, and has only logged the next epoch.
  const later = Buffer.from(logFile(2 ** 32 + 1, 1, writeCreate("/later", ""))).toString("latin1");
  const follower = { ...filesUpTo(PLAIN, 12), "version-2/snapshot.20": "damaged", "version-2/log.100000001": later };
  await assert.rejects(read(t, follower), /snapshot\.20: .* cannot replace it/);
  const orphan = Buffer.from(logFile(2 ** 32 + 1, 1, writeCreate("/a/b", ""))).toString("latin1");
  await assert.rejects(read(t, { "version-2/log.100000001": orphan }), /lack the parent of \/a\/b/);
});

test("a tree has the digest that ZooKeeper has logged, after each transaction", async () => {
  for (const name of ["3.9", "3.9 without closeSessionTxn", "3.9 with local sessions"]) {
    const { files } = REAL_SERVERS[name]!;
    const tree = await readSnapshotFile(Buffer.from(files["version-2/snapshot.0"]!, "latin1"));
    let digest: number | undefined;
    for (const log of filesOfKind(files, "log")) {
      for await (const transaction of readTransactionLog(Buffer.from(files[log]!, "latin1"))) {
        digest = applyTransaction(transaction, tree, digest);
        assert.ok(hasDigest(tree, digest!), `${name}, zxid ${transaction.zxid}`);
      }
    }
  }
});

test("the digest reveals a missing log file just before a new epoch", async (t) => {
  const files = filesUpTo(PLAIN, PLAIN.zxid);
  const lastLog = Buffer.from(files[filesOfKind(files, "log").at(-1)!]!, "latin1");
  let digest = 0;
  for await (const transaction of readTransactionLog(lastLog))
    digest = applyTransaction(transaction, new ImportedTree())!;
  const withNextEpoch = (...ending: readonly number[]): Files => {
    const opening = logFile(2 ** 32 + 1, -10, (out) => [9000, ...ending].forEach((each) => out.int(each)));
    return { ...files, "version-2/log.100000001": Buffer.from(opening).toString("latin1") };
  };
  const whole = withNextEpoch(2, 0, digest | 0);
  assert.deepEqual((await read(t, whole)).uncheckedGaps, []);
  const lacking = without(whole, ...filesOfKind(files, "log").slice(1));
  await assert.rejects(read(t, lacking), /transactions between 0x\w+ and 0x100000001 are missing/);
  assert.equal((await read(t, lacking, true)).uncheckedGaps.length, 1);
  assert.equal((await read(t, withNextEpoch())).uncheckedGaps.length, 1);
});

test("a damaged log is refused with its name", async (t) => {
  const files = filesUpTo(PLAIN, PLAIN.zxid);
  const last = filesOfKind(files, "log").at(-1)!;
  assert.ok(zxidIn(last) <= PLAIN.zxid);
  for (const at of [24, 30]) {
    const damaged = `${files[last]!.slice(0, at)}\x7f${files[last]!.slice(at + 1)}`;
    await assert.rejects(read(t, { ...files, [last]: damaged }), /log\.\w+: a transaction/);
  }
});

/** Writes a snapshot of a tree with one more node, `/a`. */
function snapshotWith(lifetime: Lifetime | undefined, sessions: readonly bigint[] = []): Buffer {
  const tree = ImportedTree.initial();
  tree.create("/a", { ...NODE, lifetime }, 1, { zxid: 1, timeMs: 1 });
  tree.sessions.set(lifetime?.type === "ephemeral" ? lifetime.session : 1, 1);
  const options = { sessions: importedSessions(new Map(sessions.map((id) => [id, 9000]))) };
  return Buffer.concat([...writeSnapshotFile([...tree.records(true)], options)]);
}

test("the log supplies an access control list that came into use while the snapshot was written", async (t) => {
  const snapshot = snapshotWith(undefined);
  // Give `/a` an unknown list, whose number follows its path and its empty data, and renew the checksum.
  snapshot.writeUInt32BE(9, snapshot.indexOf("/a") + 10);
  snapshot.writeUInt32BE(adler32(snapshot.subarray(0, -13)), snapshot.length - 9);
  const dataDir = temporaryDirectory(t);
  mkdirSync(path.join(dataDir, "version-2"));
  writeFileSync(path.join(dataDir, "version-2/snapshot.0"), snapshot);
  await assert.rejects(readDataDirectory(dataDir, dataDir), /lack the access control list of \/a/);
  writeFileSync(path.join(dataDir, "version-2/log.1"), logFile(1, 1, writeCreate("/a", "")));
  assert.deepEqual((await readDataDirectory(dataDir)).tree.nodes.get("/a")!.acl, OPEN_ACL);
});

test("the end of a session moves the pzxid of the nodes that it lists, also if the snapshot lacks them", async (t) => {
  const closing = logFile(2, -11, (out) => out.vector(["/a/b"], (writer, each) => writer.text(each)));
  const files = { "version-2/snapshot.1": snapshotWith(undefined), "version-2/log.2": Buffer.from(closing) };
  const texts = Object.entries(files).map(([name, bytes]) => [name, bytes.toString("latin1")] as const);
  assert.equal((await read(t, Object.fromEntries(texts))).tree.nodes.get("/a")!.pzxid, 2);
});

test("the version of the configuration does not count as a transaction", async () => {
  const tree = ImportedTree.initial();
  tree.create(CONFIG_NODE, NODE, 0, { zxid: 0, timeMs: 0 });
  tree.nodes.get(CONFIG_NODE)!.mzxid = 5 * 2 ** 32;
  assert.equal((await readSnapshotFile(Buffer.concat([...writeSnapshotFile([...tree.records()])]))).zxid, 0);
});

test("a session id that looks like a TTL is told from one, and the TTL of 3.5.3 is read on request", async () => {
  const lifetimeOf = async (session: bigint, isOpen: boolean, hasOldTtlNodes: boolean): Promise<unknown> => {
    const snapshot = snapshotWith({ type: "ephemeral", session }, isOpen ? [session] : []);
    return (await readSnapshotFile(snapshot, { hasOldTtlNodes })).nodes.get("/a")!.lifetime;
  };
  const [session, old] = [0xff00_0000_0001_0000n, 0x8000_0000_0001_0000n];
  assert.deepEqual(await lifetimeOf(session, true, false), { type: "ephemeral", session });
  assert.deepEqual(await lifetimeOf(old, false, false), { type: "ephemeral", session: old });
  assert.deepEqual(await lifetimeOf(old, false, true), { type: "ttl", ttlMs: 65_536 });
});
