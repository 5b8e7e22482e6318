/** Founds small clusters on a backup. The long tests have the larger clusters, in virtual time. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";

import { encode } from "@quorate/kernel";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { backupOf, type Chunks, memoryStorage, type Storage } from "@quorate/package/consensus";
import { Applier } from "./applier.ts";
import { writeBackup } from "./backup-format.ts";
import { loadInitialState } from "./initial-state.ts";
import { jsonCommands } from "./json-commands.ts";
import { Journal, Members, StoredJournal } from "./members.fixture.ts";
import { bytesOf } from "./simulated.fixture.ts";
import { commandCodec } from "./snapshots.ts";
import { ChunkWriter, memorySpool } from "./spool.ts";

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

test("a backup passes through a file into a new cluster, which restarts only with that backup or with none", async (t) => {
  const [old, fresh, file] = [new Members(t, "a"), new Members(t, "b"), path.join(temporaryDirectory(t), "backup")];
  const replica = await old.open("a");
  const line = "x".repeat(600_000);
  await replica.execute(line);
  await fs.promises.writeFile(file, await replica.backup());
  const restoreFrom = () => fs.createReadStream(file);
  const restored = await fresh.open("b", { restoreFrom });
  assert.deepEqual([await restored.execute("y"), restored.position], [2, 2]);
  await restored.close();
  const again = await fresh.open("b", { restoreFrom });
  assert.deepEqual(await fresh.lines("b"), [line, "y"]);
  await Promise.all([again.close(), replica.close()]);
  const notFounded = { code: "refused", message: /has a log, and its cluster was not founded on the backup/ };
  await assert.rejects(old.open("a", { restoreFrom }), notFounded);
  await assert.rejects(fresh.open("b", { restoreFrom: () => backupOf(new StoredJournal(["other"])) }), notFounded);
  fs.truncateSync(file, 100);
  await assert.rejects(fresh.open("b", { restoreFrom }), { code: "refused", message: /cannot read the backup/ });
  await fresh.open("b");
  assert.deepEqual(await fresh.lines("b"), [line, "y"]);
});

test("open refuses a bad backup and a machine with data, and changes nothing", async (t) => {
  const members = new Members(t, "a");
  const backup = await bytesOf(backupOf(new StoredJournal(["x"])));
  for (const [chunks, message, lines = []] of [
    [[], /is empty/],
    [[Uint8Array.of(1)], /is not a backup/],
    [[...backup, ...backup], /damaged/],
    [backup.slice(0, -1), /incomplete/],
    [backup.with(1, backup[1]!.with(9, 1)), /damaged/],
    [backupOf(Object.assign(new Journal(), { version: 2 })), /version 2/],
    [backup, /never replaces data/, ["the last copy"]],
  ] as const) {
    const machine = new StoredJournal(lines);
    await assert.rejects(members.open("a", { machine, restoreFrom: () => chunks }), {
      code: "refused",
      outcome: "never",
      message,
    });
    assert.equal(machine.restores, 0);
  }
  await assert.rejects(members.open("a", { restoreFrom: () => fs.createReadStream("mistyped") }), { code: "ENOENT" });
  await members.open("a", { restoreFrom: () => backup });
  assert.deepEqual([await members.lines("a"), members.replica("a").position], [["x"], 1]);
});

test("a signal cancels a backup that hangs, and the directory is released", async (t) => {
  const [members, controller] = [new Members(t, "a"), new AbortController()];
  const next = () => new Promise<never>(() => controller.abort());
  const restoreFrom = () => ({ [Symbol.asyncIterator]: () => ({ next }) });
  await assert.rejects(members.open("a", { restoreFrom, signal: controller.signal }), { code: "cancelled" });
  await until(() => members.open("a").catch(() => false));
});

test("a machine that cannot load the backup serves nothing, and corrected code goes on", async (t) => {
  const members = new Members(t, "a", { logger: SILENT, restoreFrom: () => backupOf(new StoredJournal(["x"])) });
  const machine = Object.assign(new Journal(), { restore: () => assert.fail("unknown form") });
  await assert.rejects(
    members.open("a", { machine }).then(() => members.lines("a")),
    /unknown form/,
  );
  await members.closeAll();
  await members.open("a");
  assert.deepEqual(await members.lines("a"), ["x"]);
});

test("a founder that has stopped while it stored its backup goes on only with the same one", async (t) => {
  const lines = ["x".repeat(1_500_000)];
  const restoreFrom = () => backupOf(new StoredJournal(lines));
  const storage = memoryStorage();
  const members = new Members(t, "a", { dataDir: undefined, storage, logger: SILENT });
  const read = (settings: Parameters<Members["open"]>[1]) => members.open("a", settings).then(() => members.lines("a"));
  // The backup takes two large blocks, of which the second is lost.
  let largeBlocks = 0;
  const failing: Storage = {
    ...storage,
    write: (index, block) =>
      block.length > 100_000 && ++largeBlocks === 2 ? assert.fail("power cut") : storage.write(index, block),
  };
  const machine = new StoredJournal();
  for (const [settings, message] of [
    [{ storage: failing, restoreFrom }, /power cut/],
    [{}, /with the same `restoreFrom`/],
    [{ restoreFrom: () => backupOf(new StoredJournal(["other"])) }, /with the same `restoreFrom`/],
    [{ restoreFrom, protocol: "zab" }, /on raft/],
  ] as const) {
    await assert.rejects(read({ machine, ...settings }), message);
    await members.closeAll();
  }
  assert.equal(machine.restores, 0);
  assert.deepEqual(await read({ machine, restoreFrom }), lines);
  await members.closeAll();
  assert.deepEqual(await read({}), lines);
});

/**
 * Returns the origin that a founder with this backup and this version of the machine compares with those of the others.
 */
