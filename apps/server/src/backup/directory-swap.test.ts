import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { saveCluster } from "../members/saved-cluster.ts";
import { freshDirectory, isSwapping, refuseIncomplete, swap } from "./directory-swap.ts";

test("a directory has its new content after an interruption at any step", (t) => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-swap-"));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const write = (directory: string, text: string): void => {
    fs.mkdirSync(path.join(directory, "wal"), { recursive: true });
    for (const name of ["FORMAT", "members.json", "wal/1"]) {
      fs.writeFileSync(path.join(directory, name), text);
    }
  };
  const members = [{ name: "n1", host: "127.0.0.1", port: 1 }];
  const cluster = { founders: ["n1"], members, services: ["etcd"], consensus: new Map() };
  for (let steps = 0; ; steps++) {
    const dataDir = path.join(root, `${steps}`);
    write(dataDir, "old");
    const fresh = freshDirectory(dataDir);
    write(fresh, "new");
    fs.writeFileSync(path.join(fresh, "origin.json"), JSON.stringify({ state: "0123456789ab", replaces: [] }));
    saveCluster(fresh, { ...cluster, clusterToken: "t" });
    assert.ok(!isSwapping(dataDir), "the old content is complete");
    let done = 0;
    const rename = (from: string, to: string): void => {
      if (done++ === steps) throw new Error("interrupted");
      fs.renameSync(from, to);
    };
    let isInterrupted = false;
    try {
      swap(dataDir, rename);
    } catch {
      isInterrupted = true;
    }
    const kept = path.join(dataDir, "before-recovery-0123456789ab");
    if (isInterrupted) {
      assert.equal(isSwapping(dataDir), steps > 0);
      if (steps > 0) assert.throws(() => refuseIncomplete(dataDir), /recover has not finished/);
      else refuseIncomplete(dataDir);
      assert.equal(swap(dataDir), kept);
    }
    for (const [directory, text] of [
      [dataDir, "new"],
      [kept, "old"],
    ] as const) {
      for (const name of ["FORMAT", "members.json", "wal/1"]) {
        assert.equal(fs.readFileSync(path.join(directory, name), "utf8"), text);
      }
    }
    if (process.platform !== "win32") assert.equal(fs.statSync(kept).mode & 0o777, 0o700);
    assert.ok(!isSwapping(dataDir));
    refuseIncomplete(dataDir);
    if (!isInterrupted) return assert.ok(steps > 6);
  }
});

test("data that a rejoin has set aside stays where the node can delete it", (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-swap-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  for (const name of ["wal", "set-aside-1"]) fs.mkdirSync(path.join(dataDir, name));
  freshDirectory(dataDir);
  assert.deepEqual(fs.readdirSync(swap(dataDir)!), ["wal"]);
});
