import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { assertWrites, databases, KEYS, lastWrite, started, VALUE_BYTES } from "./blob-map-node.fixture.ts";

test("a process that is killed at any step between log, values and checkpoint loses and leaks nothing", async (t) => {
  const dataDir = temporaryDirectory(t);
  const program = fileURLToPath(new URL("killed.fixture.js", import.meta.url));
  let [step, acknowledged] = [0, -1];
  for (let isKilled = true; isKilled;) {
    const run = spawnSync(process.execPath, [program, dataDir, `${++step}`], { encoding: "utf8" });
    isKilled = run.signal === "SIGKILL";
    assert.ok(isKilled || run.status === 0, run.stderr);
    acknowledged = Math.max(acknowledged, ...(run.stdout.match(/\d+/g) ?? []).map(Number));
    const member = await started(t, dataDir);
    await member.group.read("linearizable");
    const last = lastWrite(member.blobs);
    assert.ok(last >= acknowledged, `step ${step}`);
    await assertWrites(member, last);
    await member.group.defragment();
    const { usedBytes } = member.blobs.values.sizes();
    assert.equal(Math.floor(usedBytes / VALUE_BYTES), Math.min(last + 1, KEYS), `step ${step}`);
    assert.equal(databases(dataDir).length, 1);
    await member.node.stop();
  }
  assert.ok(step > 20, `only ${step} steps`);
});