async function originOf(backup: Chunks, version: number = 1) {
  const applier = new Applier(Object.assign(new Journal(), { version }), memorySpool);
  return (await loadInitialState(() => backup, applier, "raft", undefined)).origin;
}

const backupWith = (line: string): Chunks => backupOf(new StoredJournal([line]));

test("founders differ if one byte of their backups does, or their machines' versions", async () => {
  const origin = await originOf(backupWith("x"));
  assert.deepEqual(await originOf(backupWith("x")), origin);
  assert.notDeepEqual(await originOf(backupWith("y")), origin);
  assert.notDeepEqual(await originOf(backupWith("x"), 2), origin);
});

test("the status of a founder says why there is no cluster yet, and its log names the version", async (t) => {
  const warnings: unknown[] = [];
  const logger = { ...SILENT, warn: (...words: unknown[]) => warnings.push(...words) };
  const members = new Members(t, "ab", { logger, restoreFrom: () => backupWith("x") });
  await members.open("a");
  await members.open("b", { machine: Object.assign(new Journal(), { version: 2 }) });
  await until(() => warnings.join().includes("`machine.version`"));
  assert.match(members.replica("a").status().fault!, /belongs to no cluster yet.*waiting for b/);
});

test("only a survivor's backup replaces its cluster, and also the clusters before that one", async (t) => {
  const [first, second] = [new Members(t, "a"), new Members(t, "b")];
  const a = await first.open("a");
  await a.execute("x");
  const b = await second.open("b", { restoreFrom: () => a.backup({ survivor: true }) });
  assert.deepEqual((await originOf(await b.backup())).replaces, []);
  const ids = [b, a].map((replica) => replica["parts"].clusterIdentity!()!.id);
  assert.deepEqual((await originOf(await b.backup({ survivor: true }))).replaces, ids);
});

test("a replaced member serves nothing after a restart, and gives a survivor's backup", async (t) => {
  const [old, fresh] = [new Members(t, "ab", { logger: SILENT }), new Members(t, "c")];
  await old.openAll();
  const early = await bytesOf(old.replica("a").backup({ survivor: true }));
  await old.replica("b").execute("x");
  await old.replica("a").close();
  const members = { a: old.addressOf("a") };
  await old.open("a", { members, cluster: "drill", dataDir: old.dataDir("drill"), restoreFrom: () => early });
  await until(() => old.failures.has("b"));
  await old.closeAll();
  const b = await old.open("b");
  assert.match(b.status().fault!, /has replaced the old one/);
  await assert.rejects(b.execute("y", { timeoutMs: 20 }), /has replaced the old one/);
  await assert.rejects(
    b.read(() => 0, { stale: true, timeoutMs: 20 }),
    /has replaced the old one/,
  );
  await fresh.open("c", { restoreFrom: () => b.backup({ survivor: true }) });
  assert.deepEqual(await fresh.lines("c"), ["x"]);
});

test("a survivor's unconfirmed commands count as positions, and return after a crash among them", async (t) => {
  const pieces: Uint8Array[] = [];
  const writer = new ChunkWriter({ write: (piece) => void pieces.push(piece) });
  writer.write(encode(commandCodec, { version: 1, bytes: jsonCommands.encode("unconfirmed") }));
  writer.write(Buffer.from("x"));
  writer.end();
  const restoreFrom = () => writeBackup({ position: 1, version: 1, commands: 1, replaces: [] }, Readable.from(pieces));
  const members = new Members(t, "a");
  const replica = await members.open("a", { restoreFrom });
  assert.deepEqual([await replica.execute("y"), members.machine("a").positions], [3, [2, 3]]);
  await replica.close();
  await members.open("a", { machine: new StoredJournal(["x"]) });
  assert.deepEqual(await members.lines("a"), ["x", "unconfirmed", "y"]);
});

test("a founder begins with the version of its code, and frees its copy of the backup", async (t) => {
  const members = new Members(t, "ab", { restoreFrom: () => backupWith("x") });
  const openMember = (name: string) => members.open(name, { machine: Object.assign(new Journal(), { version: 2 }) });
  const a = await openMember("a");
  // The event comes before the first election, so no leader can have raised the version yet.
  const version = new Promise((resolve) => a.on("restored", () => resolve(a.status().version)));
  await openMember("b");
  assert.equal(await version, 2);
  await members.lines("a");
  assert.equal(a["parts"].applier.spools["all"].size, 0);
});

test("data from a machine without a position counts as position 1, so a restart skips no command", async (t) => {
  const [members, machine] = [new Members(t, "a"), new StoredJournal()];
  await members.open("a", { machine, restoreFrom: () => backupOf(Object.assign(new Journal(), { lines: ["x"] })) });
  await members.lines("a");
  await members.closeAll();
  await (await members.open("a", { machine })).execute("y");
  assert.deepEqual([machine.lines, machine.positions], [["x", "y"], [2]]);
});

test("a machine that claims a later position than that of its backup serves nothing", async (t) => {
  const restoreFrom = () => backupOf(Object.assign(new Journal(), { lines: ["x", "y"] }));
  const members = new Members(t, "a", { logger: SILENT, restoreFrom });
  await assert.rejects(
    members.open("a", { machine: new StoredJournal() }).then(() => members.lines("a")),
    /returned 2 after restoring a state at position 1/,
  );
});
