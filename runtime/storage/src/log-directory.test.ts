import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { DataDirectory } from "./data-directory.ts";
import { placeLog } from "./log-directory.ts";

/** A data directory whose log consists of one file, and the folder in which that log belongs. */
async function withLog(t: TestContext) {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const opened = await DataDirectory.open({ path: path.join(root, "data"), clusterToken: "c", nodeId: "n" });
  await opened.close();
  const directory = { path: opened.path, identity: { ...opened.identity, hasLog: true } };
  const [wal, logDir] = [path.join(opened.path, "wal"), path.join(root, "log")];
  fs.mkdirSync(wal);
  fs.writeFileSync(path.join(wal, "segment"), "votes");
  const target = path.join(logDir, opened.identity.directoryId);
  const isIn = (folder: string): void => {
    assert.equal(fs.realpathSync(wal), fs.realpathSync(folder));
    assert.deepEqual(fs.readdirSync(wal), ["segment"]);
    assert.equal(fs.readFileSync(path.join(wal, "segment"), "utf8"), "votes");
    assert.ok(!fs.existsSync(`${wal}.moved`));
  };
  return { directory, wal, logDir, target, isIn };
}

test("a move replaces the copy of an interrupted attempt", async (t) => {
  const { directory, logDir, target, isIn } = await withLog(t);
  fs.mkdirSync(`${target}.tmp`, { recursive: true });
  fs.writeFileSync(path.join(`${target}.tmp`, "stale"), "");
  placeLog(directory, logDir);
  isIn(target);
});

test("a move that was interrupted before the link was made is completed, also after a start without the setting", async (t) => {
  for (const suffix of [".tmp", ""]) {
    for (const wasOpened of [false, true]) {
      const { directory, wal, logDir, target, isIn } = await withLog(t);
      fs.cpSync(wal, target + suffix, { recursive: true });
      fs.renameSync(wal, `${wal}.moved`);
      // `Wal.open` creates the directory before it finds that the log is missing.
      if (wasOpened) fs.mkdirSync(wal);
      placeLog(directory, logDir);
      isIn(target);
    }
  }
});

test("an older copy of the log in the data directory does not replace the log", async (t) => {
  const { directory, wal, logDir, target } = await withLog(t);
  placeLog(directory, logDir);
  fs.rmSync(wal);
  fs.mkdirSync(wal);
  fs.writeFileSync(path.join(wal, "segment"), "older votes");
  assert.throws(() => placeLog(directory, logDir), /move one of them away/);
  assert.equal(fs.readFileSync(path.join(target, "segment"), "utf8"), "votes");
  assert.equal(fs.readFileSync(path.join(wal, "segment"), "utf8"), "older votes");
});

test("the log stays where it is if the setting names its usual place", async (t) => {
  const { directory, wal, isIn } = await withLog(t);
  placeLog(directory, wal);
  isIn(wal);
});

test("a changed log directory is refused until the log is moved there, and a missing log is never created anew", async (t) => {
  const { directory, logDir, target, isIn } = await withLog(t);
  const other = `${logDir}-other`;
  placeLog(directory, logDir);
  assert.throws(() => placeLog(directory, other), /move that folder to/);
  const moved = path.join(other, path.basename(target));
  fs.renameSync(target, moved);
  assert.throws(() => placeLog(directory, logDir), /is missing; is its disk mounted/);
  placeLog(directory, other);
  isIn(moved);
});
