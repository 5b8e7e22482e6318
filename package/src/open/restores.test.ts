/** Founds clusters of one member on a backup. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { backupOf, memoryStorage, type Storage } from "../entries/consensus.ts";
import { Journal, Members, StoredJournal } from "./members.fixture.ts";
import { bytesOf } from "./simulated.fixture.ts";

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

test("a backup passes through a file into a new cluster, whose restart does not read it again", async (t) => {
  const [old, fresh, file] = [new Members(t, "a"), new Members(t, "b"), path.join(temporaryDirectory(t), "backup")];
  const replica = await old.open("a");
  const line = "x".repeat(600_000);
  await replica.execute(line);
  await fs.promises.writeFile(file, await replica.backup());
  const restoreFrom = () => fs.createReadStream(file);
  const restored = await fresh.open("b", { restoreFrom });
  assert.deepEqual([await restored.execute("y"), restored.position], [2, 2]);
  await restored.close();
  fs.truncateSync(file, 100);
  const warnings: unknown[] = [];
  await fresh.open("b", { restoreFrom, logger: { ...SILENT, warn: (text: unknown) => warnings.push(text) } });
  assert.deepEqual(await fresh.lines("b"), [line, "y"]);
  assert.match(warnings.join(), /`restoreFrom` was not read/);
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
